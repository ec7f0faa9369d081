/* The phases of a database, on the loop. */
#include "registry/slot.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/assert.h"
#include "base/cleanup.h"
#include "base/clock.h"
#include "disk/repaired_files.h"
#include "log/log.h"
#include "log/log_fields.h"

enum {
        EVICT_US           = 2 * 1000 * 1000, /* so long reads of a replaced file may still take */
        UNSPOOLED_BYTES    = 8 * 1024 * 1024, /* the spool fills the writer's queue up to this */
};

static bool is_open(slot_phase phase) { return phase >= SLOT_OPENING && phase <= SLOT_FAILING; }
static bool counts_as_open(const slot *s) { return is_open(s->phase) && !slot_is_default(s); }

static bool counts_as_waiting(const slot *s) {
        return s->phase == SLOT_WAITING && !slot_is_default(s) && !s->is_deferred;
}

static void enlist(slot *s, slot_phase phase) {
        registry *r = s->registry;
        s->phase = phase;
        r->phase_counts[phase]++;
        r->open_count += counts_as_open(s);
        r->waiting_count += counts_as_waiting(s);
        r->deferred_count += s->is_deferred;
        rq_list_append(is_open(phase) ? &r->open : counts_as_waiting(s) ? &r->waiting : &r->others, &s->node);
}

static void delist(slot *s) {
        s->registry->phase_counts[s->phase]--;
        s->registry->open_count -= counts_as_open(s);
        s->registry->waiting_count -= counts_as_waiting(s);
        s->registry->deferred_count -= s->is_deferred;
        rq_list_remove(&s->node);
}

void slot_set_deferred(slot *s, bool is_deferred) {
        rq_assert(s->phase == SLOT_WAITING);
        delist(s);
        s->is_deferred = is_deferred;
        enlist(s, SLOT_WAITING);
        rq_task_post(&s->registry->settle);
}

static void transition(slot *s, slot_event event) {
        const slot_phase phase = slot_phase_after(s->phase, event);
        rq_assert(phase != SLOT_NO_PHASE && !s->is_deferred);
        if (is_open(s->phase) && is_open(phase)) {
                s->registry->phase_counts[s->phase]--;
                s->registry->phase_counts[phase]++;
                s->phase = phase;
                return;
        }
        delist(s);
        enlist(s, phase);
        rq_task_post(&s->registry->settle);
}

static database_options options_of(slot *s) {
        const registry *r = s->registry;
        database_options o = r->options.database;
        o.applied = &s->wake;
        if (slot_is_default(s)) /* it has the store's own directory, and threads of its own */
                return o;
        o.number = o.applier.number = s->entry.number;
        o.name = o.applier.name = s->entry.name;
        o.folder_fd = -1;
        o.folder_path = s->path;
        o.writer_pool = r->writers;
        o.files.checkpoint_pool = r->checkpoints;
        o.files.compressor_pool = r->compressor;
        o.applier.named = true;
        if (o.applier.figures != NULL)
                o.applier.figures = s->figures = statement_figures_open(o.applier.figures, o.number, s->entry.name);
        o.applier.after_crash = r->after_crash;
        return o;
}

