#include "apply/apply_thread.h"

#include <pthread.h>
#include <stdlib.h>

#include "apply/stalled_writes.h"
#include "base/assert.h"
#include "base/cleanup.h"
#include "base/clock.h"
#include "disk/damage.h"
#include "execute/crash.h"
#include "execute/obstacle.h"
#include "log/log.h"
#include "log/log_fields.h"
#include "record.h"
#include "transfer/cuts.h"

/* For views of views, and for triggers; memory is used only for what is touched. */
enum { STACK_BYTES = 256 * 1024 * 1024 };

enum {
        RETRY_US          = 500 * 1000,
        DAMAGED_RETRY_MS  = 60 * 1000,        /* of a checkpoint that has failed, perhaps at a damaged page */
        LARGE_WAL_MS      = 1000,             /* so soon an idle writer looks whether it can cut a large WAL */
        YOUNG_US          = 10 * 1000 * 1000, /* for so long an entry's gateway may still connect */
        SPARED_US         = 30 * 1000 * 1000, /* see fills_disk() */
        GATEWAYS_MAX      = 64,
        SPARE_OUTPUTS_MAX = 4,
        SPARE_JSON_BYTES_MAX = 1024 * 1024,
        MERGED_BYTES_MAX  = 1024 * 1024,      /* small batches are joined up to this size */
};

/* Records as they came: those of one COMMITTED, or of several small ones. */
typedef struct batch {
        struct batch *next;
        rq_buf records;
        size_t done_bytes;
        size_t reported_bytes; /* of records whose clients know that the writer has stalled */
        uint32_t count;
        uint64_t newest_clock_us;
        rq_uuid disk_uuid;
} batch;

typedef struct left { uint64_t index; bool for_room; } left;

struct apply_thread {
        rq_histogram took;        /* transactions of the writer */
        files *files;
        rq_wake *wake;
        applier_options options;

        pool_task task;
        thread_pool *own_pool; /* NULL: it uses a shared one */
        pthread_mutex_t mutex;

        /* Under the mutex. */
        batch *first, *last, *spare_batch;
        apply_output *out_first, *out_last, *spare_outputs;
        size_t spare_count;
        rq_uuid gateways[GATEWAYS_MAX]; /* that are connected */
        size_t gateway_count;
        apply_status status;
        bool finish;
        uint64_t finish_by_us;
        bool swap_wanted, swap_over, swap_forward_only;
        store_state swap_position;
        rq_err swap_result;
        rq_buf swap_problem;
        bool drop_wanted;
        rq_buf leave_out;          /* left: entries that the applier is still to leave out */
        uint64_t hold_index;       /* applier_hold() is to get it; 0: nothing */

        /* The thread's own. */
        applier *applier;
        bool ended;
        uint64_t next_index;       /* of the first record that isn't applied, if one is queued */
        uint64_t told_checkpoint_index;
        rq_err logged_error;
        bool young;                /* the entries of the batch at hand are */
        rq_uuid disk_uuid;         /* as that batch says it */
        bool checkpoint_failed;    /* nothing is applied until it works again */
        uint64_t spared_until_us;  /* fills_disk(); 0: the last attempt had space */
        uint64_t ease_us;          /* ease_disk() does nothing before */
};

static void batch_free(batch *b) {
        if (b == NULL)
                return;
        rq_buf_done(&b->records);
        free(b);
}

static rq_bytes rest_of(const batch *b) {
        return rq_bytes_of(b->records.data + b->done_bytes, b->records.size - b->done_bytes);
}

static void output_free(apply_output *out) {
        if (out == NULL)
                return;
        apply_output_done(out);
        free(out);
}

/* --- the thread -------------------------------------------------------------- */

static bool wanted(void *arg, const rq_uuid *gateway) {
        apply_thread *t = arg;
        if (t->young)
                return true;
        bool found = false;
        (void) pthread_mutex_lock(&t->mutex);
        for (size_t i = 0; i < t->gateway_count && !found; i++)
                found = rq_uuid_equal(&t->gateways[i], gateway);
        (void) pthread_mutex_unlock(&t->mutex);
        return found;
}

