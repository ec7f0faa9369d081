/* A thread that does one thing after the other with an object store; the loop's thread hears when each is done. */
#ifndef RQ_BACKUP_WORKER_H
#define RQ_BACKUP_WORKER_H

#include "loop/loop.h"
#include "objects/object_store.h"

/* First member of what is to be done. */
typedef struct work work;
struct work {
        work *next;
        rq_err (*run)(work *w, object_store *store, rq_buf *problem); /* the worker's thread */
        void (*done)(work *w); /* the loop's thread, err and problem are set; frees it */
        rq_err err;
        rq_buf problem;        /* rq_buf_done() is the worker's */
};

typedef struct worker worker;
/* place outlives it. Errors: RQ_ENOMEM and the like. */
rq_err worker_new(rq_loop *loop, const object_place *place, const char *thread_name, worker **ret_worker);
/* The running job ends soon, and all others at once, with RQ_ECANCELED; done() is called for each. */
worker *worker_free(worker *w);
void worker_stop(worker *w); /* the same without waiting: before worker_free() of several */
void worker_add(worker *w, work *take_work);

#endif
