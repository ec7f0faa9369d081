#include "registry/registry.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/cleanup.h"
#include "base/clock.h"
#include "branches/branches.h"
#include "core/marker.h"
#include "disk/catalog_file.h"
#include "disk/compressor.h"
#include "load/load_staging.h"
#include "registry/slot.h"
#include "storage/checkpoint.h"
#include "transfer/cuts.h"

enum {
        CHECKPOINT_THREADS = 8,
        OPEN_THREADS       = 8,
        COPY_THREADS       = 4,
        STACK_BYTES        = 64 * 1024 * 1024, /* these threads parse schemas */
        USES_MAX           = 4096,             /* of one database: a quarter of all reads */
};

typedef struct left_entry { uint64_t index; bool for_room; } left_entry;

static uint64_t lower(uint64_t a, uint64_t b) { return a < b ? a : b; }
static uint64_t higher(uint64_t a, uint64_t b) { return a > b ? a : b; }

/* --- which databases are open ----------------------------------------------------------------- */

/* After a restart, a snapshot may use a fork that the catalog hasn't reached. */
static bool is_gone(const slot *s) {
        const database_catalog *c = s->registry->catalog;
        return s->entry.number <= c->index && catalog_find(c, s->entry.number) == NULL;
}

/* Whether closing it would lose something. Nobody can reach the transactions and branches of one that is gone. */
static bool is_pinned(const slot *s) {
        transactions_stats stats;
        if (s->use_count > 0 || s->fork_count > 0 || applier_is_loading(s->db.applier) ||
            cuts_keep_open(s->db.options.applier.cuts, s->entry.number))
                return true;
        transactions_stats_get(s->db.transactions, &stats);
        return (stats.open > 0 || branches_count(s->db.branches) > 0) && !is_gone(s);
}