/* Whether it makes sense to try again. After a failed sync it doesn't, since this process's view of
 * the files is worthless. */
static bool may_retry(const apply_thread *t, rq_err r) {
        return (r == RQ_ENOSPC || r == RQ_EIO || r == RQ_ENOMEM || r == RQ_EMFILE) && !files_broken(t->files);
}

static uint64_t next_index(const apply_thread *t) {
        const uint64_t applied = applier_state(t->applier)->index;
        return t->next_index > applied ? t->next_index : applied + 1;
}

/* A write that has left free space to other databases doesn't make the node refuse their writes. If the cluster doesn't
 * skip it soon, other nodes have more space, and one of them should lead. */
static bool fills_disk(apply_thread *t, apply_condition condition, rq_err error) {
        const bool lacks_space = condition == APPLY_RETRYING && error == RQ_ENOSPC;
        if (!lacks_space || t->spared_until_us == 0)
                t->spared_until_us = lacks_space ? rq_clock_mono_us() + SPARED_US : 0;
        return lacks_space && (!applier_has_spared_disk(t->applier) || rq_clock_mono_us() >= t->spared_until_us);
}

static void set_condition(apply_thread *t, apply_condition condition, rq_err error) {
        const bool is_disk_full = fills_disk(t, condition, error);
        (void) pthread_mutex_lock(&t->mutex);
        t->status.condition = condition;
        t->status.error = error;
        t->status.is_disk_full = is_disk_full;
        t->status.failed_index = next_index(t);
        t->status.stuck_index = applier_stuck_index(t->applier);
        t->status.held = applier_is_held(t->applier);
        t->status.large_index = applier_large_index(t->applier);
        (void) pthread_mutex_unlock(&t->mutex);
        rq_wake_signal(t->wake);
}

static void on_failure(apply_thread *t, rq_err r) {
        char index[48];
        uint64_t next = next_index(t);
        if (r == RQ_EBUSY) { /* the applier has logged it, with the statement */
                t->logged_error = r;
                if (t->status.condition != APPLY_STUCK) /* only this thread changes the condition */
                        set_condition(t, APPLY_STUCK, r);
                return;
        }
        if (r == RQ_ECORRUPT && damage_get(files_damage(t->files), NULL) >= DAMAGE_PAGE) { /* the registry logs it */
                set_condition(t, APPLY_DAMAGED, r);
                return;
        }
        const char *const fields[] = {
                r == RQ_ENOSPC ? RQ_MSG_DISK_FULL : RQ_MSG_APPLY_STOPPED,
                rq_log_field_u64(index, sizeof index, RQ_FIELD_INDEX, next), NULL,
        };
        if (may_retry(t, r)) {
                if (t->logged_error != r)
                        (void) rq_log_error_(r, fields, "Cannot apply entry %llu; will try again until it works",
                                             (unsigned long long) next);
                t->logged_error = r;
                set_condition(t, APPLY_RETRYING, r);
                return;
        }
        (void) rq_log_error_(r, fields, "Cannot apply entry %llu; the database stays as it is before it",
                             (unsigned long long) next);
        set_condition(t, APPLY_STOPPED, r);
}

static void on_success(apply_thread *t) {
        if (t->logged_error == RQ_OK)
                return;
        rq_log_event(LOG_NOTICE, RQ_MSG_APPLY_RESUMED, "Applying again, from entry %llu on",
                     (unsigned long long) applier_state(t->applier)->index);
        t->logged_error = RQ_OK;
        set_condition(t, APPLY_WORKING, RQ_OK);
}

static apply_output *take_spare_output(apply_thread *t) {
        (void) pthread_mutex_lock(&t->mutex);
        apply_output *out = t->spare_outputs;
        if (out != NULL) {
                t->spare_outputs = out->next;
                t->spare_count--;
                out->next = NULL;
        }
        (void) pthread_mutex_unlock(&t->mutex);
        return out != NULL ? out : calloc(1, sizeof *out);
}

