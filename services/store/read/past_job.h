/* A request for a past state or for a branch, on a reader's thread. */
#ifndef RQ_STORE_PAST_JOB_H
#define RQ_STORE_PAST_JOB_H

#include "branches/branches.h"
#include "database/database.h"
#include "read/db_read.h"
#include "read/past_ask.h"

typedef struct past_job {
        const Rq__Request *query;
        const atomic_bool *stop;
        void (*read)(void *arg, db_reader *reader);              /* runs the query on it, and answers */
        branch_send send;                                        /* else: a piece of the answer, */
        void (*answer)(void *arg, uint64_t index, rq_bytes json, const result_status *status); /* and its end */
        void *arg;
        char problem[PAST_PROBLEM_BYTES];
} past_job;

/* RQ_OK: read or answer was called. RQ_EAGAIN: it was stopped. Other errors, with a problem: RQ_ENOENT (no history, or
 * no such branch), RQ_ECANCELED (no such state), RQ_EINVAL, RQ_EFULL, RQ_EACCES (the size limit), and those of the
 * machine. */
rq_err past_job_run(database *d, past_job *job);

#endif
