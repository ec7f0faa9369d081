#include "storage/checkpoint.h"

#include <inttypes.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/cleanup.h"
#include "base/clock.h"
#include "disk/free_room.h"
#include "disk/image.h"
#include "disk/intent_pages.h"
#include "disk/wal_copy.h"
#include "history/history.h"
#include "log/log.h"

enum {
        POLL_MS        = 5,          /* between two looks at a checkpoint under way */
        RETRY_US       = 250 * 1000, /* after a full disk */
        READER_POLL_US = 1000,
        SWEEP_MS       = 250,        /* between two sweeps of old pages, while there are any */
        SAVE_AGAIN_US  = 1000 * 1000, /* after old pages could not be saved */
        CHASES_MAX     = 3,
};

/* What the thread is to do. The writer's thread changes it while nothing is posted. */
typedef struct task {
        intent intent;  /* if it has the generation of *state*, only the index has moved */
        uint32_t from;  /* how many frames are in the file already */
        bool promised;  /* the intent is durable, and stays as it is. The checkpoint's thread sets it */
        uint64_t began_us;
} task;

struct checkpoint {
        checkpoint_setup setup; /* .state is the one on disk, and belongs to the writer's thread */
        uint64_t generation;
        pool_task work;
        thread_pool *own_pool;  /* NULL: it uses a shared one */

        /* The writer's thread */
        task task;
        bool posted, closing, swapped;
        uint64_t finished_us, retry_us;
        uint64_t closing_above_bytes; /* there is no closing checkpoint while the WAL is smaller */
        uint64_t chase_above_bytes;   /* nor is its rest chased */
        uint32_t chases;
        rq_err told;                  /* the last error, which was logged */

        /* Between the two threads, under mutex */
        pthread_mutex_t mutex;
        pthread_cond_t changed;
        bool quit, todo, done;
        rq_err result;
        state_file result_state;

        rq_log_limit held_up_log; /* the checkpoint's thread */

        pthread_mutex_t before_mutex;
        checkpoint_before before;
        void *before_arg;

        atomic_bool broken, soon, hurry; /* hurry: the writer waits for the checkpoint */
        atomic_bool held_up;             /* the checkpoint waits for readers */
        atomic_uint_fast64_t index, count, us_last, us_max, ended_us;
};

/* The thread */

/* Handles a failed sync. The kernel has dropped the pages that it should have written. They count
 * as clean now, so the next sync would report success wrongly. Nothing may rely on these files ever
 * again. */
static rq_err lost(checkpoint *c, rq_err r) {
        atomic_store(&c->broken, true);
        runtime_record_kill(c->setup.record);
        return r;
}

/* After these errors the checkpoint is tried again. Damage stops only this database. */
static rq_err judge(checkpoint *c, rq_err r) {
        return r >= 0 || r == RQ_ENOSPC || r == RQ_ENOMEM || r == RQ_ECORRUPT ? r : lost(c, r);
}

static rq_err sync_file(checkpoint *c, int fd) {
        const files_io *io = c->setup.files.io;
        return io->sync(io->context, fd) < 0 ? lost(c, files_io_error(errno)) : RQ_OK;
}

static bool is_quitting(checkpoint *c) {
        bool quit;
        (void) pthread_mutex_lock(&c->mutex);
        quit = c->quit;
        (void) pthread_mutex_unlock(&c->mutex);
        return quit;
}

/* Saves what readers of an older state still need. If that fails, the checkpoint waits for them: no reader fails. */
static rq_err protect_readers(checkpoint *c, const wal_newest *newest) {
        const wal_extent *extent = &c->task.intent.extent;
        pin_set *pins = c->setup.pins;
        uint32_t suppressed;
        rq_err r;
        while ((r = pin_set_save(pins, extent, newest)) < 0 && !is_quitting(c)) {
                const uint64_t again_us = rq_clock_mono_us() + SAVE_AGAIN_US;
                atomic_store(&c->held_up, true);
                while (pin_set_has_older(pins, extent) && rq_clock_mono_us() < again_us && !is_quitting(c))
                        (void) usleep(READER_POLL_US);
                if (pin_set_has_older(pins, extent) && !is_quitting(c) && rq_log_allowed(&c->held_up_log, &suppressed))
                        rq_log_warning("Cannot save old pages for open transactions and reads: %s. The checkpoint "
                                       "waits for them to end, and the WAL grows meanwhile", rq_err_text(r));
        }
        atomic_store(&c->held_up, false);
        return r < 0 ? RQ_ECANCELED : RQ_OK;
}