static void publish(apply_thread *t, apply_output *out, size_t applied, size_t bytes) {
        (void) pthread_mutex_lock(&t->mutex);
        if (t->out_last != NULL)
                t->out_last->next = out;
        else
                t->out_first = out;
        t->out_last = out;
        t->status.queued_bytes -= bytes;
        t->status.queued_records -= applied;
        (void) pthread_mutex_unlock(&t->mutex);
        rq_wake_signal(t->wake);
}

static rq_err take_left_out(apply_thread *t) {
        rq_err r = RQ_OK;
        (void) pthread_mutex_lock(&t->mutex);
        const left *all = (const left *) (const void *) t->leave_out.data;
        for (size_t i = 0; i < t->leave_out.size / sizeof *all && r >= 0; i++)
                r = applier_leave_out(t->applier, all[i].index, all[i].for_room);
        if (r >= 0)
                t->leave_out.size = 0;
        t->status.stuck_index = applier_stuck_index(t->applier);
        const uint64_t hold = RQ_TAKE(t->hold_index, 0);
        (void) pthread_mutex_unlock(&t->mutex);
        if (hold != 0)
                applier_hold(t->applier, hold);
        return r;
}

/* Applies one transaction's worth of the batch. */
static rq_err apply_some(apply_thread *t, batch *b) {
        rq_err noted = take_left_out(t);
        apply_output *out = noted >= 0 ? take_spare_output(t) : NULL;
        if (out == NULL)
                return noted < 0 ? noted : RQ_ENOMEM;

        size_t applied = 0, bytes = 0;
        t->young = rq_clock_wall_us() < b->newest_clock_us + YOUNG_US;
        t->disk_uuid = b->disk_uuid;
        const rq_bytes records =
                cuts_before_write(t->options.cuts, t->options.number, t->files, applier_state(t->applier), rest_of(b));
        t->next_index = record_peek_index(records.data);
        const uint64_t began_ns = rq_clock_mono_ns();
        rq_err r = applier_run(t->applier, records, wanted, t, out, &applied, &bytes);
        if (r >= 0)
                rq_histogram_add(&t->took, rq_clock_mono_ns() - began_ns);
        /* If the load is being applied again, its pieces have their place in the log already. */
        if (!t->young)
                out->shortage = (load_shortage) {0};
        /* Records that were committed before a failure have their results, too. */
        if (r < 0 && applied == 0) {
                output_free(out);
                return r;
        }
        b->done_bytes += bytes;
        publish(t, out, applied, bytes);
        return r;
}

/* Makes a checkpoint if one is due. Also tells the loop when more has become durable. */
static rq_err checkpoint(apply_thread *t, bool force) {
        bool made;
        rq_err r = files_checkpoint(t->files, applier_state(t->applier), force);
        if (r == RQ_ENOSPC && !force && applier_make_room(t->applier, &made) >= 0)
                r = RQ_OK;
        t->checkpoint_failed = r < 0;
        uint64_t index = files_checkpoint_index(t->files);
        if (index != t->told_checkpoint_index) {
                t->told_checkpoint_index = index;
                rq_wake_signal(t->wake);
        }
        return r;
}

/* The log and others need what a large WAL takes of a disk that is nearly full. */
static void ease_disk(apply_thread *t) {
        bool made = false;
        if (!files_wal_is_dear(t->files) || rq_clock_mono_us() < t->ease_us)
                return;
        if (applier_make_room(t->applier, &made) < 0 || !made)
                t->ease_us = rq_clock_mono_us() + RETRY_US;
}

/* Drops the whole queue. Called with the mutex held. */
static void drop_queue(apply_thread *t) {
        for (batch *next; t->first != NULL; t->first = next) {
                next = t->first->next;
                batch_free(t->first);
        }
        t->last = NULL;
        t->status.queued_bytes = t->status.queued_batches = 0;
        t->status.queued_records = 0;
}

