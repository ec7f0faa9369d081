#include "read/read_pool.h"

#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/cleanup.h"
#include "base/clock.h"
#include "base/process_limits.h"
#include "disk/damage.h"
#include "execute/crash.h"
#include "log/log.h"
#include "read/read_pool_state.h"
#include "sqlite/sqlite_memory.h"

enum {
        IDLE_US          = 30 * 1000 * 1000,
        /* For threads beyond the number of processors: they take memory only for a rush. */
        IDLE_EXTRA_US    = 5 * 1000 * 1000,
        STACK_BYTES      = 64 * 1024 * 1024, /* for views of views; memory is used only for what is touched */
        THREADS_KEPT     = 1,
};

/* --- a reader thread --------------------------------------------------------------- */

db_reader *read_worker_connection(read_worker *w) {
        const read_job *job = w->job;
        const database *d = job->database;
        db_reader *reader = reader_cache_take(job->readers);
        const rq_err r = reader != NULL ? RQ_OK : db_reader_new(d->files, d->applier, &reader);
        if (r < 0 && !damage_was_met(false))
                (void) rq_log_error(r, "Cannot open a read connection");
        if (r < 0)
                return NULL;
        (void) pthread_mutex_lock(&w->pool->mutex);
        w->borrowed = reader;
        (void) pthread_mutex_unlock(&w->pool->mutex);
        return reader;
}

/* After a damaged page, virtual tables may remember what they have not read. */
static void keep_connection(reader_cache *readers, db_reader *take_reader) {
        if (damage_was_met(false))
                (void) db_reader_free(take_reader);
        else
                reader_cache_put(readers, take_reader);
}

static void return_borrowed(read_worker *w) {
        (void) pthread_mutex_lock(&w->pool->mutex);
        db_reader *reader = RQ_TAKE(w->borrowed, NULL);
        (void) pthread_mutex_unlock(&w->pool->mutex);
        keep_connection(w->job->readers, reader);
}

/* Makes the last event of a job that has none of its own: it was stopped, or memory is out. */
static read_event *end_event(read_job *job) {
        static const char no_memory[] = "out of memory";
        const bool stopped = atomic_load(&job->stop);
        const read_event_kind kind = !stopped ? READ_FAILED : job->starved ? READ_STARVED : READ_STOPPED;
        return read_event_new(job, kind, 0, kind == READ_FAILED ? rq_bytes_text(no_memory) : (rq_bytes) { 0 });
}

/* Runs a job, and makes its last event. */
static read_event *run_job(read_worker *w) {
        read_job *job = w->job;
        if (atomic_load(&job->stop)) /* it was stopped while it was queued */
                return read_event_new(job, READ_STOPPED, 0, (rq_bytes) {0});
        cpu_job_begin(&w->pool->slots, job->database->options.number, &job->stop);
        read_event *e = w->pool->runner(w, job);
        cpu_job_end();
        if (w->borrowed != NULL)
                return_borrowed(w);
        return e != NULL ? e : end_event(job);
}

static read_job *job_of(fair_entry *e) { return e != NULL ? RQ_LIST_ENTRY(e, read_job, turn) : NULL; }
static uint64_t owner_of(const read_job *job) { return job->database->options.number; }

static bool take_thread(read_job *job) {
        return global_quota_take(RESOURCE_READER_THREADS, &job->thread, owner_of(job), 1);
}

static bool may_run(void *unused, fair_entry *e) {
        (void) unused;
        return global_quota_allows(RESOURCE_READER_THREADS, owner_of(job_of(e)), 1);
}

/* NULL: no job waits whose database may have another thread. Under the mutex. */
static read_job *take_queued(read_pool *p) {
        read_job *job = job_of(fair_queue_pop(&p->queue, may_run, NULL));
        if (job == NULL)
                return NULL;
        const bool is_taken = take_thread(job);
        rq_assert(is_taken);
        p->stats.wait_us += rq_clock_mono_us() - job->queued_us;
        return job;
}