rq_err slot_new(registry *r, const catalog_entry *entry, slot_phase phase, slot **ret_slot) {
        slot *s = calloc(1, sizeof *s);
        if (s == NULL || asprintf(&s->path, "%s/%" PRIu64, r->directory_path, entry->number) < 0) {
                free(s);
                return RQ_ENOMEM;
        }
        if (entry->number != DEFAULT_DATABASE && rq_table_put(&r->slots, entry->number, s) < 0) {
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
        statement_figures_close(s->figures);
        rq_wake_done(&s->wake);
        delist(s);
        rq_list_remove(&s->touched);
        if (!slot_is_default(s))
                (void) rq_table_remove(&s->registry->slots, s->entry.number);
        rq_buf_done(&s->pending);
        (void) spool_free(s->spool);
        free(s->path);
        free(s);
}

/* A callback may release any use, and begin others. */
void slot_tell(slot *s, use_event event) {
        const bool is_closing = s->registry->is_closing;
        rq_list untold;
        if (s->use_count == 0)
                return;
        rq_list_append(&s->uses, &untold);
        rq_list_remove(&s->uses);
        while (!rq_list_empty(&untold)) {
                database_use *use = RQ_LIST_ENTRY(untold.next, database_use, node);
                rq_list_remove(&use->node);
                rq_list_append(&s->uses, &use->node);
                /* Only the closing registry fails a use that has entered. */
                if (event == USE_EVICT ? use->entered : event != USE_FAILED || !use->entered || is_closing)
                        use->on_event(use, event);
        }
}

static void give_up(const slot *s, rq_err r) {
        const registry_events *events = &s->registry->options.events;
        (void) rq_log_error(r, "Cannot continue with the database \"%s\": restarting", s->entry.name);
        events->on_broken(events->arg);
}

static void drop_records(slot *s) {
        rq_buf_done(&s->pending);
        s->spool = spool_free(s->spool);
}

/* Its files stay as they are. Only those of the default database are still open. */
void slot_fail(slot *s, const char *why) {
        const registry_events *events = &s->registry->options.events;
        transition(s, SLOT_ON_DAMAGED);
        s->blocked_by = RQ_OK;
        s->fault = NULL;
        s->evict_us = 0;
        drop_records(s);
        slot_tell(s, USE_FAILED);
        if (why != NULL && !slot_is_gone(s))
                events->on_damaged(events->arg, s->entry.number, DAMAGE_FILES, why);
}

void slot_watch_damage(slot *s) {
        const registry_events *events = &s->registry->options.events;
        damage_record *record = files_damage(s->db.files);
        char text[DAMAGE_TEXT_BYTES];
        const damage_kind kind = damage_get(record, text);
        if (RQ_TAKE(s->told_damage, kind) < kind && kind >= DAMAGE_STRUCTURE && !slot_is_gone(s))
                events->on_damaged(events->arg, s->entry.number, kind, text);
}

/* Its caller may be the router, so it halts in a later turn. */
static void halt_soon(slot *s, const char *why) {
        s->fault = why;
        s->spool = spool_free(s->spool);
        if (s->wake.fd >= 0)
                rq_wake_signal(&s->wake);
}

/* --- tasks ------------------------------------------------------------------------------------ */

static void on_wake(void *arg);
static void on_opened(slot *s);

static rq_err make_wake(slot *s) {
        return s->wake.fd >= 0 ? RQ_OK : rq_wake_init(&s->wake, s->registry->options.loop, on_wake, s);
}

static void start_task(slot *s, thread_pool *pool, uint32_t (*run)(void *arg)) {
        const rq_err r = make_wake(s);
        if (r < 0) {
                give_up(s, r);
                return;
        }
        s->logged = RQ_OK;
        s->task = (pool_task) { .pool = pool, .run = run, .arg = s };
        pool_task_wake(&s->task);
}

static void begin_opening(slot *s) {
        if (!slot_is_default(s)) {
                start_task(s, s->registry->openers, slot_open_task);
                return;
        }
        s->result = make_wake(s) ?: slot_open_files(s);
        on_opened(s);
}

void slot_open(slot *s) {
        transition(s, SLOT_ON_ADMITTED);
        begin_opening(s);
}

void slot_drain(slot *s) {
        slot_watch_damage(s);
        transition(s, SLOT_ON_UNUSED);
        closed_pages_keep(s);
        apply_thread_checkpoint(s->db.writer);
        slot_advance(s);
}

/* Only its WAL has its latest writes, so it continues to serve reads until it is repaired. */
static void keep_open(slot *s) {
        transition(s, SLOT_ON_STALLED);
        closed_pages_forget(s->registry, s->entry.number);
        slot_submit(s);
        rq_wake_signal(&s->wake);
}

void slot_discard(slot *s) {
        transition(s, SLOT_ON_PURGED);
        atomic_store(&s->stop, true);
        start_task(s, s->registry->openers, slot_close_task);
}

static slot *slot_of_source(const slot *s) { return RQ_LIST_ENTRY(s->source, slot, db); }

/* out: the output of the fork's marker. Takes its reader. */
static void begin_fork(slot *from, apply_output *out) {
        const registry *r = from->registry;
        database *source = &from->db;
        slot *s = slot_find(r, out->state.index);
        if (s == NULL || s->phase != SLOT_FORKING) {
                (void) sqlite3_close(RQ_TAKE(out->fork_reader, NULL));
                /* The fork failed while its source was halted, and is repaired by itself. A source that awaits a
                 * snapshot must still restart before the marker. */
                if (slot_has_writer(from))
                        apply_thread_fork_ended(source->writer);
                return;
        }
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
        slot_of_source(s)->fork_count++;
        start_task(s, r->copiers, slot_copy_task);
}

/* A fork that cannot be made doesn't hold its source's checkpoints for ever. A restart then finds the fork damaged. */
static void on_copied(slot *s) {
        const registry_events *events = &s->registry->options.events;
        (void) sqlite3_close(RQ_TAKE(s->copy.snapshot, NULL));
        slot_of_source(s)->fork_count--;
        apply_thread_fork_ended(s->source->writer);
        rq_wake_done(&s->wake);
        if (s->result < 0) {
                slot_fail(s, "its source cannot be copied");
                return;
        }
        transition(s, SLOT_ON_COPIED);
        if (registry_refuses(s->registry, s->entry.source) && !slot_is_gone(s))
                events->on_damaged(events->arg, s->entry.number, DAMAGE_DIVERGED, "its source had diverged");
}

/* --- running ---------------------------------------------------------------------------------- */

static void note_position(slot *s) {
        catalog_entry *entry = catalog_find(s->registry->catalog, s->entry.number);
        s->applied_index = s->db.state.index;
        s->durable_index = files_checkpoint_index(s->db.files);
        if (entry != NULL) {
                entry->durable_index = s->durable_index;
                catalog_set_bytes(s->registry->catalog, entry, applier_used_bytes(s->db.applier));
        }
}

void slot_note_use(slot *s) {
        s->was_used = true;
        rq_list_remove(&s->node);
        rq_list_append(&s->registry->open, &s->node);
}

/* A failed slot that loses its spool only loses that attempt at a repair. */
static void tend_spool(slot *s) {
        rq_err e = spool_settle(s->spool);
        if (e >= 0 && s->phase == SLOT_RUNNING && s->pending.size == 0 &&
            registry_queued_bytes(s->registry, s->entry.number) < UNSPOOLED_BYTES)
                e = spool_take_records(s->spool, &s->pending);
        if (e < 0)
                (void) rq_log_error(e, "Cannot keep the writes that reach the database \"%s\" during its repair",
                                    s->entry.name);
        if (e < 0 && s->phase != SLOT_FAILED)
                halt_soon(s, "the writes that reached it during its repair are lost on this node");
        else if (e < 0 || (s->phase == SLOT_RUNNING && spool_is_empty(s->spool)))
                s->spool = spool_free(s->spool);
}

void slot_submit(slot *s) {
        registry *r = s->registry;
        if (s->spool != NULL)
                tend_spool(s);
        if (s->phase != SLOT_RUNNING || s->pending.size == 0 || s->fault != NULL)
                return;
        const rq_err e = database_submit(&s->db, rq_buf_bytes(&s->pending), &s->pending, &r->disk_uuid,
                                         &r->skipped_index);
        if (e == RQ_EDIVERGED)
                halt_soon(s, "it has applied other entries than the log has");
        if (e < 0)
                return; /* without memory, the next tick tries again */
        rq_buf_done(&s->pending);
        s->submitted_index = s->last_index;
        slot_note_use(s);
        if (s->spool != NULL && registry_queued_bytes(r, s->entry.number) < UNSPOOLED_BYTES)
                rq_wake_signal(&s->wake); /* the writer has no news if the database had all of these */
}

static void log_replaced(const slot *s) {
        char index[48], id[48];
        const char *fields[] = {
                RQ_MSG_DATABASE_REPLACED, rq_log_field_u64(index, sizeof index, RQ_FIELD_INDEX, s->db.state.index),
                rq_log_field_u64(id, sizeof id, RQ_FIELD_DATABASE_ID, s->entry.number), NULL,
        };
        rq_log_write(LOG_NOTICE, fields, "The database was replaced, at index %" PRIu64 "; %" PRIu64 " us without "
                                         "reads of \"%s\"", s->db.state.index,
                     rq_clock_mono_us() - (s->evict_us - EVICT_US), s->entry.name);
}

/* Its uses hear of it in a later turn: after a snapshot, the catalog is read first. */
static void on_opened(slot *s) {
        registry *r = s->registry;
        if (s->result < 0) {
                slot_fail(s, s->damage);
                return;
        }
        transition(s, SLOT_ON_OPENED);
        closed_pages_resume(s);
        if (s->evict_us != 0)
                log_replaced(s);
        s->evict_us = 0;
        s->has_finished = s->is_working = s->is_stalled = false;
        s->was_used = true;
        s->told_damage = DAMAGE_NONE;
        if (slot_is_default(s) && repaired_files_are_placeholder(s->db.options.folder_fd))
                s->fault = "its files cannot be opened, and are quarantined in aside/";
        const rq_err e = slot_brief_writer(s);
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
        rq_wake_signal(&s->wake);
}

static void on_closed(slot *s) {
        s->registry->has_closed = true;
        rq_wake_done(&s->wake);
        if (s->phase == SLOT_FAILING)
                slot_fail(s, s->fault);
        else
                transition(s, SLOT_ON_CLOSED); /* the registry frees it, unless it is needed again */
}

/* --- replacement ------------------------------------------------------------------------------ */

static void evict_soon(slot *s, slot_event event) {
        transition(s, event);
        s->evict_us = rq_clock_mono_us() + EVICT_US;
        rq_task_post(&s->registry->settle);
}

static void forget_replaced(slot *s) {
        transactions_note_loss(s->db.transactions, "it was rolled back because a load, or a snapshot from another "
                                                   "node, replaced the database");
}

void slot_retire(slot *s) {
        evict_soon(s, SLOT_ON_SNAPSHOT);
        slot_tell(s, USE_NEWS);
}

void slot_close_retired(slot *s) {
        rq_assert(s->entered_count == 0);
        forget_replaced(s);
        slot_close_files(s);
        drop_records(s);
        s->fault = NULL;
        s->last_index = s->applied_index = s->durable_index = s->forked_index = 0;
        s->fork_count = 0;
        transition(s, SLOT_ON_CLOSED);
}

/* The writer's records go back in front of the pending ones. */
static void begin_leaving(slot *s) {
        RQ_CLEANUP(rq_buf_done) rq_buf records = {0};
        rq_err r = apply_thread_take_queue(s->db.writer, &records);
        if (r >= 0)
                r = rq_buf_append_bytes(&records, rq_buf_bytes(&s->pending));
        evict_soon(s, SLOT_ON_LOADED);
        if (r < 0) {
                s->evict_us = UINT64_MAX;
                give_up(s, r);
                return;
        }
        rq_buf_done(&s->pending);
        s->pending = RQ_TAKE(records, (rq_buf) {0});
}

/* --- news ------------------------------------------------------------------------------------- */

static void on_files_broken(slot *s, rq_err r) {
        if (slot_is_default(s) || files_check_presence(s->db.files))
                give_up(s, r);
        else
                s->fault = "its directory was deleted";
}

static void withhold_results(registry *r, apply_output *out) {
        for (; out->count > 0; out->count--)
                rq_closep(&out->results[out->count - 1].spill_fd);
        if (r->skipped_index < out->state.index)
                r->skipped_index = out->state.index;
}

/* Results leave before uses hear of them: a read's answer follows those of the writes that it saw
 * (docs/internals/log.md#lost-links). */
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
                if (registry_refuses(r, s->entry.number))
                        withhold_results(r, out);
                if (out->forks)
                        begin_fork(s, out);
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
        slot_watch_damage(s);
        s->is_working = status.condition == APPLY_WORKING && status.stuck_index == 0 && status.large_index == 0;
        s->is_stalled = status.condition == APPLY_DAMAGED;
        s->has_finished = status.condition == APPLY_ENDED || status.condition == APPLY_SWAPPED;
        /* Before any use hears of it, so that no read after the load's result sees the old file. */
        if (replaced && s->phase != SLOT_RETIRING)
                begin_leaving(s);
        else if (status.condition == APPLY_STOPPED && files_broken(s->db.files))
                on_files_broken(s, status.error);
        slot_tell(s, USE_NEWS);
}

