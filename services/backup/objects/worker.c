#include "objects/worker.h"

#include <pthread.h>
#include <signal.h>
#include <stdlib.h>

#include "base/assert.h"

typedef struct work_list {
        work *first, *last;
} work_list;

struct worker {
        const object_place *place;
        const char *thread_name;
        rq_wake wake;
        pthread_t thread;
        bool thread_runs;

        pthread_mutex_t mutex;
        pthread_cond_t changed;
        /* Under the mutex: */
        work_list waiting, over;
        object_store *store; /* made by the thread, cancelled by the loop's */
        bool quit;
};

static void append(work_list *list, work *w) {
        w->next = NULL;
        if (list->last != NULL)
                list->last->next = w;
        else
                list->first = w;
        list->last = w;
}

static work *take_first(work_list *list) {
        work *w = list->first;
        if (w == NULL)
                return NULL;
        list->first = w->next;
        if (list->first == NULL)
                list->last = NULL;
        return w;
}

/* Opened for the first work, so that its error has somebody who hears it. */
static object_store *open_store(worker *x, work *w) {
        if (x->store != NULL)
                return x->store;
        object_store *store = NULL;
        w->err = object_store_open(x->place, &store, &w->problem);
        (void) pthread_mutex_lock(&x->mutex);
        x->store = store;
        if (x->quit && store != NULL)
                object_store_cancel(store);
        (void) pthread_mutex_unlock(&x->mutex);
        return store;
}

static void *run(void *arg) {
        worker *x = arg;
        (void) pthread_setname_np(pthread_self(), x->thread_name);
        (void) pthread_mutex_lock(&x->mutex);
        for (;;) {
                work *w = take_first(&x->waiting);
                if (w == NULL && x->quit)
                        break;
                if (w == NULL) {
                        (void) pthread_cond_wait(&x->changed, &x->mutex);
                        continue;
                }
                (void) pthread_mutex_unlock(&x->mutex);
                object_store *store = open_store(x, w);
                if (store != NULL)
                        w->err = w->run(w, store, &w->problem);
                (void) pthread_mutex_lock(&x->mutex);
                append(&x->over, w);
                rq_wake_signal(&x->wake);
        }
        (void) pthread_mutex_unlock(&x->mutex);
        return NULL;
}

static void on_wake(void *arg) {
        worker *x = arg;
        for (;;) {
                (void) pthread_mutex_lock(&x->mutex);
                work *w = take_first(&x->over);
                (void) pthread_mutex_unlock(&x->mutex);
                if (w == NULL)
                        return;
                rq_buf problem = w->problem;
                w->done(w);
                rq_buf_done(&problem);
        }
}

void worker_add(worker *x, work *w) {
        (void) pthread_mutex_lock(&x->mutex);
        append(&x->waiting, w);
        (void) pthread_cond_signal(&x->changed);
        (void) pthread_mutex_unlock(&x->mutex);
}

rq_err worker_new(rq_loop *loop, const object_place *place, const char *thread_name, worker **ret_worker) {
        sigset_t all, before;
        worker *x = calloc(1, sizeof *x);
        if (x == NULL)
                return RQ_ENOMEM;
        x->place = place;
        x->thread_name = thread_name;
        rq_assert(pthread_mutex_init(&x->mutex, NULL) == 0 && pthread_cond_init(&x->changed, NULL) == 0);
        rq_err r = rq_wake_init(&x->wake, loop, on_wake, x);
        if (r < 0) {
                free(x);
                return r;
        }
        (void) sigfillset(&all);
        (void) pthread_sigmask(SIG_SETMASK, &all, &before);
        x->thread_runs = pthread_create(&x->thread, NULL, run, x) == 0;
        (void) pthread_sigmask(SIG_SETMASK, &before, NULL);
        if (!x->thread_runs) {
                (void) worker_free(x);
                return RQ_ENOMEM;
        }
        *ret_worker = x;
        return RQ_OK;
}

void worker_stop(worker *x) {
        if (x == NULL)
                return;
        (void) pthread_mutex_lock(&x->mutex);
        x->quit = true;
        if (x->store != NULL)
                object_store_cancel(x->store);
        (void) pthread_cond_signal(&x->changed);
        (void) pthread_mutex_unlock(&x->mutex);
}

worker *worker_free(worker *x) {
        if (x == NULL)
                return NULL;
        worker_stop(x);
        if (x->thread_runs)
                (void) pthread_join(x->thread, NULL);
        on_wake(x);
        rq_wake_done(&x->wake);
        if (x->store != NULL)
                (void) object_store_free(x->store);
        (void) pthread_cond_destroy(&x->changed);
        (void) pthread_mutex_destroy(&x->mutex);
        free(x);
        return NULL;
}