static void leave_idle(read_pool *p, read_worker *w) {
        read_worker **at = &p->idle;
        while (*at != w)
                at = &(*at)->next_idle;
        *at = w->next_idle;
        w->idle = false;
        p->stats.idle--;
}

/* Waits for the next job. False: the thread is to end. Under the mutex. */
static bool next_job(read_worker *w) {
        read_pool *p = w->pool;
        w->job = take_queued(p);
        if (w->job == NULL && !p->quit) {
                w->next_idle = p->idle;
                p->idle = w;
                w->idle = true;
                p->stats.idle++;
        }
        uint64_t until_us = 0;
        while (w->job == NULL && !p->quit) {
                if (p->stats.threads <= THREADS_KEPT) {
                        (void) pthread_cond_wait(&w->changed, &p->mutex);
                        continue;
                }
                if (until_us == 0)
                        until_us = rq_clock_mono_us() + (p->stats.threads > p->cpus ? IDLE_EXTRA_US : IDLE_US);
                bool woken = read_worker_wait(w, until_us);
                if (!woken && w->job == NULL && p->stats.threads > THREADS_KEPT &&
                    rq_clock_mono_us() >= until_us) {
                        p->stats.idle_closed++;
                        break;
                }
        }
        if (w->idle)
                leave_idle(p, w);
        w->waited_us = 0;
        if (w->job != NULL)
                w->job->worker = w;
        return w->job != NULL;
}

/* The last thread that ends after a burst returns the allocator's free memory. Under the mutex, which it leaves
 * meanwhile. */
static void trim_if_last(read_pool *p) {
        if (p->quit || p->stats.threads > THREADS_KEPT)
                return;
        (void) pthread_mutex_unlock(&p->mutex);
        sqlite_memory_trim();
        (void) pthread_mutex_lock(&p->mutex);
}

static void *run(void *arg) {
        read_worker *w = arg;
        read_pool *p = w->pool;
        (void) pthread_setname_np(pthread_self(), "rq-reader");
        crash_thread_begin(OBSTACLE_READER);
        (void) pthread_mutex_lock(&p->mutex);
        while (next_job(w)) {
                p->stats.requests++;
                (void) pthread_mutex_unlock(&p->mutex);
                read_event *e = run_job(w);
                /* This event has only a few bytes, and without it the request would never end. */
                rq_assert(e != NULL);
                (void) pthread_mutex_lock(&p->mutex);
                global_quota_release(&w->job->thread);
                w->job->worker = NULL;
                w->job = NULL;
                read_pool_push(p, e);
        }
        read_worker **at = &p->all;
        while (*at != w)
                at = &(*at)->next;
        *at = w->next;
        p->stats.threads--;
        p->closing++;
        trim_if_last(p);
        p->closing--;
        w->next_ended = p->ended;
        p->ended = w;
        (void) pthread_cond_signal(&p->settled);
        (void) pthread_mutex_unlock(&p->mutex);
        return NULL;
}

/* --- the loop's side ------------------------------------------------------------------ */

static void worker_free(read_worker *w) {
        (void) pthread_cond_destroy(&w->changed);
        free(w);
}

/* Under the mutex. */
static rq_err add_worker(read_pool *p) {
        read_worker *w = calloc(1, sizeof *w);
        if (w == NULL)
                return RQ_ENOMEM;
        w->pool = p;
        w->window_fd = -1;
        pthread_condattr_t condition;
        (void) pthread_condattr_init(&condition);
        (void) pthread_condattr_setclock(&condition, CLOCK_MONOTONIC);
        (void) pthread_cond_init(&w->changed, &condition);
        (void) pthread_condattr_destroy(&condition);

        pthread_attr_t attributes;
        (void) pthread_attr_init(&attributes);
        (void) pthread_attr_setstacksize(&attributes, STACK_BYTES);
        int e = pthread_create(&w->thread, &attributes, run, w);
        (void) pthread_attr_destroy(&attributes);
        if (e != 0) {
                worker_free(w);
                return rq_err_from_errno(e);
        }
        w->next = p->all;
        p->all = w;
        p->stats.threads++;
        return RQ_OK;
}