/* --- halting ---------------------------------------------------------------------------------- */

/* Forks that are being copied from it fail, and are repaired by themselves. */
void slot_halt(slot *s) {
        RQ_CLEANUP(rq_buf_done) rq_buf unapplied = {0};
        if (s->phase == SLOT_WAITING)
                slot_fail(s, s->fault);
        if (slot_phase_after(s->phase, SLOT_ON_HALTED) == SLOT_NO_PHASE)
                return;
        if (slot_has_writer(s)) {
                (void) apply_thread_take_queue(s->db.writer, &unapplied);
                take_news(s);
        }
        transition(s, SLOT_ON_HALTED);
        drop_records(s);
        s->evict_us = rq_clock_mono_us();
        EACH_SLOT(&s->registry->others, fork)
                if (fork->phase == SLOT_FORKING && fork->source == &s->db)
                        atomic_store(&fork->stop, true);
        rq_task_post(&s->registry->settle);
}

static void finish_halting(slot *s) {
        transactions_note_loss(s->db.transactions, "it was rolled back because this node's copy of the database is "
                                                   "damaged");
        if (slot_is_default(s)) {
                slot_fail(s, s->fault);
                return;
        }
        transition(s, SLOT_ON_VACATED);
        atomic_store(&s->stop, true);
        start_task(s, s->registry->openers, slot_close_task);
}

