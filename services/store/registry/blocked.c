/* Keeps databases that cannot be copied or opened from stopping the others (docs/decisions/0167). */
#include "registry/slot.h"

#include "base/clock.h"
#include "log/log.h"

enum { LONG_WRITE_US = 500 * 1000 };

static rq_err cause_of(const slot *s) {
        if (s->awaits_restart)
                return s->blocked_by;
        if (!slot_awaits_source(s))
                return atomic_load(&s->retried);
        const slot *source = rq_table_get(&s->registry->slots, s->entry.source);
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
        return !runs_long_write(r->options.main, now_us);
}

void blocked_slots_tick(registry *r) {
        const registry_events *events = &r->options.events;
        const rq_list *const lists[] = { &r->open, &r->others }; /* sources before their forks */
        const slot *ready = NULL;
        uint64_t bytes = 0;
        bool has_changed = false;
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