/* Puts the batch back at the head of the queue, unless all of it is applied. True: records are queued. */
static bool give_back_batch(apply_thread *t, batch *b) {
        batch *spent = NULL;
        (void) pthread_mutex_lock(&t->mutex);
        if (b->done_bytes < b->records.size) {
                b->next = t->first;
                t->first = b;
                if (t->last == NULL)
                        t->last = b;
        } else if (t->spare_batch == NULL && b->records.capacity <= MERGED_BYTES_MAX) {
                t->status.queued_batches--;
                b->records.size = 0;
                t->spare_batch = b;
        } else {
                t->status.queued_batches--;
                spent = b;
        }
        const bool more = t->first != NULL;
        (void) pthread_mutex_unlock(&t->mutex);
        batch_free(spent);
        return more;
}

/* Applies one transaction of the batch, and does what is due between two. */
static rq_err apply_step(apply_thread *t, batch *b) {
        rq_err r = t->checkpoint_failed ? checkpoint(t, false) : RQ_OK;
        if (r >= 0)
                r = apply_some(t, b);
        if (r >= 0)
                r = checkpoint(t, false);
        if (r < 0) {
                if (!applier_has_abandoned(t->applier))
                        on_failure(t, r);
                return r;
        }
        on_success(t);
        ease_disk(t);
        applier_tend(t->applier);
        return RQ_OK;
}

/* Without memory, the clients wait for their timeouts. */
static void report_stalled_writes(apply_thread *t) {
        apply_output *out = take_spare_output(t);
        if (out == NULL)
                return;
        rq_err r = stalled_writes_begin(out, t->files, applier_state(t->applier));
        (void) pthread_mutex_lock(&t->mutex);
        for (batch *b = t->first; b != NULL && r >= 0; b = b->next) {
                const size_t from = b->reported_bytes > b->done_bytes ? b->reported_bytes : b->done_bytes;
                r = stalled_writes_add(out, rq_bytes_of(b->records.data + from, b->records.size - from), &b->disk_uuid,
                                       t->options.digester);
                b->reported_bytes = b->records.size;
        }
        (void) pthread_mutex_unlock(&t->mutex);
        if (out->count > 0)
                publish(t, out, 0, 0);
        else
                output_free(out);
}

static void swap(apply_thread *t) {
        RQ_CLEANUP(rq_buf_done) rq_buf text = {0};
        (void) pthread_mutex_lock(&t->mutex);
        const store_state position = t->swap_position;
        const uint64_t above = t->swap_forward_only ? applier_state(t->applier)->index : FILES_SWAP_ANY;
        (void) pthread_mutex_unlock(&t->mutex);
        if (above == FILES_SWAP_ANY)
                applier_drop_changes(t->applier);
        rq_err r = files_swap(t->files, &position, above, &text);
        (void) pthread_mutex_lock(&t->mutex);
        t->swap_wanted = false;
        t->swap_over = true;
        t->swap_result = r;
        rq_buf_done(&t->swap_problem);
        t->swap_problem = RQ_TAKE(text, (rq_buf) {0});
        (void) pthread_mutex_unlock(&t->mutex);
        rq_wake_signal(t->wake);
}

/* What the loop has asked for. */
typedef struct orders {
        batch *batch; /* taken out of the queue; NULL: there is nothing to apply */
        bool swap, finish;
} orders;

/* Only this thread changes the condition. */
static bool has_given_up(const apply_thread *t) {
        return t->status.condition == APPLY_STOPPED || t->status.condition == APPLY_DAMAGED;
}

static orders take_orders(apply_thread *t) {
        (void) pthread_mutex_lock(&t->mutex);
        orders o = { .swap = t->swap_wanted, .finish = t->finish };
        if (RQ_TAKE(t->drop_wanted, false) && t->status.condition == APPLY_STUCK) {
                drop_queue(t); /* all of it will be asked for again */
                rq_wake_signal(t->wake);
        }
        const bool is_late = t->finish && rq_clock_mono_us() >= t->finish_by_us;
        if (t->first != NULL && !has_given_up(t) && !o.swap && !is_late) {
                o.batch = t->first;
                t->first = RQ_TAKE(o.batch->next, NULL);
                if (t->first == NULL)
                        t->last = NULL;
        }
        (void) pthread_mutex_unlock(&t->mutex);
        return o;
}