void slot_resume(slot *s) {
        s->is_shed = s->awaits_restart = false;
        atomic_store(&s->stop, false);
        transition(s, SLOT_ON_REPAIRED);
        if (slot_is_default(s))
                slot_open(s);
}

void slot_advance(slot *s) {
        if (s->fault != NULL)
                slot_halt(s);
        if (s->phase == SLOT_DRAINING && s->durable_index >= s->submitted_index) {
                transition(s, SLOT_ON_DURABLE);
                start_task(s, s->registry->openers, slot_close_task);
        } else if (s->phase == SLOT_DRAINING && s->is_stalled) {
                keep_open(s);
        } else if (s->phase == SLOT_LEAVING && s->evict_us != UINT64_MAX && s->entered_count == 0) {
                forget_replaced(s);
                transition(s, SLOT_ON_VACATED);
                begin_opening(s);
        } else if (s->phase == SLOT_HALTING && s->entered_count == 0 && s->fork_count == 0) {
                finish_halting(s);
        } else if (s->phase >= SLOT_LEAVING && s->phase <= SLOT_HALTING && rq_clock_mono_us() >= s->evict_us) {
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
        } else if (slot_has_writer(s) || s->phase == SLOT_RETIRING) {
                take_news(s);
                if (s->spool != NULL)
                        slot_submit(s);
        }
        slot_advance(s);
        if (r->waiting_count > 0)
                rq_task_post(&r->settle);
        r->options.events.on_progress(r->options.events.arg);
}
