/* Scrubs one open database on a thread of its own: first its pages, then its structure. The thread rests in proportion
 * to its work, and reports what it finds to files_damage(). All calls are the loop's. */
#ifndef RQ_STORE_SCRUB_JOB_H
#define RQ_STORE_SCRUB_JOB_H

#include "loop/loop.h"
#include "scrub/scrub_file.h"
#include "storage/files.h"

typedef struct scrub_job scrub_job;

typedef struct scrub_job_options {
        files *files;            /* open until scrub_job_end() */
        scrub_progress progress; /* where it begins */
        int store_fd;            /* where it saves its progress; -1: nowhere */
        uint32_t rest_factor;
        rq_wake *wake;           /* signalled when it is done */
} scrub_job_options;

typedef struct scrub_job_result {
        rq_err error;            /* RQ_ECANCELED: it was stopped, or has yielded. RQ_ECORRUPT: it has found damage */
        scrub_progress progress; /* where to continue: at the next database, unless it was cancelled */
        uint64_t rest_us;        /* that it still owes */
} scrub_job_result;

/* Errors: RQ_ENOMEM. */
rq_err scrub_job_start(const scrub_job_options *options, scrub_job **ret_job);

bool scrub_job_is_done(const scrub_job *j);
uint64_t scrub_job_pages(const scrub_job *j); /* progress.pages by now */

/* Neither waits. A job that yields ends only if that loses no work: the check of the structure cannot be resumed. */
void scrub_job_yield(scrub_job *j);
void scrub_job_stop(scrub_job *j);

/* Stops it, waits for its thread, and frees it. */
scrub_job_result scrub_job_end(scrub_job *take_job);

#endif
