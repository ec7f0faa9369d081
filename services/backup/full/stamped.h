/* Names of backups that are kept beside each other ("timestamp" of the configuration): rqlite's, YYYYMMDDHHMMSS_ (UTC)
 * before the last part of the key. And which of them are to go. Knows no store. */
#ifndef RQ_BACKUP_STAMPED_H
#define RQ_BACKUP_STAMPED_H

#include <stdbool.h>
#include <stdint.h>

#include "base/bytes.h"
#include "base/steady_clock.h"

/* Appends, with a NUL behind it. Errors: RQ_ENOMEM. */
rq_err stamped_name(const char *key, uint64_t wall_us, rq_buf *name);

/* Such names begin with one of two prefixes: a device without a clock boots in 1970. Appends one, with a NUL after it.
 * Errors: RQ_ENOMEM. */
enum { STAMPED_PREFIX_COUNT = 2 };
rq_err stamped_prefix(const char *key, size_t which, rq_buf *prefix);

/* Is it one of the key? *ret_wall_us: when it was made. */
bool stamped_is(const char *key, const char *name, uint64_t *ret_wall_us);

/* A time that this machine's clock gave, held against the store's own date of the object (0: unknown), which can't be
 * before it: if it is, the clock was ahead, and the store's counts. A later one says nothing: the object was copied. */
uint64_t stamped_true_us(uint64_t wall_us, int64_t modified_ms);

/* One stays while it is among the latest keep_count, or younger than keep_age_us. Both 0: all stay. */
typedef struct stamped_rule {
        uint64_t keep_count, keep_age_us;
} stamped_rule;

/* What retention knows of the time. */
typedef struct retention_time {
        uint64_t now_us;    /* the wall clock, which may be wrong */
        uint64_t cutoff_us; /* what is dated before this is really older than keep_age_us; 0: nothing is */
} retention_time;

retention_time retention_time_now(const stamped_rule *rule, const steady_clock *clock);
/* The same, checked against the store's own date of a backup that was just made (0: unknown). */
retention_time retention_time_by_store(retention_time time, const stamped_rule *rule, uint64_t stored_us);

/* The newest has place 0, and always stays. */
bool stamped_may_go(const stamped_rule *rule, uint64_t place, uint64_t date_us, uint64_t cutoff_us);

#endif
