/* What each kind of job does on its database: a query or an export, a step of a transaction, a read of a past state, an
 * operation on a branch. It knows neither queues nor credits. */
#ifndef RQ_STORE_READ_JOB_H
#define RQ_STORE_READ_JOB_H

#include "read/read_pool.h"

/* The read_runner of the store. */
read_event *read_job_run(read_worker *w, read_job *job);

/* Whether read_job_try() accepts this kind of job. */
static inline bool read_job_may_be_quick(const read_job *job) {
        return job->query->as_of == NULL && job->query->branch == NULL && job->query->kind != RQ__REQUEST__KIND__EXPORT;
}

/* Runs the job on the loop if it is known to be quick. True: answer was called with the whole result, in borrowed
 * bytes. False: nothing was done, so submit the job. */
bool read_job_try(read_pool *p, const read_job *job, read_answer answer, void *arg);

#endif