/* Closes databases for those that wait. False: none is closing, and none can be closed soon. */
static bool make_room(registry *r) {
        uint32_t coming = 0;
        bool may_come = false;
        EACH_SLOT(&r->open, s)
                coming += s->phase == SLOT_DRAINING || s->phase == SLOT_CLOSING;
        EACH_SLOT(&r->open, s) {
                if (r->open_count + r->waiting_count <= r->options.open_max + coming)
                        return true;
                if (s->phase != SLOT_RUNNING) {
                        may_come = true;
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

static void on_settle(void *arg) {
        registry *r = arg;
        EACH_SLOT(&r->open, s)
                slot_advance(s);
        EACH_SLOT(&r->waiting, s) {
                if (s->pending.size == 0 && s->use_count == 0)
                        slot_free(s);
                else if (r->open_count < r->options.open_max && !r->finishing)
                        slot_open(s);
        }
        if (r->waiting_count == 0 || r->finishing || make_room(r))
                return;
        /* The log cannot wait for clients to end their transactions. */
        EACH_SLOT(&r->waiting, s)
                if (s->pending.size > 0)
                        slot_open(s);
}

static rq_err slot_for(registry *r, const catalog_entry *entry, slot **ret_slot) {
        *ret_slot = rq_table_get(&r->slots, entry->number);
        return *ret_slot != NULL ? RQ_OK : slot_new(r, entry, SLOT_WAITING, ret_slot);
}

/* --- uses ------------------------------------------------------------------------------------- */

rq_err registry_use(registry *r, uint64_t number, database_use *use) {
        const catalog_entry *entry = r->directory_fd >= 0 ? catalog_find(r->catalog, number) : NULL;
        return entry != NULL ? registry_use_entry(r, entry, use) : RQ_ENOENT;
}

rq_err registry_use_entry(registry *r, const catalog_entry *entry, database_use *use) {
        slot *s;
        rq_assert(use->slot == NULL);
        const rq_err e = slot_for(r, catalog_find(r->catalog, entry->number) ?: entry, &s);
        if (e < 0)
                return e;
        if (s->phase == SLOT_FAILED)
                return RQ_EIO;
        if (s->use_count >= USES_MAX)
                return RQ_EFULL;
        use->slot = s;
        use->entered = false;
        rq_list_append(&s->uses, &use->node);
        s->use_count++;
        return RQ_OK;
}

database *registry_enter(database_use *use) {
        slot *s = use->slot;
        if (s->phase != SLOT_RUNNING)
                return NULL;
        s->entered_count += !use->entered;
        use->entered = true;
        s->used_us = rq_clock_mono_us();
        rq_list_remove(&s->node);
        rq_list_append(&s->registry->open, &s->node);
        return &s->db;
}

reader_cache *registry_readers(const database_use *use) { return use->slot->readers; }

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
bool registry_is_durable(const database_use *use, uint64_t index) { return slot_floor(use->slot) >= index; }

rq_err registry_blocked_by(const database_use *use) { return use->slot->blocked_by; }

const char *registry_waits_for(const database_use *use) {
        switch (use->slot->phase) {
        case SLOT_FORKING: return "this node has copied the fork";
        case SLOT_WAITING: return "this node can open the database: too many are in use";
        case SLOT_RUNNING: return "this node has applied the earlier writes to the database";
        default: return "this node has opened the database";
        }
}

uint64_t registry_reached_index(const registry *r, uint64_t number) {
        const slot *s = rq_table_get(&r->slots, number);
        return s != NULL ? lower(slot_reached(s), r->catalog->index) : r->catalog->index;
}

/* A writer raises hi before each COMMIT (hazard 21). A loaded file becomes visible when the loop takes its output.
 * A fork is acknowledged when it is routed, and so fixes the order of all earlier entries of its source. */
uint64_t registry_visible_index(const registry *r, uint64_t number) {
        const database *main = r->options.main;
        if (number == DEFAULT_DATABASE)
                return higher(higher(applier_hi(main->applier), main->state.index), r->main_forked_index);
        const slot *s = rq_table_get(&r->slots, number);
        if (s == NULL)
                return r->catalog->index;
        const bool task_has_it = s->phase == SLOT_OPENING || s->phase == SLOT_CLOSING;
        const uint64_t hi = task_has_it || s->db.applier == NULL ? 0 : applier_hi(s->db.applier);
        return higher(higher(hi, s->applied_index), s->forked_index);
}

void registry_visit(registry *r, void (*visit)(void *arg, database *d), void *arg) {
        EACH_SLOT(&r->open, s)
                if (slot_has_writer(s))
                        visit(arg, &s->db);
}

/* --- records ---------------------------------------------------------------------------------- */

/* Notes a record for the database. False: it needs none. */
static bool expects(slot *s, uint64_t index) {
        if (s->last_index <= s->applied_index)
                s->busy_index = index;
        if (s->last_index <= s->durable_index)
                s->dirty_index = index;
        s->last_index = index;
        if (s->phase == SLOT_FAILED || s->is_shed)
                return false;
        rq_list_remove(&s->touched);
        rq_list_append(&s->registry->touched, &s->touched);
        return true;
}

static rq_err queue_marker(slot *s, const record_header *header, bool forks) {
        return expects(s, header->index) ? marker_append(&s->pending, header, 0, forks) : RQ_OK;
}

rq_err registry_queue(registry *r, const catalog_entry *entry, record_header *header, rq_bytes body) {
        uint8_t head[RECORD_HEADER_BYTES];
        slot *s;
        if (header->index < entry->durable_index) { /* a restart needn't open the database for it */
                r->skipped_index = header->index > r->skipped_index ? header->index : r->skipped_index;
                return RQ_OK;
        }
        rq_err e = slot_for(r, entry, &s);
        if (e < 0 || !expects(s, header->index))
                return e;
        record_header_encode(head, header, body);
        e = rq_buf_reserve(&s->pending, sizeof head + body.size);
        if (e >= 0)
                e = rq_buf_append(&s->pending, head, sizeof head);
        return e < 0 ? e : rq_buf_append_bytes(&s->pending, body);
}

void registry_flush(registry *r, const rq_uuid *disk_uuid) {
        r->disk_uuid = *disk_uuid;
        while (!rq_list_empty(&r->touched)) {
                slot *s = RQ_LIST_ENTRY(r->touched.next, slot, touched);
                rq_list_remove(&s->touched);
                slot_submit(s);
        }
}

/* --- forks ------------------------------------------------------------------------------------ */

#define PASSED_FORK "its directory is missing, and its source has passed the fork"

void registry_check_forks(registry *r, const slot *source) {
        EACH_SLOT(&r->others, s)
                if (slot_awaits_source(s) && s->entry.source == source->entry.number &&
                    s->entry.number <= source->applied_index)
                        slot_fail(s, PASSED_FORK);
}

void registry_fork_from(registry *r, database *source, apply_output *out) {
        slot *s = rq_table_get(&r->slots, out->state.index);
        if (s != NULL && s->phase == SLOT_FORKING)
                slot_copy(s, source, out);
        else /* the registry was closed meanwhile; the source must still restart before the marker */
                (void) sqlite3_close(RQ_TAKE(out->fork_reader, NULL));
}

rq_err registry_create(registry *r, const catalog_entry *entry, const record_header *header, bool *ret_copies) {
        char name[DATABASE_DIRECTORY_BYTES];
        slot *s, *source = NULL;
        database_directory_name(entry->number, "", name);
        const bool exists = !entry->is_fork || faccessat(r->directory_fd, name, F_OK, 0) == 0;
        if (!exists && errno != ENOENT)
                return RQ_EIO;
        s = rq_table_get(&r->slots, entry->number); /* after a restart, a snapshot may have used its directory */
        rq_err e = s != NULL ? RQ_OK : slot_new(r, entry, exists ? SLOT_WAITING : SLOT_FORKING, &s);
        if (e >= 0)
                e = queue_marker(s, header, false);
        if (e >= 0 && entry->is_fork && entry->source != DEFAULT_DATABASE)
                e = slot_for(r, catalog_find(r->catalog, entry->source), &source);
        if (e < 0)
                return e;
        if (entry->is_fork)
                *(source != NULL ? &source->forked_index : &r->main_forked_index) = entry->number;
        const uint64_t source_index = source != NULL ? source->applied_index : r->options.main->state.index;
        if (!exists && source_index >= entry->number)
                slot_fail(s, PASSED_FORK);
        const bool copies = s->phase == SLOT_FORKING;
        *ret_copies = copies && source == NULL;
        return source != NULL ? queue_marker(source, header, copies) : RQ_OK;
}

/* --- databases that cannot continue ----------------------------------------------------------- */

static void fail_if_source_has_failed(slot *s) {
        const slot *source = slot_awaits_source(s) ? rq_table_get(&s->registry->slots, s->entry.source) : NULL;
        if (source != NULL && source->phase == SLOT_FAILED)
                slot_fail(s, "it is a fork of a database that is damaged");
}

/* Whether it exists, or an unfinished fork that descends from it does. */
static bool is_needed(const registry *r, const slot *s) {
        if (!is_gone(s))
                return true;
        EACH_SLOT(&r->others, fork)
                for (const slot *at = fork; !is_gone(fork) && at != NULL && slot_awaits_source(at);
                     at = rq_table_get(&r->slots, at->entry.source))
                        if (at->entry.source == s->entry.number)
                                return true;
        return false;
}

/* Its task then fails instead of trying again. A fork releases the checkpoints of its source. */
static void cancel_if_purged(slot *s) {
        if (atomic_load(&s->retried) != RQ_OK && !is_needed(s->registry, s))
                atomic_store(&s->stop, true);
}

/* The floor that the databases allow, apart from those that have failed and are purged. */
static uint64_t floor_of_the_rest(const registry *r) {
        const rq_list *const lists[] = { &r->others, &r->open, &r->waiting };
        uint64_t index = lower(r->options.main->state.index, files_checkpoint_index(r->options.main->files));
        for (size_t i = 0; i < sizeof lists / sizeof lists[0]; i++)
                EACH_SLOT(lists[i], s)
                        if (s->gone_index == 0)
                                index = lower(index, slot_floor(s));
        return index;
}

/* Gives up the unapplied entries of failed databases that are purged. The floor must pass the purge in one step: a
 * catalog file from before it would list a database that lacks entries below the floor. */
static void release_purged(registry *r) {
        uint64_t needed = 0;
        EACH_SLOT(&r->open, s)
                cancel_if_purged(s);
        EACH_SLOT(&r->others, s) {
                cancel_if_purged(s);
                fail_if_source_has_failed(s);
                if (s->phase == SLOT_FAILED && s->gone_index == 0 && is_gone(s))
                        s->gone_index = r->catalog->index;
                needed = s->gone_index > needed ? s->gone_index : needed;
        }
        if (needed == 0 || floor_of_the_rest(r) < needed)
                return;
        EACH_SLOT(&r->others, s) {
                if (s->gone_index == 0)
                        continue;
                if (slot_is_busy(s) && r->skipped_index < s->last_index) /* these entries get no results */
                        r->skipped_index = s->last_index;
                s->last_index = 0;
                if (s->db.files == NULL) /* else a read may still run on them */
                        slot_free(s);
        }
        r->options.events.on_progress(r->options.events.arg);
}

/* --- time ------------------------------------------------------------------------------------- */

/* A load that its client has abandoned holds the floor, and only a later entry's clock ends it. The database's own next
 * entry would end it, too, so nodes may give it this marker at different points. */
static void end_abandoned_load(slot *s, const record_header *last) {
        record_header tick = *last;
        if (slot_is_busy(s) || !applier_is_loading(s->db.applier) || last->index <= s->applied_index ||
            last->clock_us <= s->db.state.clock_us + LOAD_IDLE_US)
                return;
        tick.feature_level = record_kind_level(RECORD_NOOP);
        if (rq_buf_reserve(&s->pending, RECORD_HEADER_BYTES) < 0)
                return;
        (void) queue_marker(s, &tick, false);
        s->busy_index = last->index + 1; /* that entry may have been reported as applied, and positions never fall */
        if (s->dirty_index == last->index)
                s->dirty_index++;
}

void registry_tick(registry *r, const record_header *last) {
        const uint64_t now_us = rq_clock_mono_us();
        if (r->slots.count == 0 || r->finishing)
                return;
        EACH_SLOT(&r->open, s) {
                if (s->phase != SLOT_RUNNING)
                        continue;
                database_tend(&s->db);
                end_abandoned_load(s, last);
                if (s->pending.size > 0) {
                        rq_list_remove(&s->touched);
                        rq_list_append(&r->touched, &s->touched);
                } else if (!slot_is_busy(s) && (now_us - s->used_us >= r->options.idle_us || is_gone(s)) &&
                           !is_pinned(s)) {
                        slot_drain(s);
                }
        }
        registry_flush(r, &r->disk_uuid);
        release_purged(r);
        blocked_slots_tick(r);
        rq_task_post(&r->settle);
}

/* --- all databases together ------------------------------------------------------------------- */

/* Returns whether it is stuck. */
static bool add_writer(const slot *s, registry_summary *sum) {
        apply_status status;
        apply_thread_status(s->db.writer, &status);
        sum->queued_bytes += status.queued_bytes;
        sum->disk_full |= status.condition == APPLY_RETRYING && status.error == RQ_ENOSPC;
        sum->stopped |= status.condition == APPLY_STOPPED || status.condition == APPLY_STUCK;
        if (status.large_index != 0 && (sum->large_index == 0 || status.large_index < sum->large_index))
                sum->large_index = status.large_index;
        if (status.stuck_index != 0 && (sum->stuck_index == 0 || status.stuck_index < sum->stuck_index)) {
                sum->stuck_index = status.stuck_index;
                sum->held = status.held;
        }
        return status.stuck_index != 0;
}

static void add_slot(const slot *s, registry_summary *sum) {
        const uint64_t reached = slot_reached(s), durable = slot_floor(s);
        sum->damaged_count += s->phase == SLOT_FAILED && !is_gone(s);
        sum->forking_count += s->phase == SLOT_FORKING;
        sum->fork_lacks_space |= s->phase == SLOT_FORKING && atomic_load(&s->retried) == RQ_ENOSPC;
        sum->blocked_count += s->blocked_by != RQ_OK;
        if (durable == UINT64_MAX)
                return;
        sum->durable_index = lower(sum->durable_index, durable);
        sum->applied_index = lower(sum->applied_index, reached);
        const uint64_t queued_before = sum->queued_bytes;
        sum->queued_bytes += s->pending.size;
        sum->disk_full |= s->phase == SLOT_OPENING && atomic_load(&s->retried) == RQ_ENOSPC;
        if (!slot_has_writer(s) || !add_writer(s, sum))
                sum->unstuck_index = lower(sum->unstuck_index, reached);
        if (sum->longest_queue_bytes < sum->queued_bytes - queued_before)
                sum->longest_queue_bytes = sum->queued_bytes - queued_before;
        if (reached != UINT64_MAX && sum->range_count < REGISTRY_RANGES_MAX)
                sum->ranges[sum->range_count++] = (registry_range) { s->entry.number, reached + 1 };
        else
                sum->ranges_index = lower(sum->ranges_index, reached);
}

void registry_summarize(const registry *r, registry_summary *ret_summary) {
        const rq_list *const lists[] = { &r->others, &r->open, &r->waiting }; /* those that wait longest first */
        *ret_summary = (registry_summary) {
                .applied_index = UINT64_MAX, .durable_index = UINT64_MAX, .ranges_index = UINT64_MAX,
                .unstuck_index = UINT64_MAX, .skipped_index = r->skipped_index, .open_count = r->open_count,
        };
        for (size_t i = 0; i < sizeof lists / sizeof lists[0]; i++)
                EACH_SLOT(lists[i], s)
                        add_slot(s, ret_summary);
}

bool registry_has_orphans(const registry *r, const database_catalog *durable) {
        EACH_SLOT(&r->open, s)
                if (s->entry.number <= durable->index && catalog_find(durable, s->entry.number) == NULL)
                        return true;
        return false;
}

void registry_gateway(registry *r, const rq_uuid *incarnation, bool connected) {
        size_t i = 0;
        while (i < r->gateway_count && !rq_uuid_equal(&r->gateways[i], incarnation))
                i++;
        if (connected && i == r->gateway_count && i < REGISTRY_GATEWAYS_MAX)
                r->gateways[r->gateway_count++] = *incarnation;
        else if (!connected && i < r->gateway_count)
                r->gateways[i] = r->gateways[--r->gateway_count];
        EACH_SLOT(&r->open, s)
                if (slot_has_writer(s))
                        apply_thread_gateway(s->db.writer, incarnation, connected);
}

rq_err registry_leave_out(registry *r, uint64_t index, bool for_room) {
        const left_entry one = { .index = index, .for_room = for_room };
        const left_entry *known = (const left_entry *) (const void *) r->left_out.data;
        for (size_t i = 0; i < r->left_out.size / sizeof one; i++)
                if (known[i].index == index)
                        return RQ_OK;
        rq_err e = RQ_OK;
        EACH_SLOT(&r->open, s)
                if (slot_has_writer(s) && e >= 0)
                        e = apply_thread_leave_out(s->db.writer, index, for_room);
        return e < 0 ? e : rq_buf_append(&r->left_out, &one, sizeof one);
}

rq_err registry_repeat_left_out(const registry *r, apply_thread *writer) {
        const left_entry *left = (const left_entry *) (const void *) r->left_out.data;
        rq_err e = RQ_OK;
        for (size_t i = 0; i < r->left_out.size / sizeof *left && e >= 0; i++)
                e = apply_thread_leave_out(writer, left[i].index, left[i].for_room);
        return e;
}

void registry_hold(registry *r, uint64_t index) {
        EACH_SLOT(&r->open, s)
                if (slot_has_writer(s) && slot_is_busy(s))
                        apply_thread_hold(s->db.writer, index);
}

void registry_checkpoint(registry *r, uint64_t index) {
        EACH_SLOT(&r->open, s)
                if (slot_has_writer(s) && slot_floor(s) < index && s->applied_index > s->durable_index)
                        apply_thread_checkpoint(s->db.writer);
}

void registry_finish(registry *r, uint64_t limit_us) {
        r->finishing = true;
        EACH_SLOT(&r->open, s) {
                if (slot_has_writer(s)) {
                        apply_thread_forgive(s->db.writer);
                        apply_thread_finish(s->db.writer, limit_us);
                }
        }
}

bool registry_has_finished(const registry *r) {
        EACH_SLOT(&r->open, s)
                if (slot_has_writer(s) && !s->has_finished)
                        return false;
        return true;
}

/* --- life ------------------------------------------------------------------------------------- */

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
        return e < 0 ? e : thread_pool_new(&copiers, &r->copiers);
}

/* A process that was killed may have made or renamed a directory without a sync. */
rq_err registry_open(registry *r) {
        if (r->directory_fd >= 0)
                return RQ_OK;
        rq_err e = directory_make(r->io, r->options.main->options.folder_fd, DATABASES_DIRECTORY, &r->directory_fd);
        if (e >= 0 && r->io->sync_folder(r->io->context, r->directory_fd) < 0)
                e = RQ_EIO;
        if (e >= 0)
                e = start_threads(r);
        if (e < 0)
                registry_close(r);
        return e;
}

int registry_directory_fd(const registry *r) { return r->directory_fd; }

/* Forks go first, since each reads from its source. A source is never released: it keeps its files before the fork. */
void registry_close(registry *r) {
        rq_list *const lists[] = { &r->others, &r->waiting, &r->open };
        thread_pool **const pools[] = { &r->openers, &r->copiers, &r->writers, &r->checkpoints, &r->compressor };
        for (size_t i = 0; i < sizeof lists / sizeof lists[0]; i++)
                EACH_SLOT(lists[i], s)
                        slot_tell(s, USE_FAILED);
        EACH_SLOT(&r->others, s)
                if (s->phase == SLOT_FORKING)
                        slot_free(s);
        for (size_t i = 0; i < sizeof lists / sizeof lists[0]; i++)
                EACH_SLOT(lists[i], s)
                        slot_free(s);
        for (size_t i = 0; i < sizeof pools / sizeof pools[0]; i++)
                *pools[i] = thread_pool_free(*pools[i]);
        rq_closep(&r->directory_fd);
        r->main_forked_index = 0;
}

rq_err registry_new(const registry_options *options, database_catalog *catalog, registry **ret_registry) {
        const database_options *main = &options->main->options;
        registry *r = calloc(1, sizeof *r);
        if (r == NULL)
                return RQ_ENOMEM;
        *r = (registry) {
                .options = *options, .catalog = catalog, .directory_fd = -1,
                .io = main->files.io != NULL ? main->files.io : &files_io_kernel,
                .after_crash = applier_after_crash(options->main->applier),
        };
        r->options.open_max = options->open_max ?: REGISTRY_OPEN_MAX;
        r->options.workers_max = options->workers_max ?: REGISTRY_WORKERS_MAX;
        r->options.idle_us = options->idle_us ?: REGISTRY_IDLE_US;
        rq_list_init(&r->open);
        rq_list_init(&r->waiting);
        rq_list_init(&r->others);
        rq_list_init(&r->touched);
        if (asprintf(&r->directory_path, "%s/" DATABASES_DIRECTORY, main->folder_path) < 0)
                r->directory_path = NULL;
        if (r->directory_path == NULL || rq_task_init(&r->settle, options->loop, on_settle, r) < 0) {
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
        rq_task_done(&r->settle);
        rq_table_done(&r->slots);
        rq_buf_done(&r->left_out);
        free(r->directory_path);
        free(r);
        return NULL;
}