/* The pages stay in the intent's file for good. They must not take the last room from *state* and the log. */
static bool may_keep_pages(const checkpoint *c, const wal_newest *newest) {
        const uint32_t page_size = c->task.intent.extent.page_size;
        return newest->count <= c->setup.limits.intent_pages && intent_pages_fit(newest, page_size) &&
               free_room(c->setup.intent_fd) >= FREE_ROOM_RESERVE_BYTES + (uint64_t) newest->count * page_size;
}

/* Makes durable what the checkpoint needs if it is cut off. Those are its pages, or the WAL where they are too many or
 * the disk is too full for them. */
static rq_err promise(checkpoint *c, const wal_newest *newest, const write_pace *pace) {
        const checkpoint_setup *s = &c->setup;
        intent *in = &c->task.intent;
        const files_io *io = s->files.io;
        rq_err r = RQ_ENOSPC;
        in->kind = INTENT_CHECKPOINT;
        if (may_keep_pages(c, newest))
                r = intent_pages_write(&s->files, s->intent_fd, newest, pace, in);
        /* No intent may name a damaged frame: a start can then still drop the WAL, and replay the log. */
        const bool needs_wal = r == RQ_ENOSPC;
        if (needs_wal)
                r = wal_newest_verify(newest, &s->files, pace);
        if (r >= 0 && needs_wal)
                r = sync_file(c, s->files.wal_fd);
        /* The kernel drops what it has failed to write, and reads then get what the disk had before. */
        else if ((r >= 0 || r == RQ_ECORRUPT) && io->written_out != NULL &&
                 io->written_out(io->context, s->files.wal_fd) < 0)
                r = RQ_EIO;
        if (r >= 0)
                r = intent_write(io, s->intent_fd, in);
        c->task.promised = r >= 0;
        return judge(c, r);
}

static rq_err move_frames(checkpoint *c) {
        const checkpoint_setup *s = &c->setup;
        const wal_extent *extent = &c->task.intent.extent;
        const write_pace pace = { .hurry = &c->hurry };
        RQ_CLEANUP(wal_newest_done) wal_newest newest = {0};
        rq_err r = wal_newest_find(s->files.frames, c->task.from, extent->frames, &newest);
        if (r < 0)
                return r == RQ_ENOMEM ? r : lost(c, r);
        if (!c->task.promised) {
                r = history_save(s->history, &c->task.intent, &pace);
                if (r >= 0)
                        r = promise(c, &newest, &pace);
        }
        if (r >= 0)
                r = protect_readers(c, &newest);
        if (r < 0)
                return r;
        image_set_begin(s->images);
        r = wal_copy(&s->files, &newest, c->task.intent.position.index, s->images, &pace);
        if (r < 0)
                return judge(c, r);
        r = sync_file(c, s->files.database_fd);
        if (r >= 0)
                pin_set_copied(s->pins, extent);
        return r;
}

static rq_err sync_beside(checkpoint *c, uint64_t index) {
        (void) pthread_mutex_lock(&c->before_mutex);
        const rq_err r = c->before != NULL ? c->before(c->before_arg, index) : RQ_OK;
        (void) pthread_mutex_unlock(&c->before_mutex);
        return r == RQ_OK || r == RQ_ENOSPC || r == RQ_ENOMEM ? r : lost(c, r);
}

