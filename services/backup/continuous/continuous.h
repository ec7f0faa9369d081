/* The continuous backup: on the node that leads, the committed log goes to the object store, segment by segment, behind
 * a base copy of the database. The stored objects show where the log ends, so the next leader goes on there. A log that
 * has a gap is never continued: there is an alarm, and another base copy. One whose last entry this node never had is
 * left alone, with an alarm.
 * Has its own connections, threads and timers. Objects: docs/internals/disk-format-backup.md. */
#ifndef RQ_BACKUP_CONTINUOUS_H
#define RQ_BACKUP_CONTINUOUS_H

#include "full/stamped.h"
#include "last_backups.h"
#include "loop/loop.h"
#include "objects/object_store.h"

typedef struct continuous_options {
        rq_loop *loop;
        int run_dir_fd;
        const object_place *place; /* outlives it, like all texts here */
        const char *key;
        const char *key_file;      /* NULL: not encrypted */
        stamped_rule keep;         /* base copies that stay, with the log behind them */
        const char *scratch;       /* a path in a folder with room, to prove each base copy; NULL: they aren't proven */
        uint64_t log_limit;        /* bytes that the log of rq-consensus may have while something isn't stored */
        void (*on_times)(void *arg, last_backups times); /* a base copy was stored, or has passed verification */
        void *arg;
} continuous_options;

typedef struct continuous continuous;
/* Errors: RQ_ENOMEM and the like. */
rq_err continuous_new(const continuous_options *options, continuous **ret_continuous);
continuous *continuous_free(continuous *c);
void continuous_stop(continuous *c); /* all ends soon; only continuous_free() may follow */

/* Begins another base copy, if the last one has failed verification. */
void continuous_replace_unproven(continuous *c);
uint64_t continuous_failed_proofs(const continuous *c);

/* Appends a JSON object. Errors: RQ_ENOMEM. */
rq_err continuous_status(const continuous *c, rq_buf *json);

#endif
