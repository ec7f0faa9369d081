/* The phases of a named database, on the loop. */
#include "registry/slot.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/assert.h"
#include "base/cleanup.h"
#include "base/clock.h"
#include "log/log.h"

enum {
        EVICT_US           = 2 * 1000 * 1000, /* so long reads of a replaced file may still take */
};

static bool is_open(slot_phase phase) { return phase >= SLOT_OPENING && phase <= SLOT_CLOSING; }

static void enlist(slot *s, slot_phase phase) {
        registry *r = s->registry;
        s->phase = phase;
        r->open_count += is_open(phase);
        r->waiting_count += phase == SLOT_WAITING;
        rq_list_append(is_open(phase) ? &r->open : phase == SLOT_WAITING ? &r->waiting : &r->others, &s->node);
}

static void delist(slot *s) {
        s->registry->open_count -= is_open(s->phase);
        s->registry->waiting_count -= s->phase == SLOT_WAITING;
        rq_list_remove(&s->node);
}

static void set_phase(slot *s, slot_phase phase) {
        if (is_open(s->phase) && is_open(phase)) {
                s->phase = phase;
                return;
        }
        delist(s);
        enlist(s, phase);
        rq_task_post(&s->registry->settle);
}

static database_options options_of(slot *s) {
        const registry *r = s->registry;
        database_options o = r->options.main->options;
        o.number = o.applier.number = s->entry.number;
        o.folder_fd = -1;
        o.folder_path = s->path;
        o.applied = &s->wake;
        o.writer_pool = r->writers;
        o.files.checkpoint_pool = r->checkpoints;
        o.files.compressor_pool = r->compressor;
        o.applier.named = true;
        if (o.applier.figures != NULL) {
                s->figures = statement_figures_of(o.applier.figures, s->entry.number);
                o.applier.figures = &s->figures;
        }
        o.applier.after_crash = r->after_crash;
        return o;
}

rq_err slot_new(registry *r, const catalog_entry *entry, slot_phase phase, slot **ret_slot) {
        slot *s = calloc(1, sizeof *s);
        if (s == NULL || asprintf(&s->path, "%s/%" PRIu64, r->directory_path, entry->number) < 0) {
                free(s);
                return RQ_ENOMEM;
        }
        if (rq_table_put(&r->slots, entry->number, s) < 0) {
                free(s->path);
                free(s);
                return RQ_ENOMEM;
        }
        s->registry = r;
        s->entry = *entry;
        s->applied_index = s->durable_index = entry->durable_index;
        s->wake.fd = -1;
        s->db.options = options_of(s);
        rq_list_init(&s->touched);
        rq_list_init(&s->uses);
        enlist(s, phase);
        rq_task_post(&r->settle);
        *ret_slot = s;
        return RQ_OK;
}

void slot_free(slot *s) {
        rq_assert(s->use_count == 0);
        atomic_store(&s->stop, true);
        pool_task_stop(&s->task);
        (void) sqlite3_close(s->copy.snapshot);
        slot_close_files(s);
        rq_wake_done(&s->wake);
        delist(s);
        rq_list_remove(&s->touched);
        (void) rq_table_remove(&s->registry->slots, s->entry.number);
        rq_buf_done(&s->pending);
        rq_buf_done(&s->lost);
        free(s->path);
        free(s);
}

/* A callback may release any use, and begin others. */
void slot_tell(slot *s, use_event event) {
        rq_list untold;
        if (s->use_count == 0)
                return;
        rq_list_append(&s->uses, &untold);
        rq_list_remove(&s->uses);
        while (!rq_list_empty(&untold)) {
                database_use *use = RQ_LIST_ENTRY(untold.next, database_use, node);
                rq_list_remove(&use->node);
                rq_list_append(&s->uses, &use->node);
                if (event != USE_EVICT || use->entered)
                        use->on_event(use, event);
        }
}

static void give_up(const slot *s, rq_err r) {
        const registry_events *events = &s->registry->options.events;
        (void) rq_log_error(r, "Cannot continue with the database \"%s\": restarting", s->entry.name);
        events->on_broken(events->arg);
}

