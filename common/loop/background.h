/* A thread for computations that would stall a loop. It runs one job at a time, in turn by owner, and starts with the
 * first job. All functions belong to the loop's thread. */
#ifndef RQ_LOOP_BACKGROUND_H
#define RQ_LOOP_BACKGROUND_H

#include "loop/loop.h"
#include "share/fair_queue.h"

typedef struct rq_background rq_background;

/* Embed it in the job's data, which the loop must leave alone from rq_background_start() until done. */
typedef struct rq_job {
        void (*run)(struct rq_job *job);  /* on the thread */
        void (*done)(struct rq_job *job); /* on the loop, in a later iteration */

        /* Private. */
        fair_entry waiting;
        rq_list finished;
} rq_job;

/* name: of the thread; borrowed. Errors: RQ_ENOMEM, RQ_EMFILE. */
rq_err rq_background_new(rq_loop *loop, const char *name, rq_background **ret_background);
/* No job may be waiting. Waits for the running one, and calls done for all that have run. Accepts NULL,
 * returns NULL. */
rq_background *rq_background_free(rq_background *b);

/* If the system refuses a thread, run is called here. */
void rq_background_start(rq_background *b, rq_job *job, uint64_t owner);
/* True: the job had not begun, and neither function is called. False: done will be. */
bool rq_background_cancel(rq_background *b, rq_job *job);

#endif
