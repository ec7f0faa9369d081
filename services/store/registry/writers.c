/* Orders for the writers of all databases, including those that are opened later. */
#include "registry/slot.h"

#include "base/clock.h"

typedef struct left_entry { uint64_t index; bool for_room; } left_entry;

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
        bool is_known = false;
        for (size_t i = 0; i < r->left_out.size / sizeof one; i++)
                is_known |= known[i].index == index;
        rq_err e = RQ_OK;
        EACH_SLOT(&r->open, s)
                if (slot_has_writer(s) && e >= 0)
                        e = apply_thread_leave_out(s->db.writer, index, for_room);
        return e < 0 || is_known ? e : rq_buf_append(&r->left_out, &one, sizeof one);
}

rq_err slot_brief_writer(const slot *s) {
        const registry *r = s->registry;
        const left_entry *left = (const left_entry *) (const void *) r->left_out.data;
        rq_err e = RQ_OK;
        for (size_t i = 0; i < r->gateway_count; i++)
                apply_thread_gateway(s->db.writer, &r->gateways[i], true);
        for (size_t i = 0; i < r->left_out.size / sizeof *left && e >= 0; i++)
                e = apply_thread_leave_out(s->db.writer, left[i].index, left[i].for_room);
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

silent_load registry_silent_load(const registry *r, bool snapshot_waits) {
        const uint64_t now_us = rq_clock_mono_us();
        silent_load found = {0};
        EACH_SLOT(&r->open, s)
                if (found.group == 0 && slot_has_writer(s)) {
                        found.database = s->entry.number;
                        found.group = load_watch_find(applier_load_watch(s->db.applier), snapshot_waits, now_us,
                                                      &found.cause);
                }
        return found;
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