/* Its files stay as they are, and open if they are: a read may still run on them. */
void slot_fail(slot *s, const char *why) {
        const registry_events *events = &s->registry->options.events;
        set_phase(s, SLOT_FAILED);
        s->blocked_by = RQ_OK;
        rq_buf_done(&s->pending);
        slot_tell(s, USE_FAILED);
        if (!atomic_load(&s->stop)) /* else it was purged, and its task was cancelled */
                events->on_damaged(events->arg, s->entry.number, why);
}

/* --- tasks ------------------------------------------------------------------------------------ */

static void on_wake(void *arg);

static void start_task(slot *s, thread_pool *pool, uint32_t (*run)(void *arg)) {
        const rq_err r = s->wake.fd >= 0 ? RQ_OK : rq_wake_init(&s->wake, s->registry->options.loop, on_wake, s);
        if (r < 0) {
                give_up(s, r);
                return;
        }
        s->logged = RQ_OK;
        s->task = (pool_task) { .pool = pool, .run = run, .arg = s };
        pool_task_wake(&s->task);
}

void slot_open(slot *s) {
        set_phase(s, SLOT_OPENING);
        start_task(s, s->registry->openers, slot_open_task);
}

void slot_drain(slot *s) {
        set_phase(s, SLOT_DRAINING);
        apply_thread_checkpoint(s->db.writer);
        slot_advance(s);
}

static slot *slot_of_source(const slot *s) {
        return s->source->options.applier.named ? RQ_LIST_ENTRY(s->source, slot, db) : NULL;
}

void slot_copy(slot *s, database *source, apply_output *out) {
        const registry *r = s->registry;
        if (out->fork_reader == NULL) { /* the source restarts before the marker */
                give_up(s, RQ_ENOMEM);
                return;
        }
        s->source = source;
        s->copy = (fork_copy) {
                .io = r->io, .databases_fd = r->directory_fd, .databases_path = r->directory_path,
                .snapshot = RQ_TAKE(out->fork_reader, NULL), .source = out->state,
                .settings = { .foreign_keys = files_foreign_keys(source->files) }, .stop = &s->stop,
        };
        if (slot_of_source(s) != NULL)
                slot_of_source(s)->fork_count++;
        start_task(s, r->copiers, slot_copy_task);
}

/* A fork that cannot be made doesn't hold its source's checkpoints for ever. A restart then finds the fork damaged. */
static void on_copied(slot *s) {
        (void) sqlite3_close(RQ_TAKE(s->copy.snapshot, NULL));
        if (slot_of_source(s) != NULL)
                slot_of_source(s)->fork_count--;
        apply_thread_fork_ended(s->source->writer);
        rq_wake_done(&s->wake);
        if (s->result < 0)
                slot_fail(s, "its source cannot be copied");
        else
                set_phase(s, SLOT_WAITING);
}

/* --- running ---------------------------------------------------------------------------------- */

static void note_position(slot *s) {
        catalog_entry *entry = catalog_find(s->registry->catalog, s->entry.number);
        s->applied_index = s->db.state.index;
        s->durable_index = files_checkpoint_index(s->db.files);
        if (entry != NULL) {
                entry->durable_index = s->durable_index;
                entry->bytes = applier_used_bytes(s->db.applier);
        }
}

void slot_submit(slot *s) {
        registry *r = s->registry;
        if (s->phase != SLOT_RUNNING || s->pending.size == 0)
                return;
        const rq_err e = database_submit(&s->db, rq_buf_bytes(&s->pending), &r->disk_uuid, &r->skipped_index);
        if (e == RQ_EDIVERGED)
                slot_fail(s, "it has applied other entries than the log has");
        if (e < 0)
                return; /* without memory, the next tick tries again */
        rq_buf_done(&s->pending);
        s->submitted_index = s->last_index;
        s->used_us = rq_clock_mono_us();
        rq_list_remove(&s->node);
        rq_list_append(&r->open, &s->node);
}

