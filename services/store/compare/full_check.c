#include "compare/full_check.h"

#include <stdlib.h>

#include "base/clock.h"
#include "compare/soundness.h"
#include "log/log.h"

struct full_check {
        files *files;
        pthread_t thread;
        atomic_bool stop;
        pthread_mutex_t mutex;
        pthread_cond_t ended;
        bool has_ended; /* under the mutex */
};

static void *run(void *arg) {
        full_check *c = arg;
        rq_err r = RQ_OK;
        for (uint32_t page = 1, count; page != 0 && r >= 0;)
                r = atomic_load(&c->stop) ? RQ_ECANCELED : soundness_verify_some_pages(c->files, page, &page, &count);
        if (r >= 0)
                r = soundness_check(c->files, &c->stop);
        if (r < 0 && r != RQ_ECANCELED && r != RQ_ECORRUPT)
                rq_log_warning("Cannot check %s for a comparison: %s", files_database_path(c->files), rq_err_text(r));
        (void) pthread_mutex_lock(&c->mutex);
        c->has_ended = true;
        (void) pthread_cond_signal(&c->ended);
        (void) pthread_mutex_unlock(&c->mutex);
        return NULL;
}

static full_check *destroy(full_check *c) {
        (void) pthread_cond_destroy(&c->ended);
        (void) pthread_mutex_destroy(&c->mutex);
        free(c);
        return NULL;
}

full_check *full_check_start(files *f) {
        pthread_condattr_t monotonic;
        full_check *c = calloc(1, sizeof *c);
        if (c == NULL)
                return NULL;
        c->files = f;
        (void) pthread_mutex_init(&c->mutex, NULL);
        (void) pthread_condattr_init(&monotonic);
        (void) pthread_condattr_setclock(&monotonic, CLOCK_MONOTONIC);
        (void) pthread_cond_init(&c->ended, &monotonic);
        (void) pthread_condattr_destroy(&monotonic);
        return soundness_start_thread("rq-check", run, c, &c->thread) >= 0 ? c : destroy(c);
}

bool full_check_wait(full_check *c, uint64_t wait_us) {
        const struct timespec until = rq_clock_wait_time(rq_clock_mono_us() + wait_us);
        (void) pthread_mutex_lock(&c->mutex);
        while (!c->has_ended && pthread_cond_timedwait(&c->ended, &c->mutex, &until) == 0)
                ;
        const bool has_ended = c->has_ended;
        (void) pthread_mutex_unlock(&c->mutex);
        return has_ended;
}

full_check *full_check_free(full_check *c) {
        if (c == NULL)
                return NULL;
        atomic_store(&c->stop, true);
        (void) pthread_join(c->thread, NULL);
        return destroy(c);
}
