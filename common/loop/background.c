#include "loop/background.h"

#include <pthread.h>
#include <stdlib.h>

struct rq_background {
        const char *name;
        pthread_t thread;
        bool has_thread;
        rq_wake wake;

        pthread_mutex_t lock; /* of the rest */
        pthread_cond_t wanted;
        fair_queue waiting;
        rq_list finished;
        bool is_stopping;
};

/* Under the lock, which it releases meanwhile. False: no job waits. */
static bool run_next(rq_background *b) {
        fair_entry *next = fair_queue_pop(&b->waiting, NULL, NULL);
        if (next == NULL)
                return false;
        rq_job *job = RQ_LIST_ENTRY(next, rq_job, waiting);
        (void) pthread_mutex_unlock(&b->lock);
        job->run(job);
        (void) pthread_mutex_lock(&b->lock);
        rq_list_append(&b->finished, &job->finished);
        rq_wake_signal(&b->wake);
        return true;
}

static void *work(void *arg) {
        rq_background *b = arg;
        (void) pthread_setname_np(pthread_self(), b->name);
        (void) pthread_mutex_lock(&b->lock);
        while (!b->is_stopping)
                if (!run_next(b))
                        (void) pthread_cond_wait(&b->wanted, &b->lock);
        (void) pthread_mutex_unlock(&b->lock);
        return NULL;
}

/* Jobs that finish meanwhile wake the loop again. Otherwise a job that restarts itself could keep it here. */
static void on_wake(void *arg) {
        rq_background *b = arg;
        rq_list due;
        rq_list_init(&due);
        (void) pthread_mutex_lock(&b->lock);
        while (!rq_list_empty(&b->finished)) {
                rq_list *node = b->finished.next;
                rq_list_remove(node);
                rq_list_append(&due, node);
        }
        (void) pthread_mutex_unlock(&b->lock);
        while (!rq_list_empty(&due)) {
                rq_job *job = RQ_LIST_ENTRY(due.next, rq_job, finished);
                rq_list_remove(&job->finished);
                job->done(job);
        }
}

rq_err rq_background_new(rq_loop *loop, const char *name, rq_background **ret_background) {
        rq_background *b = calloc(1, sizeof *b);
        if (b == NULL)
                return RQ_ENOMEM;
        b->name = name;
        (void) pthread_mutex_init(&b->lock, NULL);
        (void) pthread_cond_init(&b->wanted, NULL);
        fair_queue_init(&b->waiting);
        rq_list_init(&b->finished);
        const rq_err r = rq_wake_init(&b->wake, loop, on_wake, b);
        if (r < 0) {
                (void) rq_background_free(b);
                return r;
        }
        *ret_background = b;
        return RQ_OK;
}

rq_background *rq_background_free(rq_background *b) {
        if (b == NULL)
                return NULL;
        if (b->has_thread) {
                (void) pthread_mutex_lock(&b->lock);
                b->is_stopping = true;
                (void) pthread_cond_signal(&b->wanted);
                (void) pthread_mutex_unlock(&b->lock);
                (void) pthread_join(b->thread, NULL);
        }
        on_wake(b);
        fair_queue_done(&b->waiting);
        rq_wake_done(&b->wake);
        (void) pthread_cond_destroy(&b->wanted);
        (void) pthread_mutex_destroy(&b->lock);
        free(b);
        return NULL;
}

void rq_background_start(rq_background *b, rq_job *job, uint64_t owner) {
        b->has_thread = b->has_thread || pthread_create(&b->thread, NULL, work, b) == 0;
        (void) pthread_mutex_lock(&b->lock);
        fair_queue_push(&b->waiting, &job->waiting, owner);
        if (b->has_thread)
                (void) pthread_cond_signal(&b->wanted);
        else
                (void) run_next(b);
        (void) pthread_mutex_unlock(&b->lock);
}

bool rq_background_cancel(rq_background *b, rq_job *job) {
        (void) pthread_mutex_lock(&b->lock);
        const bool was_waiting = fair_entry_is_queued(&job->waiting);
        fair_queue_remove(&b->waiting, &job->waiting);
        (void) pthread_mutex_unlock(&b->lock);
        return was_waiting;
}