/* Ends what the thread runs, or waits for. Under the mutex. */
static void interrupt(read_worker *w) {
        if (w->job != NULL) {
                atomic_store(&w->job->stop, true);
                cpu_slots_wake(&w->pool->slots, &w->job->stop);
                if (w->borrowed != NULL)
                        db_reader_interrupt(w->borrowed);
        }
        (void) pthread_cond_signal(&w->changed);
}

static void join_ended(read_pool *p) {
        (void) pthread_mutex_lock(&p->mutex);
        read_worker *w = p->ended;
        p->ended = NULL;
        (void) pthread_mutex_unlock(&p->mutex);
        for (read_worker *next; w != NULL; w = next) {
                next = w->next_ended;
                (void) pthread_join(w->thread, NULL);
                worker_free(w);
        }
}

rq_err read_pool_new(read_runner runner, uint32_t threads_max, rq_wake *wake, read_pool **ret_pool) {
        rq_assert(threads_max > 0);
        read_pool *p = calloc(1, sizeof *p);
        if (p == NULL)
                return RQ_ENOMEM;
        long cpus = sysconf(_SC_NPROCESSORS_ONLN);
        global_quota_set_limit(RESOURCE_READER_THREADS, threads_max);
        *p = (read_pool) {
                .runner = runner,
                .wake = wake,
                .threads_max = threads_max,
                .cpus = cpus > 1 ? (uint32_t) cpus : 1,
                .stats.threads_max = threads_max,
        };
        cpu_slots_init(&p->slots, processor_limit(), CPU_SLOTS_OVERDUE_US);
        fair_queue_init(&p->queue);
        (void) pthread_mutex_init(&p->mutex, NULL);
        (void) pthread_cond_init(&p->settled, NULL);
        (void) pthread_mutex_lock(&p->mutex);
        const rq_err r = add_worker(p);
        (void) pthread_mutex_unlock(&p->mutex);
        if (r < 0)
                return read_pool_free(p), r;
        *ret_pool = p;
        return RQ_OK;
}

read_pool *read_pool_free(read_pool *p) {
        if (p == NULL)
                return NULL;
        (void) pthread_mutex_lock(&p->mutex);
        p->quit = true;
        while (fair_queue_pop(&p->queue, NULL, NULL) != NULL)
                ;
        for (read_worker *w = p->all; w != NULL; w = w->next)
                interrupt(w);
        while (p->stats.threads > 0 || p->closing > 0)
                (void) pthread_cond_wait(&p->settled, &p->mutex);
        (void) pthread_mutex_unlock(&p->mutex);
        join_ended(p);
        for (read_event *e = p->event_first, *next; e != NULL; e = next) {
                next = e->next;
                read_event_free(e);
        }
        cpu_slots_done(&p->slots);
        fair_queue_done(&p->queue);
        (void) pthread_cond_destroy(&p->settled);
        (void) pthread_mutex_destroy(&p->mutex);
        free(p);
        return NULL;
}

void read_pool_interrupt(read_pool *p) {
        (void) pthread_mutex_lock(&p->mutex);
        for (fair_entry *e = NULL; (e = fair_queue_next(&p->queue, e)) != NULL;)
                atomic_store(&job_of(e)->stop, true);
        for (read_worker *w = p->all; w != NULL; w = w->next)
                interrupt(w);
        (void) pthread_mutex_unlock(&p->mutex);
}