/* Page 1 is verified, or *state* would confirm a damaged header. */
static rq_err describe_file(checkpoint *c, state_file *state) {
        const live_files *files = &c->setup.files;
        const page_place first = live_files_place(files, 1, 0);
        RQ_CLEANUP(rq_freep) uint8_t *page = malloc(files->page_size);
        rq_err r = page == NULL ? RQ_ENOMEM : live_files_read(files, &first, page);
        if (r >= 0)
                r = database_file_facts(files->io, files->database_fd, &state->database);
        return r < 0 ? r : judge(c, page_sums_save(files->sums, &state->sums));
}

static rq_err run_task(checkpoint *c, state_file *state) {
        const checkpoint_setup *s = &c->setup;
        const intent *in = &c->task.intent;
        rq_err r = sync_beside(c, in->position.index);
        if (r >= 0 && in->generation != state->generation)
                r = move_frames(c);
        if (r < 0)
                return r;
        r = describe_file(c, state);
        if (r < 0)
                return r;
        state->position = in->position;
        state->generation = in->generation;
        r = state_file_write(s->files.io, s->folder_fd, state);
        if (r == RQ_OK)
                image_set_end(s->images, state);
        return judge(c, r);
}

/* Runs the posted checkpoint. Freeing the old pages of readers that have ended may take long, so this task does that,
 * too, and not their threads. */
static uint32_t work(void *argument) {
        checkpoint *c = argument;
        (void) pthread_mutex_lock(&c->mutex);
        const bool todo = c->todo && !c->quit;
        c->todo = false;
        (void) pthread_mutex_unlock(&c->mutex);
        if (todo) {
                state_file state = c->setup.state;
                const rq_err r = run_task(c, &state);
                (void) pthread_mutex_lock(&c->mutex);
                c->done = true;
                c->result = r;
                c->result_state = state;
                (void) pthread_cond_broadcast(&c->changed);
                (void) pthread_mutex_unlock(&c->mutex);
        } else {
                pin_set_sweep(c->setup.pins);
        }
        return pin_set_bytes(c->setup.pins) > 0 ? SWEEP_MS : POOL_TASK_SLEEP;
}

static void post(checkpoint *c) {
        (void) pthread_mutex_lock(&c->mutex);
        c->todo = true;
        c->done = false;
        (void) pthread_mutex_unlock(&c->mutex);
        c->posted = true;
        pool_task_wake(&c->work);
}

/* Takes the thread's result. RQ_EAGAIN: it is still at work. With wait that is returned only if
 * readers hold it up for longer than a closing checkpoint may take. */
static rq_err collect(checkpoint *c, bool wait, state_file *ret_state) {
        uint64_t until_us = 0;
        rq_err r = RQ_EAGAIN;
        atomic_store(&c->hurry, wait);
        (void) pthread_mutex_lock(&c->mutex);
        while (wait && !c->done) {
                uint64_t now_us = rq_clock_mono_us();
                const struct timespec poll = rq_clock_wait_time(now_us + READER_POLL_US);
                const bool held_up = atomic_load(&c->held_up) &&
                                     pin_set_has_older(c->setup.pins, &c->task.intent.extent);
                if (!held_up)
                        until_us = 0;
                else if (until_us == 0)
                        until_us = now_us + c->setup.limits.closing_wait_us;
                else if (now_us >= until_us)
                        break;
                (void) pthread_cond_timedwait(&c->changed, &c->mutex, &poll);
        }
        if (c->done) {
                r = c->result;
                *ret_state = c->result_state;
                c->posted = false;
        }
        (void) pthread_mutex_unlock(&c->mutex);
        return r;
}

/* Beginning */

static bool position_equal(const store_state *a, const store_state *b) {
        return a->index == b->index && a->term == b->term && a->clock_us == b->clock_us &&
               a->outcome_hash == b->outcome_hash && a->feature_level == b->feature_level &&
               rq_uuid_equal(&a->database_id, &b->database_id) && a->changes_from == b->changes_from &&
               a->history == b->history;
}

static uint64_t frames_bytes(const wal_position *at, uint32_t frames) {
        const wal_extent extent = { .frames = frames, .page_size = at->page_size };
        return wal_extent_bytes(&extent);
}