/* How long the writer may sleep while nothing is queued. */
static uint32_t idle_ms(apply_thread *t) {
        uint32_t wait_ms = t->status.condition == APPLY_DAMAGED ? DAMAGED_RETRY_MS : RETRY_US / 1000;
        if (!t->checkpoint_failed)
                wait_ms = files_checkpoint_wait_ms(t->files, applier_state(t->applier));
        if (t->status.condition == APPLY_DAMAGED)
                return wait_ms;
        const uint32_t tend_ms = applier_tend_wait_ms(t->applier);
        wait_ms = tend_ms < wait_ms ? tend_ms : wait_ms;
        return wait_ms > LARGE_WAL_MS && files_wal_is_large(t->files) ? LARGE_WAL_MS : wait_ms;
}

static void idle(apply_thread *t) {
        rq_err r = checkpoint(t, false);
        if (t->status.condition == APPLY_DAMAGED)
                report_stalled_writes(t);
        if (has_given_up(t) || t->status.condition == APPLY_STUCK)
                return;
        if (r < 0) {
                on_failure(t, r);
                return;
        }
        on_success(t);
        applier_rest(t->applier);
        ease_disk(t);
        applier_tend(t->applier);
}

static uint32_t end(apply_thread *t) {
        const bool swapped = files_swapped(t->files);
        const rq_err r = swapped ? RQ_OK : checkpoint(t, true);
        if (r < 0 && r != RQ_EAGAIN) /* RQ_EAGAIN: readers hold it up; files_free tries again without them */
                rq_log_warning("No checkpoint at the end: %s; the log has what is missing", rq_err_text(r));
        t->ended = true;
        set_condition(t, swapped ? APPLY_SWAPPED : APPLY_ENDED, RQ_OK);
        return POOL_TASK_SLEEP;
}

/* Does one thing, so that databases that share threads take turns. */
static uint32_t step(apply_thread *t) {
        applier_resume(t->applier);
        const orders o = take_orders(t);
        if (o.swap) {
                swap(t);
                return files_swapped(t->files) ? end(t) : 0;
        }
        if (o.batch == NULL) {
                idle(t);
                return o.finish ? end(t) : idle_ms(t);
        }
        const rq_err r = apply_step(t, o.batch);
        const bool more = give_back_batch(t, o.batch);
        if (files_swapped(t->files) || applier_has_abandoned(t->applier) || (o.finish && r < 0))
                return end(t);
        if (r < 0)
                return t->status.condition == APPLY_DAMAGED ? 0 : RETRY_US / 1000;
        return more || o.finish ? 0 : idle_ms(t);
}

static uint32_t run(void *arg) {
        apply_thread *t = arg;
        if (t->ended)
                return POOL_TASK_SLEEP;
        if (!t->options.named)
                return step(t);
        crash_writing(files_notes(t->files));
        const uint32_t wait_ms = step(t);
        crash_writing(NULL);
        return wait_ms;
}

/* --- the loop's side ----------------------------------------------------------- */

static void on_thread_start(void) { crash_thread_begin(OBSTACLE_WRITER); }

rq_err apply_pool_new(uint32_t threads_max, thread_pool **ret_pool) {
        const thread_pool_options options = {
                .name = "rq-writer", .threads_max = threads_max, .stack_bytes = STACK_BYTES,
                .on_start = on_thread_start,
        };
        return thread_pool_new(&options, ret_pool);
}

rq_err apply_thread_new(files *f, const store_state *state, const applier_options *options, thread_pool *pool,
                        rq_wake *wake, apply_thread **ret_thread) {
        apply_thread *t = calloc(1, sizeof *t);
        if (t == NULL)
                return RQ_ENOMEM;
        *t = (apply_thread) {
                .files = f, .wake = wake, .options = *options, .told_checkpoint_index = files_checkpoint_index(f),
        };
        (void) pthread_mutex_init(&t->mutex, NULL);
        t->options.disk_uuid = &t->disk_uuid;
        rq_err r = digester_new(f, wake, &t->options.digester);
        if (r >= 0)
                r = applier_new(f, state, &t->options, &t->applier);
        if (r >= 0 && pool == NULL)
                r = apply_pool_new(1, &t->own_pool);
        if (r < 0) {
                (void) apply_thread_free(t);
                return r;
        }
        t->status.stuck_index = applier_stuck_index(t->applier);
        t->task = (pool_task) { .pool = pool != NULL ? pool : t->own_pool, .run = run, .arg = t };
        const uint32_t wait_ms = idle_ms(t);
        if (wait_ms != POOL_TASK_SLEEP)
                pool_task_wake_in(&t->task, wait_ms);
        *ret_thread = t;
        return RQ_OK;
}

