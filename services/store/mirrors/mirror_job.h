/* One request of a mirror, on a reader thread (docs/internals/mirrors.md#node). It reads through a pin. */
#ifndef RQ_STORE_MIRROR_JOB_H
#define RQ_STORE_MIRROR_JOB_H

#include "database/database.h"
#include "disk/page_table.h"

typedef struct mirror_job {
        const database *database;
        const atomic_bool *stop;
        bool (*send)(void *arg, uint64_t index, rq_bytes piece); /* may wait for the client. False: stop */
        void *arg;

        rq_buf out;       /* what was not sent yet */
        pin pin;
        mirror_head head; /* of the pinned state */
} mirror_job;

void mirror_job_done(mirror_job *j);

/* Pins the last commit, advances the page table to it, and calls `look` under the table's lock. With may_give_up, a
 * table that needs much hashing gets one step of it; head.pages is 0 then, and `look` isn't called.
 * Errors: RQ_ECANCELED (stopped), RQ_EAGAIN (commits left no gap), those of `look` and page_table_advance(). */
typedef rq_err mirror_job_look(mirror_job *j, const page_table *table, void *arg);
rq_err mirror_job_begin(mirror_job *j, bool may_give_up, mirror_job_look *look, void *arg);

/* Errors: RQ_ECANCELED (stopped), and those of pin_read(). */
rq_err mirror_job_read(mirror_job *j, uint32_t number, uint8_t *ret_page);

/* Sends and empties `out`, if it holds at least so many bytes. Errors: RQ_ECANCELED. */
enum { MIRROR_SEND_BYTES = 32 * 1024 };
rq_err mirror_job_send(mirror_job *j, size_t least);

/* The databases of a cluster share its id, and a mirror of one must not be taken for a mirror of another. */
rq_uuid mirror_identity(const database *d);

#endif