/* Whether the WAL is so large that it must restart. From three quarters of the limit on, the writer waits once little
 * is left to copy. Just below the limit it waits in any case. If readers have held that checkpoint up, the writer
 * does not wait for it again before the WAL has grown by a quarter of the limit. */
static bool must_close(const checkpoint *c, const wal_position *at) {
        const checkpoint_limits *limits = &c->setup.limits;
        const uint64_t early = limits->wal_bytes_max / 4 * 3, late = limits->wal_bytes_max / 16 * 15;
        uint64_t all = frames_bytes(at, at->frames), rest = frames_bytes(at, at->frames - at->copied);
        return rest > 0 && all >= early && all >= c->closing_above_bytes && (rest <= limits->wal_bytes || all >= late);
}

/* Readers hold a closing checkpoint up. */
static void postpone_closing(checkpoint *c) {
        wal_position at = wal_index_position(c->setup.index);
        c->closing_above_bytes = frames_bytes(&at, at.frames) + c->setup.limits.wal_bytes_max / 4;
}

/* Whether to move what came while the last checkpoint was at work. If nothing comes meanwhile, the next commit begins
 * the WAL anew, and nobody had to wait. A WAL that is written over soon never gets to the disk: the kernel writes what
 * has been changed for half a minute. */
static bool may_chase(checkpoint *c, const wal_position *at) {
        const uint64_t step = c->setup.limits.wal_bytes, all = frames_bytes(at, at->frames);
        if (all < step)
                c->chase_above_bytes = step;
        if (at->frames == at->copied || at->copied == 0 || all < c->chase_above_bytes)
                return false;
        if (++c->chases < CHASES_MAX)
                return true;
        c->chases = 0;
        c->chase_above_bytes = all + step;
        return true;
}

static bool want(checkpoint *c, const wal_position *at, const store_state *state, bool force) {
        const checkpoint_limits *limits = &c->setup.limits;
        uint64_t rest = frames_bytes(at, at->frames - at->copied);
        bool anything = rest > 0 || !position_equal(state, &c->setup.state.position);

        c->closing = force;
        if (force)
                return anything;
        if (must_close(c, at)) {
                c->closing = true;
                return true;
        }
        if (rest >= limits->wal_bytes || may_chase(c, at) || (atomic_exchange(&c->soon, false) && anything))
                return true;
        return anything && (state->index - c->setup.state.position.index >= limits->entries ||
                            rq_clock_mono_us() - c->finished_us >= limits->interval_us);
}

static void begin(checkpoint *c, const wal_position *at, const store_state *state) {
        c->task = (task) {
                .intent = {
                        .generation = c->setup.state.generation,
                        .disk_id = c->setup.state.disk_id,
                        .position = *state,
                        .extent = { .frames = at->frames, .page_size = at->page_size },
                },
                .from = at->copied,
                .began_us = rq_clock_mono_us(),
        };
        memcpy(c->task.intent.extent.salts, at->salts, WAL_SALTS_BYTES);
        history_committed(c->setup.history, state, at);
        if (at->frames > at->copied)
                c->task.intent.generation = ++c->generation;
        else
                c->task.intent.extent.frames = 0; /* the file stays as it is, so readers don't matter */
        post(c);
}

/* Ending */

static void finish(checkpoint *c, const state_file *state) {
        uint64_t now_us = rq_clock_mono_us(), took_us = now_us - c->task.began_us;
        if (state->generation != c->setup.state.generation) {
                history_copied(c->setup.history, c->task.intent.extent.frames);
                wal_index_set_copied(c->setup.index, c->task.intent.extent.frames);
        }
        c->setup.state = *state;
        c->closing_above_bytes = 0;
        c->finished_us = now_us;
        c->told = RQ_OK;
        atomic_store(&c->index, state->position.index);
        atomic_store(&c->us_last, took_us);
        atomic_store(&c->ended_us, now_us);
        if (took_us > atomic_load(&c->us_max))
                atomic_store(&c->us_max, took_us);
        (void) atomic_fetch_add(&c->count, 1);
        rq_log_debug("Checkpoint at index %" PRIu64 ": frames %u to %u, %" PRIu64 " us%s", state->position.index,
                     c->task.from + 1, c->task.intent.extent.frames, took_us, c->closing ? ", writer held" : "");
}