/* Queued jobs end at once, since the threads may be busy with other databases for long. */
void read_pool_interrupt_database(read_pool *p, const database *d) {
        (void) pthread_mutex_lock(&p->mutex);
        for (read_job *job = job_of(fair_queue_next(&p->queue, NULL)), *next; job != NULL; job = next) {
                next = job_of(fair_queue_next(&p->queue, &job->turn));
                if (job->database != d)
                        continue;
                atomic_store(&job->stop, true);
                read_event *e = read_event_new(job, READ_STOPPED, 0, (rq_bytes) {0});
                if (e != NULL) {
                        fair_queue_remove(&p->queue, &job->turn);
                        read_pool_push(p, e);
                }
        }
        for (read_worker *w = p->all; w != NULL; w = w->next)
                if (w->job != NULL && w->job->database == d)
                        interrupt(w);
        (void) pthread_mutex_unlock(&p->mutex);
}

static bool is_busy(const read_pool *p) {
        bool busy = p->queue.count > 0;
        for (const read_worker *w = p->all; w != NULL && !busy; w = w->next)
                busy = w->job != NULL;
        return busy;
}

bool read_pool_settle(read_pool *p) {
        (void) pthread_mutex_lock(&p->mutex);
        while (p->event_first == NULL && is_busy(p))
                (void) pthread_cond_wait(&p->settled, &p->mutex);
        bool there = p->event_first != NULL;
        (void) pthread_mutex_unlock(&p->mutex);
        return there;
}

/* Under the mutex. NULL: none is idle. */
static read_worker *idle_worker(const read_pool *p) {
        read_worker *w = p->idle;
        while (w != NULL && w->job != NULL) /* it has been given a job, and isn't awake yet */
                w = w->next_idle;
        return w;
}

static void assign(read_worker *w, read_job *job) {
        w->job = job;
        job->worker = w;
}

bool read_pool_submit(read_pool *p, read_job *job) {
        job->turn = (fair_entry) {0};
        job->thread = (quota_hold) {0};
        job->worker = NULL;
        job->starved = job->crowded = false;
        atomic_store(&job->stop, false);

        (void) pthread_mutex_lock(&p->mutex);
        read_worker *w = idle_worker(p);
        const bool waits = w == NULL || !take_thread(job);
        if (waits) {
                job->queued_us = rq_clock_mono_us();
                fair_queue_push(&p->queue, &job->turn, owner_of(job));
                p->stats.waits++;
                /* More threads than processors are made only when readers block: see read_pool_tend(). */
                if (p->stats.threads < p->cpus && p->stats.threads < p->threads_max && may_run(NULL, &job->turn))
                        (void) add_worker(p);
        } else {
                assign(w, job);
        }
        (void) pthread_mutex_unlock(&p->mutex);
        if (!waits)
                (void) pthread_cond_signal(&w->changed);
        return waits;
}

bool read_pool_try(read_pool *p, const read_job *job, read_answer answer, void *arg) {
        reader_cache *readers = job->readers;
        db_reader *reader = reader_cache_take(readers);
        if (reader == NULL)
                return false;
        uint64_t index;
        const size_t bytes_max = job->credit < READ_PIECE_BYTES_MAX ? (size_t) job->credit : READ_PIECE_BYTES_MAX;
        const bool done = db_reader_try(reader, job->query, bytes_max, &index);
        if (done)
                answer(arg, index, db_reader_json(reader), db_reader_status(reader));
        keep_connection(readers, reader);
        p->stats.here += done; /* only the loop uses this member */
        return done;
}

void read_pool_credit(read_pool *p, read_job *job, uint64_t bytes) {
        (void) pthread_mutex_lock(&p->mutex);
        if (__builtin_add_overflow(job->credit, bytes, &job->credit))
                job->credit = UINT64_MAX;
        job->credited++;
        if (job->worker != NULL)
                (void) pthread_cond_signal(&job->worker->changed);
        (void) pthread_mutex_unlock(&p->mutex);
}

bool read_pool_cancel(read_pool *p, read_job *job) {
        bool out = false;
        (void) pthread_mutex_lock(&p->mutex);
        if (fair_entry_is_queued(&job->turn)) {
                fair_queue_remove(&p->queue, &job->turn);
                out = true;
        } else {
                atomic_store(&job->stop, true);
                if (job->worker != NULL)
                        interrupt(job->worker);
        }
        (void) pthread_mutex_unlock(&p->mutex);
        return out;
}

