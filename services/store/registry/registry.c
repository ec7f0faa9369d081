#include "registry/registry.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/assert.h"
#include "base/cleanup.h"
#include "base/clock.h"
#include "branches/branches.h"
#include "disk/catalog_file.h"
#include "disk/compressor.h"
#include "registry/slot.h"
#include "sqlite/sqlite_memory.h"
#include "storage/checkpoint.h"
#include "transfer/cuts.h"

enum {
        CHECKPOINT_THREADS = 8,
        OPEN_THREADS       = 8,
        DEFERRED_AT_ONCE   = 16,
        COPY_THREADS       = 4,
        EVICT_POLL_US      = 20 * 1000,
        STACK_BYTES        = 64 * 1024 * 1024, /* these threads parse schemas */
};

/* --- which databases are open ----------------------------------------------------------------- */

/* Whether it must stay open between requests. Nobody can reach the transactions and branches of one that is gone. */
static bool is_held(const slot *s) {
        transactions_stats stats;
        if (slot_is_default(s) || s->fork_count > 0 || s->is_stalled || applier_is_loading(s->db.applier) ||
            cuts_keep_open(s->db.options.applier.cuts, s->entry.number))
                return true;
        transactions_stats_get(s->db.transactions, &stats);
        return (stats.open > 0 || branches_count(s->db.branches) > 0) && !slot_is_gone(s);
}

static bool is_pinned(const slot *s) { return s->use_count > 0 || is_held(s); }

static bool are_all_held(const registry *r) {
        EACH_SLOT(&r->open, s)
                if (s->phase == SLOT_RUNNING && !is_held(s))
                        return false;
        return true;
}

/* Closes databases for those that wait, and a few more, so that the next ones need not wait for a checkpoint.
 * False: none is closing, and none can be closed soon. */
static bool make_room(registry *r) {
        const uint32_t wanted = r->open_count + r->waiting_count + r->options.open_max / 32;
        uint32_t coming = r->phase_counts[SLOT_DRAINING] + r->phase_counts[SLOT_CLOSING];
        bool may_come = false;
        EACH_SLOT(&r->open, s) {
                if (wanted <= r->options.open_max + coming)
                        return true;
                if (s->phase != SLOT_RUNNING) {
                        may_come |= s->blocked_by == RQ_OK;
                } else if (!is_pinned(s)) {
                        may_come = true;
                        if (!slot_is_busy(s)) {
                                slot_drain(s);
                                coming++;
                        }
                }
        }
        return may_come;
}

static void admit_deferred(registry *r, uint32_t count) {
        EACH_SLOT(&r->others, s) {
                if (count == 0 || r->deferred_count == 0)
                        return;
                if (s->is_deferred) {
                        slot_set_deferred(s, false);
                        count--;
                }
        }
}

bool registry_has_deferred(const registry *r) { return r->deferred_count > 0; }

static void on_settle(void *arg) {
        registry *r = arg;
        if (r->phase_counts[SLOT_LEAVING] + r->phase_counts[SLOT_RETIRING] + r->phase_counts[SLOT_HALTING] > 0) {
                rq_timer_set(&r->evict, EVICT_POLL_US);
                EACH_SLOT(&r->open, s)
                        slot_advance(s);
        }
        EACH_SLOT(&r->waiting, s) {
                if (!slot_has_records(s) && s->fault == NULL && s->use_count == 0)
                        slot_free(s);
                else if (r->open_count < r->options.open_max && !r->finishing)
                        slot_open(s);
        }
        if (r->waiting_count < DEFERRED_AT_ONCE)
                admit_deferred(r, DEFERRED_AT_ONCE - r->waiting_count);
        if (r->finishing || make_room(r))
                return;
        /* The log waits for no client, and a read only for other reads. Databases take turns in the extra place. */
        const bool admits_uses = are_all_held(r);
        EACH_SLOT(&r->waiting, s) {
                if (slot_has_records(s) || s->fault != NULL || admits_uses) {
                        slot_open(s);
                        return;
                }
        }
}

rq_err slot_for(registry *r, const catalog_entry *entry, slot **ret_slot) {
        *ret_slot = slot_find(r, entry->number);
        if (*ret_slot != NULL && (*ret_slot)->is_deferred)
                slot_set_deferred(*ret_slot, false);
        return *ret_slot != NULL ? RQ_OK : slot_new(r, entry, SLOT_WAITING, ret_slot);
}

/* --- uses ------------------------------------------------------------------------------------- */

database *registry_default(const registry *r) { return &r->main->db; }

database *registry_running(const registry *r, uint64_t number) {
        slot *s = slot_find(r, number);
        return s != NULL && slot_serves(s) ? &s->db : NULL;
}

const catalog_entry *registry_entry(const registry *r, uint64_t number) {
        return number == DEFAULT_DATABASE ? &r->main->entry : catalog_find(r->catalog, number);
}

void registry_note_size(registry *r, const database *d) {
        catalog_entry *entry = catalog_find(r->catalog, d->options.number);
        if (entry != NULL)
                catalog_set_bytes(r->catalog, entry, applier_used_bytes(d->applier));
}

