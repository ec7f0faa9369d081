/* The proof of a backup: it is fetched back, restored to a scratch file, checked, and its content compared with the
 * digest that was noted when it was made. Synchronous, for a worker thread. */
#ifndef RQ_BACKUP_PROOF_H
#define RQ_BACKUP_PROOF_H

#include "full/fetch.h"

/* Logs that the disk of the path `scratch` is too full for a verification. Returns whether retention runs anyway:
 * only if the backups are on that disk, where keeping them all would stop the node. */
bool proof_lacks_space(const object_place *place, const char *scratch, const char *problem);

typedef struct proof {
        int64_t at_ms;          /* when it was begun; Unix time */
        uint64_t duration_us;
        bool is_proven;         /* content and digest are right; else, without an error, only the first of them */
        fetched fetched;
} proof;

/* Is that what was uploaded? digest: as in proof_run(). Errors: RQ_ECORRUPT, with a line in *problem; RQ_ENOMEM. */
rq_err proof_compare(const fetch_source *source, const fetched *f, const uint8_t *digest, rq_buf *problem);

/* digest: of the database file, as noted by who made the backup; NULL: what the object says itself counts (seal.h).
 * scratch: a path in a folder with room for the database; nothing stays there. stop: see database_check.h. Errors:
 * those of fetch_database(); RQ_ECORRUPT also for another content. */
rq_err proof_run(const fetch_source *source, const char *scratch, const uint8_t *digest, const atomic_bool *stop,
                 proof *ret_proof, rq_buf *problem);

#endif
