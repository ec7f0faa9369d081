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
#include "execute/crash.h"
#include "ipc/ipc_window.h"
#include "log/log.h"
#include "sqlite/cpu_slots.h"
#include "sqlite/sqlite_memory.h"

enum {
        IDLE_US          = 30 * 1000 * 1000,
        /* For threads beyond the number of processors: they take memory only for a rush. */
        IDLE_EXTRA_US    = 5 * 1000 * 1000,
        STACK_BYTES      = 64 * 1024 * 1024, /* for views of views; memory is used only for what is touched */
        THREADS_KEPT     = 1,
};

struct read_worker {
        struct read_worker *next, *next_idle, *next_ended;
        read_pool *pool;
        pthread_t thread;
        pthread_cond_t changed; /* signalled for a job, for credit, and at the end */
        db_reader *borrowed;    /* from the cache of the job's database; set under the mutex */
        read_job *job;
        read_event *piece;      /* an event with room for one piece, which its reader fills */
        ipc_window window;      /* pieces of a file are written there instead; without data: there is none */
        int window_fd;          /* until the first piece takes it along */
        uint32_t window_at;     /* where the next piece goes */
        uint64_t waits_since_us; /* since when it waits for credit; 0: it doesn't */
        uint64_t waited_us;      /* how long it waited before that, in this job */
        bool idle;
};

struct read_pool {
        read_runner runner;
        rq_wake *wake;
        uint32_t threads_max, cpus;
        cpu_slots slots;

        /* Under the mutex. */
        pthread_mutex_t mutex;
        pthread_cond_t settled; /* signalled when a thread has ended, or an event has come */
        read_worker *all;
        read_worker *idle;   /* the thread that was busy last is on top, since its caches are warm */
        read_worker *ended;  /* threads to be joined */
        uint32_t closing;    /* threads that end, and aren't in ended yet */
        fair_queue queue;    /* of jobs, by database */
        read_event *event_first, *event_last;
        read_pool_stats stats;
        bool quit;
};

/* --- events ---------------------------------------------------------------------- */

read_event *read_event_new(read_job *job, read_event_kind kind, uint64_t index, rq_bytes bytes) {
        read_event *e = malloc(sizeof *e + bytes.size);
        if (e == NULL)
                return NULL;
        *e = (read_event) { .job = job, .kind = kind, .index = index, .window_fd = -1, .size = bytes.size };
        if (bytes.size > 0)
                memcpy(e->bytes, bytes.data, bytes.size);
        return e;
}

void read_event_free(read_event *e) {
        rq_closep(&e->window_fd);
        free(e);
}

/* Adds an event. Under the mutex. If a signal is on its way already, it covers this event, too. */
static void push(read_pool *p, read_event *e) {
        bool first = p->event_first == NULL;
        if (first)
                p->event_first = e;
        else
                p->event_last->next = e;
        p->event_last = e;
        if (first) {
                rq_wake_signal(p->wake);
                (void) pthread_cond_signal(&p->settled);
        }
}

/* --- a reader thread --------------------------------------------------------------- */

static bool wait_until(read_worker *w, uint64_t until_us) {
        const struct timespec until = rq_clock_wait_time(until_us);
        cpu_job_pause();
        const bool is_woken = pthread_cond_timedwait(&w->changed, &w->pool->mutex, &until) == 0;
        cpu_job_resume();
        return is_woken;
}

/* Waits until there is credit for so many bytes. False: there will be none. Under the mutex. */
static bool wait_for_credit(read_worker *w, size_t least) {
        read_job *job = w->job;
        uint64_t give_up_us = 0, seen = job->credited;
        while (job->credit < least && !atomic_load(&job->stop)) {
                const uint64_t now_us = rq_clock_mono_us();
                if (give_up_us == 0)
                        w->waits_since_us = now_us;
                if (give_up_us == 0 || job->credited != seen)
                        give_up_us = now_us + READ_STARVED_US;
                seen = job->credited;
                if (!wait_until(w, give_up_us) && job->credited == seen && rq_clock_mono_us() >= give_up_us) {
                        job->starved = true;
                        atomic_store(&job->stop, true);
                }
        }
        if (give_up_us != 0) {
                w->waited_us += rq_clock_mono_us() - w->waits_since_us;
                w->waits_since_us = 0;
        }
        return !atomic_load(&job->stop);
}

/* How much of size may be sent now. Waits for credit. 0: none may, and there will be no credit.
 * Under the mutex. */
static size_t take_credit(read_worker *w, size_t size) {
        read_job *job = w->job;
        if (!wait_for_credit(w, 1))
                return 0;
        size_t n = size > READ_PIECE_BYTES_MAX ? READ_PIECE_BYTES_MAX : size;
        if (n > job->credit)
                n = (size_t) job->credit;
        job->credit -= n;
        return n;
}

/* Sends what exceeds the last piece. False: the job was stopped, or memory is out. */
static bool send_pieces(read_worker *w, uint64_t index, rq_bytes *json, bool all) {
        read_pool *p = w->pool;
        while (json->size > (all ? 0 : READ_PIECE_BYTES_MAX)) {
                (void) pthread_mutex_lock(&p->mutex);
                size_t n = take_credit(w, json->size);
                (void) pthread_mutex_unlock(&p->mutex);
                if (n == 0)
                        return false;
                read_event *e = read_event_new(w->job, READ_PIECE, index, rq_bytes_of(json->data, n));
                if (e == NULL)
                        return false;
                (void) pthread_mutex_lock(&p->mutex);
                push(p, e);
                (void) pthread_mutex_unlock(&p->mutex);
                *json = rq_bytes_of(json->data + n, json->size - n);
        }
        return true;
}