rq_err registry_use(registry *r, uint64_t number, database_use *use) {
        const catalog_entry *entry = registry_entry(r, number);
        return entry != NULL ? registry_use_entry(r, entry, use) : RQ_ENOENT;
}

rq_err registry_use_entry(registry *r, const catalog_entry *entry, database_use *use) {
        slot *s;
        rq_assert(use->slot == NULL);
        const rq_err e = slot_for(r, registry_entry(r, entry->number) ?: entry, &s);
        if (e < 0)
                return e;
        if (slot_is_halted(s) || registry_refuses(r, entry->number))
                return RQ_EIO;
        use->slot = s;
        use->entered = false;
        rq_list_append(&s->uses, &use->node);
        s->use_count++;
        return RQ_OK;
}

database *registry_enter(database_use *use) {
        slot *s = use->slot;
        if (!slot_serves(s))
                return NULL;
        s->entered_count += !use->entered;
        use->entered = true;
        slot_note_use(s);
        return &s->db;
}

reader_cache *registry_readers(const database_use *use) { return use->slot->readers; }

bool registry_must_leave(const database_use *use) { return use->entered && !slot_serves(use->slot); }

void registry_leave(database_use *use) {
        slot *s = use->slot;
        s->entered_count -= use->entered;
        use->entered = false;
        if (s->phase != SLOT_RUNNING || s->registry->waiting_count > 0)
                rq_task_post(&s->registry->settle);
}

void registry_release(database_use *use) {
        if (use->slot == NULL)
                return;
        registry_leave(use);
        rq_list_remove(&use->node);
        use->slot->use_count--;
        use->slot = NULL;
}

bool registry_is_applied(const database_use *use, uint64_t index) { return slot_reached(use->slot) >= index; }

rq_err registry_blocked_by(const database_use *use) { return use->slot->blocked_by; }

const char *registry_waits_for(const database_use *use) {
        switch (use->slot->phase) {
        case SLOT_FORKING: return "this node has copied the fork";
        case SLOT_WAITING: return "this node can open the database: too many are in use";
        case SLOT_RUNNING: return "this node has applied what the read asks for";
        case SLOT_LEAVING:
        case SLOT_RETIRING: return "this node's database is replaced";
        default: return "this node has opened the database";
        }
}

bool registry_is_crowded(const registry *r) { return 2 * (r->open_count + r->waiting_count) > r->options.open_max; }

void registry_visit(registry *r, void (*visit)(void *arg, database *d), void *arg) {
        EACH_SLOT(&r->open, s)
                if (slot_has_writer(s))
                        visit(arg, &s->db);
}

/* --- time ------------------------------------------------------------------------------------- */

void registry_tick(registry *r, const record_header *last) {
        const uint64_t now_us = rq_clock_mono_us();
        if (r->finishing)
                return;
        EACH_SLOT(&r->open, s) {
                if (s->phase != SLOT_RUNNING)
                        continue;
                (void) files_check_presence(s->db.files);
                slot_watch_damage(s);
                if (!slot_serves(s)) {
                        slot_tell(s, USE_EVICT);
                        slot_tell(s, USE_FAILED);
                }
                database_tend(&s->db, r->catalog);
                reader_cache_tick(s->readers);
                if (RQ_TAKE(s->was_used, false))
                        s->used_us = now_us;
                slot_end_abandoned_load(s, last);
                if (slot_has_records(s)) {
                        rq_list_remove(&s->touched);
                        rq_list_append(&r->touched, &s->touched);
                } else if (!slot_is_busy(s) && (now_us - s->used_us >= r->options.idle_us || slot_is_gone(s)) &&
                           !is_pinned(s)) {
                        slot_drain(s);
                }
        }
        registry_flush(r, &r->disk_uuid);
        admit_deferred(r, DEFERRED_AT_ONCE); /* also while clients keep the queue long */
        blocked_slots_tick(r);
        closed_pages_expire(r, now_us);
        if (!registry_is_crowded(r) && RQ_TAKE(r->has_closed, false)) /* else the next databases use the memory */
                pool_task_wake(&r->trim);
        rq_task_post(&r->settle);
}

/* --- life ------------------------------------------------------------------------------------- */

static uint32_t trim_task(void *arg) {
        (void) arg;
        sqlite_memory_trim();
        return POOL_TASK_SLEEP;
}

static rq_err start_threads(registry *r) {
        const thread_pool_options openers = { "rq-open", OPEN_THREADS, STACK_BYTES, NULL };
        const thread_pool_options copiers = { "rq-fork", COPY_THREADS, STACK_BYTES, NULL };
        rq_err e = apply_pool_new(r->options.workers_max, &r->writers);
        if (e >= 0)
                e = checkpoint_pool_new(CHECKPOINT_THREADS, &r->checkpoints);
        if (e >= 0)
                e = compressor_pool_new(&r->compressor);
        if (e >= 0)
                e = thread_pool_new(&openers, &r->openers);
        r->trim = (pool_task) { .pool = r->openers, .run = trim_task };
        return e < 0 ? e : thread_pool_new(&copiers, &r->copiers);
}

