/* Names of backups that are kept beside each other ("timestamp" of the configuration): rqlite's, YYYYMMDDHHMMSS_ (UTC)
 * before the last part of the key. And which of them are to go. Knows no store. */
#ifndef RQ_BACKUP_STAMPED_H
#define RQ_BACKUP_STAMPED_H

#include <stdbool.h>
#include <stdint.h>

#include "base/bytes.h"

/* Appends, with a NUL behind it. Errors: RQ_ENOMEM. */
rq_err stamped_name(const char *key, uint64_t wall_us, rq_buf *name);

/* Appends the prefix of all such names of the key, with a NUL behind it. Errors: RQ_ENOMEM. */
rq_err stamped_prefix(const char *key, rq_buf *prefix);

/* Is it one of the key? *ret_wall_us: when it was made. */
bool stamped_is(const char *key, const char *name, uint64_t *ret_wall_us);

/* A time that this machine's clock gave, held against the store's own date of the object (0: unknown), which can't be
 * before it: if it is, the clock was ahead, and the store's counts. A later one says nothing: the object was copied. */
uint64_t stamped_true_us(uint64_t wall_us, int64_t modified_ms);

/* One stays while it is among the latest keep_count, or younger than keep_age_us. Both 0: all stay. */
typedef struct stamped_rule {
        uint64_t keep_count, keep_age_us;
} stamped_rule;

/* The newest has place 0, and always stays. */
bool stamped_may_go(const stamped_rule *rule, uint64_t place, uint64_t age_us);

#endif