rq_err apply_thread_submit(apply_thread *t, rq_bytes records, rq_buf *buffer, uint32_t count, uint64_t newest_clock_us,
                           const rq_uuid *disk_uuid) {
        rq_err r = RQ_OK;
        (void) pthread_mutex_lock(&t->mutex);
        /* Records are joined to a batch that waits already, so that one transaction takes more of
         * them. */
        batch *b = t->last;
        if (b == NULL || b->done_bytes > 0 || b->records.size + records.size > MERGED_BYTES_MAX) {
                b = t->spare_batch;
                t->spare_batch = NULL;
                if (b == NULL)
                        b = calloc(1, sizeof *b);
                else
                        *b = (batch) { .records = b->records };
        }
        if (b == NULL)
                r = RQ_ENOMEM;
        else if (records.size > MERGED_BYTES_MAX && buffer != NULL && buffer->size == records.size)
                b->records = RQ_TAKE(*buffer, b->records);
        else
                r = rq_buf_append_bytes(&b->records, records);
        if (r < 0) {
                if (b != t->last)
                        batch_free(b);
        } else {
                b->count += count;
                if (b->newest_clock_us < newest_clock_us)
                        b->newest_clock_us = newest_clock_us;
                b->disk_uuid = *disk_uuid;
                if (b != t->last) {
                        if (t->last != NULL)
                                t->last->next = b;
                        else
                                t->first = b;
                        t->last = b;
                        t->status.queued_batches++;
                }
                t->status.queued_bytes += records.size;
                t->status.queued_records += count;
        }
        (void) pthread_mutex_unlock(&t->mutex);
        if (r >= 0)
                pool_task_wake(&t->task);
        return r;
}

void apply_thread_hold(apply_thread *t, uint64_t index) {
        (void) pthread_mutex_lock(&t->mutex);
        t->hold_index = index;
        (void) pthread_mutex_unlock(&t->mutex);
        pool_task_wake(&t->task);
}

rq_err apply_thread_leave_out(apply_thread *t, uint64_t index, bool for_room) {
        const left one = { .index = index, .for_room = for_room };
        (void) pthread_mutex_lock(&t->mutex);
        rq_err r = rq_buf_append(&t->leave_out, &one, sizeof one);
        (void) pthread_mutex_unlock(&t->mutex);
        pool_task_wake(&t->task);
        return r;
}

void apply_thread_drop(apply_thread *t) {
        (void) pthread_mutex_lock(&t->mutex);
        t->drop_wanted = true;
        (void) pthread_mutex_unlock(&t->mutex);
        pool_task_wake(&t->task);
}

void apply_thread_forgive(apply_thread *t) { obstacle_forgive(files_notes(t->files)); }

apply_output *apply_thread_take(apply_thread *t) {
        (void) pthread_mutex_lock(&t->mutex);
        apply_output *out = t->out_first;
        t->out_first = t->out_last = NULL;
        (void) pthread_mutex_unlock(&t->mutex);
        return out;
}

void apply_thread_recycle(apply_thread *t, apply_output *out) {
        for (size_t i = 0; i < out->count; i++)
                rq_assert(out->results[i].spill_fd < 0);
        out->json.size = 0;
        out->count = 0;
        out->is_stalled = false;
        rq_assert(out->fork_reader == NULL);
        out->marks.count = 0;
        if (out->json.capacity <= SPARE_JSON_BYTES_MAX) {
                (void) pthread_mutex_lock(&t->mutex);
                if (t->spare_count < SPARE_OUTPUTS_MAX) {
                        out->next = t->spare_outputs;
                        t->spare_outputs = out;
                        t->spare_count++;
                        out = NULL;
                }
                (void) pthread_mutex_unlock(&t->mutex);
        }
        output_free(out);
}

