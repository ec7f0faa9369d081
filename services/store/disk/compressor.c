#include "disk/compressor.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

#include "base/clock.h"
#include "log/log.h"

enum {
        COLD_US  = 5 * 1000 * 1000,  /* those who follow changes have read a segment by then */
        LOOK_MS  = 10 * 1000,        /* between two searches for cold segments */
        BURST_US = 500,              /* of processor time, for which a request may have to wait for the core */
        PAUSE_US = 5 * 1000,         /* at most; a pause is as long as the burst before it */
};

struct compressor {
        pool_task task;
        thread_pool *own_pool; /* NULL: it uses a shared one */
        uint64_t rested_us; /* the thread's processor time at its last pause */
        rq_log_limit failure_log;

        pthread_mutex_t mutex; /* the task holds it while it runs */
        atomic_uint waiting; /* threads that want the mutex */
        struct { compressor_step step; void *arg; } sources[COMPRESSOR_SOURCES];
};

static uint64_t processor_us(void) {
        struct timespec t = {0};
        (void) clock_gettime(CLOCK_THREAD_CPUTIME_ID, &t);
        return (uint64_t) t.tv_sec * 1000000 + (uint64_t) t.tv_nsec / 1000;
}

static bool proceed(void *arg) {
        compressor *c = arg;
        const uint64_t worked_us = processor_us() - c->rested_us;
        if (worked_us >= BURST_US) {
                (void) usleep((useconds_t) (worked_us < PAUSE_US ? worked_us : PAUSE_US));
                c->rested_us = processor_us();
        }
        return atomic_load(&c->waiting) == 0;
}

/* Compresses one segment of each source. False: there is nothing to do for now. */
static bool step_all(compressor *c) {
        const compress_control control = { .proceed = proceed, .arg = c };
        bool any = false;
        uint32_t suppressed;
        for (size_t i = 0; i < COMPRESSOR_SOURCES; i++) {
                if (c->sources[i].step == NULL)
                        continue;
                const rq_err r = c->sources[i].step(c->sources[i].arg, rq_clock_wall_us() - COLD_US, &control);
                any |= r >= 0;
                if (r < 0 && r != RQ_ENOENT && r != RQ_ECANCELED && r != RQ_ENOSPC &&
                    rq_log_allowed(&c->failure_log, &suppressed))
                        rq_log_warning("Cannot compress a segment of the %s: %s. It stays uncompressed",
                                       i == COMPRESSOR_HISTORY ? "history" : "changes", rq_err_text(r));
        }
        return any && atomic_load(&c->waiting) == 0;
}

static uint32_t run(void *arg) {
        compressor *c = arg;
        (void) pthread_mutex_lock(&c->mutex);
        const bool more = step_all(c);
        (void) pthread_mutex_unlock(&c->mutex);
        return more ? 0 : LOOK_MS;
}

static void interrupt_and_lock(compressor *c) {
        (void) atomic_fetch_add(&c->waiting, 1);
        (void) pthread_mutex_lock(&c->mutex);
        (void) atomic_fetch_sub(&c->waiting, 1);
}

void compressor_set(compressor *c, compressor_source source, compressor_step step, void *arg) {
        interrupt_and_lock(c);
        c->sources[source].step = step;
        c->sources[source].arg = arg;
        (void) pthread_mutex_unlock(&c->mutex);
}

rq_err compressor_pool_new(thread_pool **ret_pool) {
        return thread_pool_new(&(thread_pool_options) { .name = "rq-compress", .threads_max = 1 }, ret_pool);
}

rq_err compressor_new(thread_pool *pool, compressor **ret_compressor) {
        compressor *c = calloc(1, sizeof *c);
        if (c == NULL || (pool == NULL && compressor_pool_new(&c->own_pool) < 0)) {
                free(c);
                return RQ_ENOMEM;
        }
        c->failure_log = (rq_log_limit) { .interval_ms = 600000, .burst = 1 };
        (void) pthread_mutex_init(&c->mutex, NULL);
        c->task = (pool_task) { .pool = pool != NULL ? pool : c->own_pool, .run = run, .arg = c };
        pool_task_wake_in(&c->task, LOOK_MS);
        *ret_compressor = c;
        return RQ_OK;
}

compressor *compressor_free(compressor *c) {
        if (c == NULL)
                return NULL;
        (void) atomic_fetch_add(&c->waiting, 1); /* cancels a step */
        pool_task_stop(&c->task);
        (void) thread_pool_free(c->own_pool);
        (void) pthread_mutex_destroy(&c->mutex);
        free(c);
        return NULL;
}