/* Begins or ends a checkpoint. RQ_EAGAIN: one is under way. RQ_ENOENT: there is nothing to do. */
static rq_err advance(checkpoint *c, const store_state *state, bool force) {
        wal_position at = wal_index_position(c->setup.index);
        state_file done;
        rq_err r;
        if (c->posted) {
                c->closing = must_close(c, &at);
        } else {
                if (c->told < 0)
                        post(c); /* it met a full disk or damage, and is tried again */
                else if (want(c, &at, state, force))
                        begin(c, &at, state);
                else
                        return RQ_ENOENT;
        }
        r = collect(c, force || c->closing, &done);
        if (r == RQ_OK)
                finish(c, &done);
        else if (r == RQ_EAGAIN && c->closing)
                postpone_closing(c);
        return r;
}

static rq_err tell_once(checkpoint *c, rq_err r) {
        c->retry_us = rq_clock_mono_us() + RETRY_US;
        if (r == c->told)
                return r;
        c->told = r;
        return rq_log_error(r, "Checkpoint of %s to index %" PRIu64 " failed%s", c->setup.database_path,
                            c->task.intent.position.index,
                            checkpoint_broken(c) ? "; the files have to be opened anew" : "");
}

rq_err checkpoint_step(checkpoint *c, const store_state *state, bool force) {
        rq_err r;
        if (c->swapped)
                return RQ_OK;
        if (checkpoint_broken(c))
                return tell_once(c, RQ_EIO);
        if (c->told < 0 && !force && rq_clock_mono_us() < c->retry_us)
                return c->told;
        do
                r = advance(c, state, force);
        while (r == RQ_OK);
        if (r == RQ_ENOENT)
                return RQ_OK;
        if (r == RQ_EAGAIN && !force)
                return c->told; /* one that failed and is tried again hasn't worked yet */
        return r == RQ_EAGAIN ? r : tell_once(c, checkpoint_broken(c) ? RQ_EIO : r);
}

/* The next start replaces the database. What the WAL holds then is of no use, so nothing may be
 * moved any more. */
rq_err checkpoint_swap(checkpoint *c, const store_state *position, const database_facts *facts, uint64_t sums_id,
                       bool keeps_past) {
        state_file done;
        rq_err r = RQ_OK;
        if (checkpoint_broken(c))
                return RQ_EIO;
        if (c->posted) {
                r = collect(c, true, &done);
                if (r == RQ_OK)
                        finish(c, &done);
                else if (r == RQ_EAGAIN || checkpoint_broken(c))
                        return r;
                c->told = RQ_OK;
        }
        const intent in = {
                .kind = INTENT_SWAP,
                .generation = ++c->generation,
                .disk_id = c->setup.state.disk_id,
                .position = *position,
                .extent = { .page_size = facts->page_size },
                .facts = *facts,
                .sums_id = sums_id,
        };
        atomic_store(&c->hurry, true);
        if (keeps_past)
                r = history_save(c->setup.history, &in, &(write_pace) { .hurry = &c->hurry });
        if (!keeps_past || r >= 0)
                r = intent_write(c->setup.files.io, c->setup.intent_fd, &in);
        if (r == RQ_ENOSPC)
                history_not_replaced(c->setup.history);
        if (r < 0)
                return r == RQ_ENOSPC ? r : lost(c, r);
        c->swapped = true;
        runtime_record_kill(c->setup.record);
        return RQ_OK;
}

/* A killed process may have renamed *state* without a sync, and the intent would count again after a power cut. */
bool checkpoint_drop_pages(checkpoint *c) {
        const checkpoint_setup *s = &c->setup;
        const files_io *io = s->files.io;
        return !c->posted && !checkpoint_broken(c) && c->generation == s->state.generation &&
               io->sync_folder(io->context, s->folder_fd) == 0 &&
               io->truncate(io->context, s->intent_fd, INTENT_SLOTS * INTENT_SLOT_BYTES) == 0;
}

