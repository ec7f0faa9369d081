/* Keeps databases that cannot be copied or opened from stopping the others (docs/internals/databases.md#blocking). */
#include "registry/slot.h"

#include "base/clock.h"
#include "log/log.h"

enum { LONG_WRITE_US = 500 * 1000 };

static rq_err cause_of(const slot *s) {
        if (s->awaits_restart)
                return s->blocked_by;
        if (!slot_awaits_source(s))
                return atomic_load(&s->retried);
        const slot *source = slot_find(s->registry, s->entry.source);
        return source != NULL ? source->blocked_by : RQ_OK;
}

/* Returns whether that has changed. */
static bool note_cause(slot *s) {
        const rq_err cause = cause_of(s);
        if (cause == s->blocked_by)
                return false;
        s->blocked_by = cause;
        slot_tell(s, USE_NEWS);
        return true;
}

/* Its queue would otherwise stop the stream, which also brings the purge that releases it. */
static void shed(slot *s) {
        rq_log_warning("Writes to the blocked database \"%s\" no longer fit in memory. The log keeps them, and this "
                       "service will restart to apply them when the database is ready", s->entry.name);
        s->is_shed = true;
        rq_buf_done(&s->pending);
}

static bool runs_long_write(const database *d, uint64_t now_us) {
        return d->running.index != 0 && now_us - d->running.since_us >= LONG_WRITE_US;
}

/* The service would serve nothing while it waits for a long write to end. */
static bool may_restart(const registry *r) {
        const uint64_t now_us = rq_clock_mono_us();
        EACH_SLOT(&r->open, s)
                if (slot_has_writer(s) && runs_long_write(&s->db, now_us))
                        return false;
        return true;
}

static void fail_if_source_has_failed(slot *s) {
        const slot *source = slot_awaits_source(s) ? slot_find(s->registry, s->entry.source) : NULL;
        if (source == NULL || source->phase != SLOT_FAILED)
                return;
        if (!slot_is_needed(s) && !s->is_shed)
                slot_refuse_pending(s);
        slot_fail(s, "it is a fork of a database that is damaged");
}

/* Its task then fails instead of trying again. A fork releases the checkpoints of its source. */
static void cancel_if_purged(slot *s) {
        if (atomic_load(&s->retried) != RQ_OK && !slot_is_needed(s))
                atomic_store(&s->stop, true);
}

/* The floor that the databases allow, apart from those that have failed and are purged. */
static uint64_t floor_of_the_rest(const registry *r) {
        const rq_list *const lists[] = { &r->others, &r->open, &r->waiting };
        uint64_t index = UINT64_MAX;
        for (size_t i = 0; i < sizeof lists / sizeof lists[0]; i++)
                EACH_SLOT(lists[i], s)
                        if (s->gone_index == 0 && slot_floor(s) < index)
                                index = slot_floor(s);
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
                if (s->phase == SLOT_FAILED && s->gone_index == 0 && slot_is_gone(s))
                        s->gone_index = s->abandoned_index ?: r->catalog->index;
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
                slot_free(s);
        }
        r->options.events.on_progress(r->options.events.arg);
}

void blocked_slots_tick(registry *r) {
        const registry_events *events = &r->options.events;
        const rq_list *const lists[] = { &r->open, &r->others }; /* sources before their forks */
        const slot *ready = NULL;
        uint64_t bytes = 0;
        bool has_changed = false;
        release_purged(r);
        for (size_t i = 0; i < sizeof lists / sizeof lists[0]; i++) {
                EACH_SLOT(lists[i], s) {
                        has_changed |= note_cause(s);
                        bytes += s->blocked_by != RQ_OK ? s->pending.size : 0;
                        ready = s->awaits_restart ? s : ready;
                }
        }
        const bool sheds = bytes > REGISTRY_BLOCKED_BYTES_MAX;
        for (size_t i = 0; i < sizeof lists / sizeof lists[0] && sheds; i++)
                EACH_SLOT(lists[i], s)
                        if (s->blocked_by != RQ_OK && !s->is_shed)
                                shed(s);
        if (has_changed || sheds)
                events->on_progress(events->arg);
        if (ready != NULL && may_restart(r)) {
                rq_log_notice("The database \"%s\" is ready: restarting to read its writes from the log",
                              ready->entry.name);
                events->on_broken(events->arg);
        }
}
