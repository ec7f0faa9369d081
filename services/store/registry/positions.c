/* How far each database has got, and all of them together. */
#include "registry/slot.h"

static uint64_t lower(uint64_t a, uint64_t b) { return a < b ? a : b; }
static uint64_t higher(uint64_t a, uint64_t b) { return a > b ? a : b; }

uint64_t registry_reached_index(const registry *r, uint64_t number) {
        const slot *s = slot_find(r, number);
        return s != NULL && slot_reached(s) != UINT64_MAX ? slot_reached(s) : r->catalog->index;
}

/* A writer raises hi before each COMMIT (hazard 21). A loaded file becomes visible when the loop takes its output.
 * A fork is acknowledged when it is routed, and so fixes the order of all earlier entries of its source. */
uint64_t registry_visible_index(const registry *r, uint64_t number) {
        const slot *s = slot_find(r, number);
        if (s == NULL)
                return r->catalog->index;
        const bool task_has_it = s->phase == SLOT_OPENING || s->phase == SLOT_CLOSING || s->phase == SLOT_FAILING;
        const uint64_t hi = task_has_it || s->db.applier == NULL ? 0 : applier_hi(s->db.applier);
        return higher(higher(hi, s->applied_index), s->forked_index);
}

uint64_t registry_queued_bytes(const registry *r, uint64_t number) {
        const slot *s = slot_find(r, number);
        apply_status status = {0};
        if (s != NULL && slot_has_writer(s))
                apply_thread_status(s->db.writer, &status);
        return s != NULL ? status.queued_bytes + s->pending.size : 0;
}

/* An operator or another node has to help such a database, and an alarm says so. */
static bool cannot_continue(const slot *s) {
        apply_status status = {0};
        if (slot_has_writer(s))
                apply_thread_status(s->db.writer, &status);
        return slot_is_halted(s) || s->blocked_by != RQ_OK || status.condition != APPLY_WORKING;
}

registry_progress registry_progress_of(const registry *r, const catalog_entry *entry) {
        slot *s = slot_find(r, entry->number);
        if (s == NULL)
                return (registry_progress) { .last_index = entry->durable_index, .reached_index = r->catalog->index };
        return (registry_progress) {
                .last_index = s->applied_index, .reached_index = lower(slot_reached(s), r->catalog->index),
                .is_stuck = slot_is_busy(s) && cannot_continue(s), .is_stalled = slot_has_writer(s) && s->is_stalled,
                .db = slot_has_writer(s) ? &s->db : NULL,
        };
}

static bool catches_up(const slot *s, uint64_t index) {
        if (s == NULL || slot_reached(s) >= index || cannot_continue(s))
                return false;
        const slot *source = slot_awaits_source(s) ? slot_find(s->registry, s->entry.source) : NULL;
        while (source != NULL && slot_awaits_source(source))
                source = slot_find(s->registry, source->entry.source);
        const catalog_entry *entry = registry_entry(s->registry, s->entry.number);
        return entry != NULL && entry->state == DATABASE_LIVE && (source == NULL || !cannot_continue(source));
}

bool registry_catches_up(const registry *r, uint64_t number, uint64_t index) {
        return catches_up(slot_find(r, number), index);
}

uint64_t registry_next_catching_up(const registry *r, uint64_t after, uint64_t index) {
        const rq_list *const lists[] = { &r->others, &r->open, &r->waiting };
        uint64_t next = UINT64_MAX;
        for (size_t i = 0; i < sizeof lists / sizeof lists[0]; i++)
                EACH_SLOT(lists[i], s)
                        if (s->entry.number > after && s->entry.number < next && catches_up(s, index))
                                next = s->entry.number;
        return next;
}

/* --- all databases together ------------------------------------------------------------------- */

/* Returns whether it is stuck. */
static bool add_writer(const slot *s, registry_summary *sum) {
        apply_status status;
        apply_thread_status(s->db.writer, &status);
        sum->queued_bytes += status.queued_bytes;
        sum->disk_full |= status.is_disk_full;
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
        if (!slot_has_writer(s) || (s->is_working && !slot_is_busy(s)) || !add_writer(s, sum))
                sum->unstuck_index = lower(sum->unstuck_index, reached);
        if (sum->longest_queue_bytes < sum->queued_bytes - queued_before)
                sum->longest_queue_bytes = sum->queued_bytes - queued_before;
        if (reached == UINT64_MAX || (slot_is_default(s) && reached >= s->registry->catalog->index))
                return;
        if (sum->range_count < REGISTRY_RANGES_MAX)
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
        add_slot(r->main, ret_summary);
        for (size_t i = 0; i < sizeof lists / sizeof lists[0]; i++)
                EACH_SLOT(lists[i], s)
                        if (s != r->main)
                                add_slot(s, ret_summary);
}

static void report_faults(const slot *s, registry_fault_fn *on_faults, void *arg) {
        registry_summary own = {0};
        add_slot(s, &own);
        const registry_faults faults = { .fork_lacks_space = own.fork_lacks_space, .blocked = own.blocked_count > 0,
                                         .stopped = own.stopped };
        if (faults.fork_lacks_space || faults.blocked || faults.stopped)
                on_faults(arg, s->entry.number, faults);
}

void registry_list_faults(const registry *r, registry_fault_fn *on_faults, void *arg) {
        const rq_list *const lists[] = { &r->others, &r->open, &r->waiting };
        report_faults(r->main, on_faults, arg);
        for (size_t i = 0; i < sizeof lists / sizeof lists[0]; i++)
                EACH_SLOT(lists[i], s)
                        if (s != r->main)
                                report_faults(s, on_faults, arg);
}

bool registry_has_orphans(const registry *r, const database_catalog *durable) {
        EACH_SLOT(&r->open, s)
                if (!slot_is_default(s) && s->entry.number <= durable->index &&
                    catalog_find(durable, s->entry.number) == NULL)
                        return true;
        return false;
}