void apply_thread_gateway(apply_thread *t, const rq_uuid *incarnation, bool connected) {
        (void) pthread_mutex_lock(&t->mutex);
        size_t i = 0;
        while (i < t->gateway_count && !rq_uuid_equal(&t->gateways[i], incarnation))
                i++;
        if (connected && i == t->gateway_count && i < GATEWAYS_MAX)
                t->gateways[t->gateway_count++] = *incarnation;
        else if (!connected && i < t->gateway_count)
                t->gateways[i] = t->gateways[--t->gateway_count];
        (void) pthread_mutex_unlock(&t->mutex);
}

const rq_histogram *apply_thread_took(const apply_thread *t) { return &t->took; }

uint64_t apply_thread_cpu_ns(const apply_thread *t) { return thread_pool_cpu_ns(t->task.pool); }

void apply_thread_fork_ended(apply_thread *t) {
        applier_fork_ended(t->applier);
        pool_task_wake(&t->task);
}

rq_err apply_thread_take_queue(apply_thread *t, rq_buf *records) {
        rq_err r = RQ_OK;
        pool_task_stop(&t->task);
        for (const batch *b = t->first; b != NULL && r >= 0; b = b->next)
                r = rq_buf_append_bytes(records, rest_of(b));
        drop_queue(t);
        return r;
}

void apply_thread_status(apply_thread *t, apply_status *ret_status) {
        (void) pthread_mutex_lock(&t->mutex);
        *ret_status = t->status;
        (void) pthread_mutex_unlock(&t->mutex);
}

void apply_thread_checkpoint(apply_thread *t) {
        files_checkpoint_soon(t->files);
        pool_task_wake(&t->task);
}

void apply_thread_swap(apply_thread *t, const store_state *position, bool forward_only) {
        (void) pthread_mutex_lock(&t->mutex);
        t->swap_wanted = true;
        t->swap_position = *position;
        t->swap_forward_only = forward_only;
        (void) pthread_mutex_unlock(&t->mutex);
        pool_task_wake(&t->task);
}

bool apply_thread_swap_result(apply_thread *t, rq_err *ret_result, rq_buf *ret_problem) {
        (void) pthread_mutex_lock(&t->mutex);
        bool over = t->swap_over;
        if (over) {
                *ret_result = t->swap_result;
                rq_buf_done(ret_problem);
                *ret_problem = RQ_TAKE(t->swap_problem, (rq_buf) {0});
        }
        t->swap_over = false;
        (void) pthread_mutex_unlock(&t->mutex);
        return over;
}

bool apply_thread_digest(apply_thread *t, digest_result *ret_result) {
        return digester_take(t->options.digester, ret_result);
}

const applier *apply_thread_applier(const apply_thread *t) { return t->applier; }

void apply_thread_finish(apply_thread *t, uint64_t limit_us) {
        (void) pthread_mutex_lock(&t->mutex);
        t->finish = true;
        t->finish_by_us = rq_clock_mono_us() + limit_us;
        applier_abandon_at(t->applier, t->finish_by_us);
        (void) pthread_mutex_unlock(&t->mutex);
        pool_task_wake(&t->task);
}

apply_thread *apply_thread_free(apply_thread *t) {
        if (t == NULL)
                return NULL;
        pool_task_stop(&t->task);
        (void) thread_pool_free(t->own_pool);
        (void) applier_free(t->applier);
        t->options.digester = digester_free(t->options.digester);

        drop_queue(t);
        batch_free(t->spare_batch);
        rq_buf_done(&t->swap_problem);
        rq_buf_done(&t->leave_out);
        apply_output *lists[] = { t->out_first, t->spare_outputs };
        for (size_t i = 0; i < 2; i++)
                for (apply_output *out = lists[i], *next; out != NULL; out = next) {
                        next = out->next;
                        output_free(out);
                }
        (void) pthread_mutex_destroy(&t->mutex);
        free(t);
        return NULL;
}