/* A process that was killed may have made or renamed a directory without a sync. */
rq_err registry_open(registry *r) {
        if (r->directory_fd >= 0)
                return RQ_OK;
        rq_err e = directory_make(r->io, r->options.database.folder_fd, DATABASES_DIRECTORY, &r->directory_fd);
        if (e >= 0 && r->io->sync_folder(r->io->context, r->directory_fd) < 0)
                e = RQ_EIO;
        if (e >= 0)
                e = start_threads(r);
        if (e >= 0)
                e = registry_read_tombstones(r);
        if (e < 0)
                registry_close(r);
        return e;
}

int registry_directory_fd(const registry *r) { return r->directory_fd; }

/* Forks go first, since each reads from its source. A source is never released: it keeps its files before the fork. */
void registry_close(registry *r) {
        rq_list *const lists[] = { &r->others, &r->waiting, &r->open };
        thread_pool **const pools[] = { &r->openers, &r->copiers, &r->writers, &r->checkpoints, &r->compressor };
        r->is_closing = true;
        for (size_t i = 0; i < sizeof lists / sizeof lists[0]; i++)
                EACH_SLOT(lists[i], s)
                        if (!slot_is_default(s))
                                slot_tell(s, USE_FAILED);
        r->is_closing = false;
        EACH_SLOT(&r->others, s)
                if (s->phase == SLOT_FORKING)
                        slot_free(s);
        for (size_t i = 0; i < sizeof lists / sizeof lists[0]; i++)
                EACH_SLOT(lists[i], s)
                        if (!slot_is_default(s))
                                slot_free(s);
        pool_task_stop(&r->trim);
        r->trim = (pool_task) {0};
        r->has_closed = false;
        for (size_t i = 0; i < sizeof pools / sizeof pools[0]; i++)
                *pools[i] = thread_pool_free(*pools[i]);
        rq_closep(&r->directory_fd);
        closed_pages_expire(r, UINT64_MAX);
        if (r->main != NULL && r->main->phase == SLOT_RETIRING) {
                slot_close_retired(r->main);
                rq_buf_done(&r->left_out); /* consensus repeats it after FETCH */
        }
}

rq_err registry_open_default(registry *r) {
        slot_open(r->main);
        if (r->main->result >= 0)
                r->after_crash |= applier_after_crash(r->main->db.applier);
        return r->main->result;
}

bool registry_default_is_reopening(const registry *r) {
        return r->main->phase != SLOT_RUNNING && r->main->phase != SLOT_FAILED;
}

void registry_retire_default(registry *r) { slot_retire(r->main); }
bool registry_default_is_entered(const registry *r) { return r->main->entered_count > 0; }

rq_err registry_new(const registry_options *options, database_catalog *catalog, registry **ret_registry) {
        static const catalog_entry default_entry = { .name = DEFAULT_DATABASE_NAME, .state = DATABASE_LIVE };
        const database_options *main = &options->database;
        registry *r = calloc(1, sizeof *r);
        if (r == NULL)
                return RQ_ENOMEM;
        *r = (registry) {
                .options = *options, .catalog = catalog, .directory_fd = -1,
                .io = main->files.io != NULL ? main->files.io : &files_io_kernel,
        };
        r->options.open_max = options->open_max ?: OPEN_DATABASES_MAX;
        r->options.workers_max = options->workers_max ?: REGISTRY_WORKERS_MAX;
        r->options.idle_us = options->idle_us ?: REGISTRY_IDLE_US;
        rq_list_init(&r->open);
        rq_list_init(&r->waiting);
        rq_list_init(&r->others);
        rq_list_init(&r->touched);
        rq_list_init(&r->closed);
        if (asprintf(&r->directory_path, "%s/" DATABASES_DIRECTORY, main->folder_path) < 0)
                r->directory_path = NULL;
        if (r->directory_path == NULL || rq_task_init(&r->settle, options->loop, on_settle, r) < 0 ||
            rq_timer_init(&r->evict, options->loop, on_settle, r) < 0 ||
            slot_new(r, &default_entry, SLOT_WAITING, &r->main) < 0) {
                (void) registry_free(r);
                return RQ_ENOMEM;
        }
        *ret_registry = r;
        return RQ_OK;
}

registry *registry_free(registry *r) {
        if (r == NULL)
                return NULL;
        registry_close(r);
        r->is_closing = true;
        if (r->main != NULL) {
                slot_tell(r->main, USE_FAILED);
                slot_free(r->main);
        }
        rq_timer_done(&r->evict);
        rq_task_done(&r->settle);
        rq_table_done(&r->slots);
        rq_table_done(&r->refused);
        rq_table_done(&r->closed_by_number);
        rq_buf_done(&r->left_out);
        free(r->directory_path);
        free(r);
        return NULL;
}