read_event *read_pool_take(read_pool *p) {
        (void) pthread_mutex_lock(&p->mutex);
        read_event *e = p->event_first;
        p->event_first = p->event_last = NULL;
        (void) pthread_mutex_unlock(&p->mutex);
        return e;
}

/* How many jobs of this one's database wait, from this one on, up to one for each thread. */
static uint32_t count_waiting(const read_pool *p, const read_job *oldest) {
        uint32_t count = 0;
        for (const read_job *job = oldest; job != NULL && owner_of(job) == owner_of(oldest) && count < p->threads_max;
             job = job_of(fair_queue_next(&p->queue, &job->turn)))
                count++;
        return count;
}

/* For a database that may have no more threads: ends as many of its own reads that wait for credit as it has jobs that
 * wait. A fair_filter that accepts none, so it sees all databases. Under the mutex. */
static bool make_room(void *pool, fair_entry *e) {
        read_pool *p = pool;
        const read_job *oldest = job_of(e);
        const uint64_t now_us = rq_clock_mono_us(), waited_us = now_us - oldest->queued_us;
        if (waited_us < READ_TEND_US || may_run(NULL, e))
                return false;
        const uint64_t patience_us = waited_us < READ_PATIENCE_US_MAX - READ_PATIENCE_US_MIN
                                             ? READ_PATIENCE_US_MAX - waited_us : READ_PATIENCE_US_MIN;
        uint32_t wanted = count_waiting(p, oldest);
        for (const read_worker *w = p->all; w != NULL && wanted > 0; w = w->next)
                if (w->job != NULL && owner_of(w->job) == owner_of(oldest) && atomic_load(&w->job->stop))
                        wanted--; /* it is about to end */
        for (read_worker *w = p->all; w != NULL && wanted > 0; w = w->next) {
                if (w->job == NULL || owner_of(w->job) != owner_of(oldest) || atomic_load(&w->job->stop) ||
                    w->waits_since_us == 0 || w->waited_us + (now_us - w->waits_since_us) < patience_us)
                        continue;
                w->job->starved = w->job->crowded = true;
                atomic_store(&w->job->stop, true);
                (void) pthread_cond_signal(&w->changed);
                p->stats.crowded_out++;
                wanted--;
        }
        return false;
}

static bool needs_thread(void *now_us, fair_entry *e) {
        return *(const uint64_t *) now_us - job_of(e)->queued_us >= READ_TEND_US && may_run(NULL, e);
}

bool read_pool_tend(read_pool *p) {
        join_ended(p);
        (void) pthread_mutex_lock(&p->mutex);
        uint64_t now_us = rq_clock_mono_us();
        read_job *job;
        /* One job's end may let several databases continue. */
        for (read_worker *w; (w = idle_worker(p)) != NULL && (job = take_queued(p)) != NULL;) {
                assign(w, job);
                (void) pthread_cond_signal(&w->changed);
        }
        /* The reserve gets a thread only when all others have jobs. */
        if ((p->stats.threads < p->threads_max ||
             p->stats.threads <= global_quota_usage(RESOURCE_READER_THREADS).used) &&
            fair_queue_peek(&p->queue, needs_thread, &now_us) != NULL)
                (void) add_worker(p);
        (void) fair_queue_peek(&p->queue, make_room, p);
        const bool waits = p->queue.count > 0;
        (void) pthread_mutex_unlock(&p->mutex);
        return waits;
}

void read_pool_stats_get(read_pool *p, read_pool_stats *ret_stats) {
        (void) pthread_mutex_lock(&p->mutex);
        *ret_stats = p->stats;
        ret_stats->queued = (uint32_t) p->queue.count;
        (void) pthread_mutex_unlock(&p->mutex);
}