void checkpoint_set_before(checkpoint *c, checkpoint_before before, void *arg) {
        (void) pthread_mutex_lock(&c->before_mutex);
        c->before = before;
        c->before_arg = arg;
        (void) pthread_mutex_unlock(&c->before_mutex);
}

void checkpoint_soon(checkpoint *c) { atomic_store(&c->soon, true); }

/* The rest */

uint32_t checkpoint_wait_ms(const checkpoint *c, const store_state *state) {
        uint64_t interval_us = c->setup.limits.interval_us, passed_us = rq_clock_mono_us() - c->finished_us;
        wal_position at;
        if (checkpoint_broken(c) || c->swapped)
                return UINT32_MAX;
        if (c->told < 0)
                return RETRY_US / 1000;
        if (c->posted)
                return POLL_MS;
        at = wal_index_position(c->setup.index);
        if (at.frames == at.copied && position_equal(state, &c->setup.state.position))
                return UINT32_MAX;
        return passed_us >= interval_us || atomic_load(&c->soon) ? POLL_MS
                                                                 : (uint32_t) ((interval_us - passed_us) / 1000 + 1);
}

bool checkpoint_broken(const checkpoint *c) {
        return atomic_load(&c->broken);
}

const state_file *checkpoint_state(const checkpoint *c) {
        return &c->setup.state;
}

uint64_t checkpoint_index(const checkpoint *c) {
        return atomic_load(&c->index);
}

checkpoint_counts checkpoint_counts_get(const checkpoint *c) {
        return (checkpoint_counts) {
                .count = atomic_load(&c->count), .us_last = atomic_load(&c->us_last),
                .us_max = atomic_load(&c->us_max), .ended_us = atomic_load(&c->ended_us),
        };
}

static void init_sync(checkpoint *c) {
        pthread_condattr_t attributes;
        rq_assert(pthread_mutex_init(&c->mutex, NULL) == 0 &&
                  pthread_mutex_init(&c->before_mutex, NULL) == 0 && pthread_condattr_init(&attributes) == 0);
        rq_assert(pthread_condattr_setclock(&attributes, CLOCK_MONOTONIC) == 0);
        rq_assert(pthread_cond_init(&c->changed, &attributes) == 0);
        (void) pthread_condattr_destroy(&attributes);
}

rq_err checkpoint_pool_new(uint32_t threads_max, thread_pool **ret_pool) {
        return thread_pool_new(&(thread_pool_options) { .name = "rq-checkpoint", .threads_max = threads_max },
                               ret_pool);
}

rq_err checkpoint_new(const checkpoint_setup *setup, checkpoint **ret_checkpoint) {
        checkpoint *c = calloc(1, sizeof *c);
        if (c == NULL)
                return RQ_ENOMEM;
        c->setup = *setup;
        c->generation = setup->generation > setup->state.generation ? setup->generation : setup->state.generation;
        c->finished_us = rq_clock_mono_us();
        c->held_up_log = (rq_log_limit) { .interval_ms = 60000, .burst = 1 };
        c->chase_above_bytes = setup->limits.wal_bytes;
        atomic_store(&c->index, setup->state.position.index);
        init_sync(c);
        if (setup->pool == NULL && checkpoint_pool_new(1, &c->own_pool) < 0) {
                checkpoint_free(c);
                return RQ_ENOMEM;
        }
        c->work = (pool_task) { .pool = setup->pool != NULL ? setup->pool : c->own_pool, .run = work, .arg = c };
        *ret_checkpoint = c;
        return RQ_OK;
}

checkpoint *checkpoint_free(checkpoint *c) {
        if (c == NULL)
                return NULL;
        (void) pthread_mutex_lock(&c->mutex);
        c->quit = true;
        (void) pthread_mutex_unlock(&c->mutex);
        pool_task_stop(&c->work);
        (void) thread_pool_free(c->own_pool);
        (void) pthread_cond_destroy(&c->changed);
        (void) pthread_mutex_destroy(&c->mutex);
        (void) pthread_mutex_destroy(&c->before_mutex);
        free(c);
        return NULL;
}