static void on_opened(slot *s) {
        registry *r = s->registry;
        if (s->result < 0) {
                slot_fail(s, s->damage);
                return;
        }
        set_phase(s, SLOT_RUNNING);
        s->has_finished = false;
        s->used_us = rq_clock_mono_us();
        transactions_remember(s->db.transactions, rq_buf_bytes(&s->lost),
                              "it was rolled back because a load replaced the database");
        rq_buf_done(&s->lost);
        for (size_t i = 0; i < r->gateway_count; i++)
                apply_thread_gateway(s->db.writer, &r->gateways[i], true);
        const rq_err e = registry_repeat_left_out(r, s->db.writer);
        if (e < 0) {
                give_up(s, e);
                return;
        }
        note_position(s);
        s->submitted_index = s->applied_index;
        registry_check_forks(r, s);
        slot_submit(s);
        if (r->finishing)
                apply_thread_finish(s->db.writer, 0);
        slot_tell(s, USE_NEWS);
}

static void on_closed(slot *s) {
        rq_wake_done(&s->wake);
        set_phase(s, SLOT_WAITING); /* the registry frees it, unless it is needed again */
}

/* The writer's records go back in front of the pending ones. */
static void begin_leaving(slot *s) {
        RQ_CLEANUP(rq_buf_done) rq_buf records = {0};
        rq_err r = apply_thread_take_queue(s->db.writer, &records);
        if (r >= 0)
                r = rq_buf_append_bytes(&records, rq_buf_bytes(&s->pending));
        set_phase(s, SLOT_LEAVING);
        s->evict_us = r < 0 ? UINT64_MAX : rq_clock_mono_us() + EVICT_US;
        if (r < 0) {
                give_up(s, r);
                return;
        }
        rq_buf_done(&s->pending);
        s->pending = RQ_TAKE(records, (rq_buf) {0});
}

static void take_news(slot *s) {
        registry *r = s->registry;
        const registry_events *events = &r->options.events;
        bool replaced = false;
        apply_status status;
        apply_thread_status(s->db.writer, &status); /* first, so that no output follows an end that is seen here */
        for (apply_output *out = apply_thread_take(s->db.writer), *next; out != NULL; out = next) {
                next = RQ_TAKE(out->next, NULL);
                replaced |= out->replaced;
                s->db.state = out->state;
                if (out->forks)
                        registry_fork_from(r, &s->db, out);
                out->shortage.database = s->entry.number;
                events->on_output(events->arg, &s->db, out);
                apply_thread_recycle(s->db.writer, out);
        }
        for (digest_result digest; apply_thread_digest(s->db.writer, &digest);) {
                digest.database = s->entry.number;
                events->on_digest(events->arg, &digest);
        }
        s->db.forgotten_us = applier_forgotten_us(s->db.applier);
        note_position(s);
        s->has_finished = status.condition == APPLY_ENDED;
        if (replaced) /* before any use hears of it, so that no read after the load's result sees the old file */
                begin_leaving(s);
        else if (status.condition == APPLY_STOPPED && files_broken(s->db.files))
                give_up(s, status.error);
        slot_tell(s, USE_NEWS);
}

void slot_advance(slot *s) {
        if (s->phase == SLOT_DRAINING && s->durable_index >= s->submitted_index) {
                set_phase(s, SLOT_CLOSING);
                s->trims = s->registry->waiting_count == 0; /* else the next database uses the memory */
                start_task(s, s->registry->openers, slot_close_task);
        } else if (s->phase == SLOT_LEAVING && s->evict_us != UINT64_MAX && s->entered_count == 0) {
                (void) transactions_list(s->db.transactions, &s->lost); /* else clients get a general message */
                slot_open(s);
        } else if (s->phase == SLOT_LEAVING && rq_clock_mono_us() >= s->evict_us) {
                slot_tell(s, USE_EVICT);
        }
}

static void on_wake(void *arg) {
        slot *s = arg;
        registry *r = s->registry;
        if (atomic_exchange(&s->is_done, false)) {
                pool_task_stop(&s->task);
                s->awaits_restart = s->is_shed && s->result >= 0;
                if (s->awaits_restart)
                        return;
                s->blocked_by = RQ_OK;
                if (s->phase == SLOT_FORKING)
                        on_copied(s);
                else if (s->phase == SLOT_OPENING)
                        on_opened(s);
                else
                        on_closed(s);
        } else if (slot_has_writer(s)) {
                take_news(s);
        }
        slot_advance(s);
        if (r->waiting_count > 0)
                rq_task_post(&r->settle);
        r->options.events.on_progress(r->options.events.arg);
}
