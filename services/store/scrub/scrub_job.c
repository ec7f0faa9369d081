#include "scrub/scrub_job.h"

#include <pthread.h>
#include <stdlib.h>

#include "base/clock.h"
#include "compare/soundness.h"
#include "disk/free_room.h"

enum {
        WORK_US             = 20 * 1000,        /* between two rests */
        REST_US_MAX         = 10 * 1000 * 1000, /* a suspended machine or a hung disk has done no work */
        SAVE_US             = 60 * 1000 * 1000,
        OLD_PAGES_BYTES_MAX = 64 * 1024 * 1024,
};

struct scrub_job {
        scrub_job_options options;
        pthread_t thread;
        pthread_mutex_t mutex;
        pthread_cond_t changed;
        atomic_bool stops, yields, is_done;
        _Atomic uint64_t pages;

        /* The thread's, until it is done. */
        scrub_job_result result;
        uint64_t rested_us, saved_us;
        uint64_t written_bytes; /* of the database, when the check of its structure began */
        bool lacks_space;
};

static void save(scrub_job *j, const scrub_progress *progress) {
        j->saved_us = rq_clock_mono_us();
        if (j->options.store_fd >= 0)
                (void) scrub_file_write(j->options.store_fd, progress);
}

static uint64_t owed_us(const scrub_job *j) {
        const uint64_t rest_us = (rq_clock_mono_us() - j->rested_us) * j->options.rest_factor;
        return rest_us < REST_US_MAX ? rest_us : REST_US_MAX;
}

static bool is_rest_due(const scrub_job *j) { return rq_clock_mono_us() - j->rested_us >= WORK_US; }

static void rest(scrub_job *j) {
        const struct timespec until = rq_clock_wait_time(rq_clock_mono_us() + owed_us(j));
        (void) pthread_mutex_lock(&j->mutex);
        while (!atomic_load(&j->stops) && pthread_cond_timedwait(&j->changed, &j->mutex, &until) == 0)
                ;
        (void) pthread_mutex_unlock(&j->mutex);
}

static rq_err verify_pages(scrub_job *j) {
        scrub_progress *at = &j->result.progress;
        while (at->page != 0) {
                if (atomic_load(&j->stops) || atomic_load(&j->yields))
                        return RQ_ECANCELED;
                uint32_t next, count;
                const rq_err r = soundness_verify_some_pages(j->options.files, at->page, &next, &count);
                if (r < 0)
                        return r;
                at->page = next;
                at->pages += count;
                atomic_store(&j->pages, at->pages);
                if (rq_clock_mono_us() - j->saved_us >= SAVE_US)
                        save(j, at);
                if (is_rest_due(j)) {
                        rest(j);
                        j->rested_us = rq_clock_mono_us();
                }
        }
        return RQ_OK;
}

/* The check pins one state, so checkpoints save each page that they overwrite. It hurries once those take much space,
 * and gives up before they could hold up the writer. */
static int on_progress(void *arg) {
        scrub_job *j = arg;
        if (is_rest_due(j)) {
                files_stats now;
                files_stats_get(j->options.files, &now);
                j->lacks_space |= now.written_bytes != j->written_bytes &&
                                  free_room(files_folder_fd(j->options.files)) < 2 * FREE_ROOM_RESERVE_BYTES;
                if (!j->lacks_space && now.old_pages_bytes < OLD_PAGES_BYTES_MAX)
                        rest(j);
                j->rested_us = rq_clock_mono_us();
        }
        return j->lacks_space || atomic_load(&j->stops);
}

/* The check evaluates the schema's expressions. If one of them ends the process, the next run must not repeat that. */
static rq_err check_structure(scrub_job *j) {
        const scrub_progress next = scrub_progress_after_database(j->result.progress, true);
        files_stats before;
        files_stats_get(j->options.files, &before);
        j->written_bytes = before.written_bytes;
        save(j, &next);
        const rq_err r = soundness_check_paced(j->options.files, on_progress, j);
        return r == RQ_ECANCELED && j->lacks_space ? RQ_ENOSPC : r;
}

static void *run(void *arg) {
        scrub_job *j = arg;
        j->rested_us = j->saved_us = rq_clock_mono_us();
        j->result.error = verify_pages(j) ?: check_structure(j);
        if (j->result.error != RQ_ECANCELED)
                j->result.progress = scrub_progress_after_database(j->result.progress,
                                                                   scrub_has_skipped(j->result.error));
        save(j, &j->result.progress);
        j->result.rest_us = owed_us(j);
        atomic_store(&j->is_done, true);
        rq_wake_signal(j->options.wake);
        return NULL;
}

static void job_free(scrub_job *j) {
        (void) pthread_cond_destroy(&j->changed);
        (void) pthread_mutex_destroy(&j->mutex);
        free(j);
}

rq_err scrub_job_start(const scrub_job_options *options, scrub_job **ret_job) {
        pthread_condattr_t monotonic;
        scrub_job *j = malloc(sizeof *j);
        if (j == NULL)
                return RQ_ENOMEM;
        *j = (scrub_job) { .options = *options, .result.progress = options->progress,
                           .pages = options->progress.pages };
        (void) pthread_mutex_init(&j->mutex, NULL);
        (void) pthread_condattr_init(&monotonic);
        (void) pthread_condattr_setclock(&monotonic, CLOCK_MONOTONIC);
        (void) pthread_cond_init(&j->changed, &monotonic);
        (void) pthread_condattr_destroy(&monotonic);
        const rq_err r = soundness_start_thread("rq-scrub", run, j, &j->thread);
        if (r < 0)
                job_free(j);
        else
                *ret_job = j;
        return r;
}

bool scrub_job_is_done(const scrub_job *j) { return atomic_load(&j->is_done); }
uint64_t scrub_job_pages(const scrub_job *j) { return atomic_load(&j->pages); }
void scrub_job_yield(scrub_job *j) { atomic_store(&j->yields, true); }

void scrub_job_stop(scrub_job *j) {
        (void) pthread_mutex_lock(&j->mutex);
        atomic_store(&j->stops, true);
        (void) pthread_cond_signal(&j->changed);
        (void) pthread_mutex_unlock(&j->mutex);
}

scrub_job_result scrub_job_end(scrub_job *take_job) {
        scrub_job_stop(take_job);
        (void) pthread_join(take_job->thread, NULL);
        const scrub_job_result result = take_job->result;
        job_free(take_job);
        return result;
}