/* --- pieces of files, written where they are sent from --- */

/* Makes a window as large as the credit. So a part of it that was written may be written again as soon as there is
 * credit for it: then the gateway has taken what was there. Without a window the pieces go through the socket. */
void read_worker_open_window(read_worker *w) {
        (void) pthread_mutex_lock(&w->pool->mutex);
        const uint64_t credit = w->job->credit;
        (void) pthread_mutex_unlock(&w->pool->mutex);
        if (credit < READ_WINDOW_PARTS * READ_PIECE_BYTES_MAX || credit > IPC_WINDOW_BYTES_MAX ||
            credit % (READ_WINDOW_PARTS * 4096) != 0)
                return;
        w->window_at = 0;
        (void) ipc_window_make((size_t) credit, &w->window, &w->window_fd);
}

static void *window_room(read_worker *w, size_t *ret_size) {
        const size_t size = w->window.size / READ_WINDOW_PARTS;
        (void) pthread_mutex_lock(&w->pool->mutex);
        const bool free = wait_for_credit(w, size);
        (void) pthread_mutex_unlock(&w->pool->mutex);
        *ret_size = size;
        return free ? w->window.data + w->window_at : NULL;
}

void *read_worker_room(void *worker, size_t *ret_size) {
        read_worker *w = worker;
        if (w->window.data != NULL)
                return window_room(w, ret_size);
        if (w->piece == NULL)
                w->piece = malloc(sizeof *w->piece + READ_PIECE_BYTES_MAX);
        *ret_size = READ_PIECE_BYTES_MAX;
        return w->piece != NULL ? w->piece->bytes : NULL;
}

void read_worker_free_room(read_worker *w) {
        free(RQ_TAKE(w->piece, NULL));
        ipc_window_done(&w->window);
        rq_closep(&w->window_fd);
}

/* Sends a piece that was written into the window. */
static bool send_in_window(read_worker *w, uint64_t index, rq_bytes piece) {
        read_event *e = read_event_new(w->job, READ_PIECE, index, (rq_bytes) {0});
        if (e == NULL)
                return false;
        e->in_window = true;
        e->window_at = w->window_at;
        e->window_fd = RQ_TAKE(w->window_fd, -1);
        e->size = piece.size;
        w->window_at = (uint32_t) ((w->window_at + w->window.size / READ_WINDOW_PARTS) % w->window.size);
        (void) pthread_mutex_lock(&w->pool->mutex);
        w->job->credit -= piece.size;
        push(w->pool, e);
        (void) pthread_mutex_unlock(&w->pool->mutex);
        return true;
}

/* Sends a piece that was written into its event, if there is credit for all of it. */
static bool send_in_place(read_worker *w, uint64_t index, rq_bytes piece) {
        read_pool *p = w->pool;
        bool covered = false;
        if (w->piece == NULL || piece.data != w->piece->bytes)
                return false;
        (void) pthread_mutex_lock(&p->mutex);
        if (w->job->credit >= piece.size && !atomic_load(&w->job->stop)) {
                read_event *e = RQ_TAKE(w->piece, NULL);
                w->job->credit -= piece.size;
                *e = (read_event) { .job = w->job, .kind = READ_PIECE, .index = index, .window_fd = -1,
                                    .size = piece.size };
                push(p, e);
                covered = true;
        }
        (void) pthread_mutex_unlock(&p->mutex);
        return covered;
}

bool read_worker_send(void *worker, uint64_t index, rq_bytes bytes) {
        read_worker *w = worker;
        cpu_job_yield(UINT64_MAX);
        if (w->window.data != NULL && bytes.data == w->window.data + w->window_at)
                return send_in_window(w, index, bytes);
        return send_in_place(w, index, bytes) || send_pieces(w, index, &bytes, true);
}

read_event *read_worker_finish(read_worker *w, uint64_t index, rq_bytes json, const result_status *status) {
        if (!send_pieces(w, index, &json, false))
                return NULL;
        (void) pthread_mutex_lock(&w->pool->mutex);
        bool covered = w->job->credit >= json.size;
        if (covered)
                w->job->credit -= json.size;
        (void) pthread_mutex_unlock(&w->pool->mutex);
        if (!covered && !send_pieces(w, index, &json, true))
                return NULL;
        read_event *e = read_event_new(w->job, READ_LAST, index, json);
        if (e != NULL)
                e->status = *status;
        return e;
}

db_reader *read_worker_connection(read_worker *w) {
        const read_job *job = w->job;
        const database *d = job->database;
        db_reader *reader = reader_cache_take(job->readers);
        const rq_err r = reader != NULL ? RQ_OK : db_reader_new(d->files, d->applier, &reader);
        if (r < 0) {
                (void) rq_log_error(r, "Cannot open a read connection");
                return NULL;
        }
        (void) pthread_mutex_lock(&w->pool->mutex);
        w->borrowed = reader;
        (void) pthread_mutex_unlock(&w->pool->mutex);
        return reader;
}

static void return_borrowed(read_worker *w) {
        (void) pthread_mutex_lock(&w->pool->mutex);
        db_reader *reader = RQ_TAKE(w->borrowed, NULL);
        (void) pthread_mutex_unlock(&w->pool->mutex);
        reader_cache_put(w->job->readers, reader);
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
                bool woken = wait_until(w, until_us);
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
                push(p, e);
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
                        push(p, e);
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
        reader_cache_put(readers, reader);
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
