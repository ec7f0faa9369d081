#include "leadership/shutdown.h"

#include <inttypes.h>

#include "base/assert.h"
#include "base/cleanup.h"
#include "base/clock.h"
#include "context/replies.h"

enum {
        STOP_WAIT_US    = 3000000,
        LEAVE_WAIT_US   = 4000000, /* longer than the gateway waits, and shorter than a container runtime does */
        FAILURE_WAIT_US = 500000,
        GOODBYE_MS      = 200,
};

struct shutdown {
        node_context *node;
        const struct priority *priority;
        struct removals *removals;
        struct storage *storage;

        uint64_t deadline_us, handover_deadline_us; /* while the node is stopping */
        bool is_handing_over;
        bool has_stopped;
        rq_timer failure;
        bool is_failing; /* the timer was set */
};

void shutdown_begin(struct shutdown *s) {
        const uint64_t now_us = rq_clock_mono_us();
        lifecycle_advance(&s->node->lifecycle, LIFECYCLE_STOP);
        s->deadline_us = s->handover_deadline_us = now_us + STOP_WAIT_US;
        driver_stop(s->node->driver);
        const membership *members = node_members(s->node);
        if (s->node->o.config.leaves && !node_is_unformed(s->node) && members != NULL && members->count > 1) {
                s->deadline_us = now_us + LEAVE_WAIT_US;
                removals_leave(s->removals, s->deadline_us);
        }
        s->is_handing_over = s->node->o.config.step_down && node_leads(s->node) &&
                             driver_transfer(s->node->driver, priority_successor(s->priority)) >= 0;
        node_wake(s->node);
}

bool shutdown_is_handing_over(const struct shutdown *s) { return s->is_handing_over; }

/* Each request that has arrived gets a refusal now, or its result from the store. Gateways also learn how many of
 * their frames have arrived, so that they can send the others again. */
static void say_goodbye(node_context *node) {
        driver_refuse_waiting(node->driver, REASON_STOPPING, "the node is stopping");
        if (driver_pending_count(node->driver) > 0)
                rq_log_notice("Stopping while %" PRIu32
                              " writes wait for the cluster: their results come with the next start",
                              driver_pending_count(node->driver));
        replies_send(node);
        size_t cursor = 0;
        for (ipc_link *link; (link = gateways_next(node->gateways, &cursor)) != NULL;) {
                ipc_link_hear_out(link); /* the driver is stopping: it refuses what comes now */
                const answer a = { .reason = REASON_STOPPING,
                                   .outcome = OUTCOME_REFUSED,
                                   .index = ipc_link_taken_count(link),
                                   .text = "the node is stopping" };
                replies_send_one(link, &a);
                ipc_link_write_out(link, GOODBYE_MS);
        }
}

/* A write that is pending here gets its result when the next leader commits it. */
static bool awaits_cluster(const struct shutdown *s, uint64_t now_us) {
        if (removals_is_leaving(s->removals) && now_us < s->deadline_us)
                return true;
        return now_us < s->handover_deadline_us &&
               ((s->is_handing_over && node_leads(s->node)) || driver_pending_count(s->node->driver) > 0);
}

static void try_to_stop(struct shutdown *s) {
        const uint64_t now_us = rq_clock_mono_us();
        rq_assert(s->deadline_us != 0);
        if (awaits_cluster(s, now_us))
                return;
        s->is_handing_over = false;
        if (storage_is_idle(s->storage))
                storage_write_hint(s->storage);
        if (!storage_is_idle(s->storage) && now_us < s->deadline_us && !node_is_restarting(s->node))
                return;
        s->has_stopped = true;
        say_goodbye(s->node);
        s->node->o.on_stopped(s->node->o.arg);
}

static void on_failure(void *arg) {
        const struct shutdown *s = arg;
        if (s->node->o.on_failed != NULL)
                s->node->o.on_failed(s->node->o.arg);
}

static void step(void *arg) {
        struct shutdown *s = arg;
        if (node_is_restarting(s->node) && !RQ_TAKE(s->is_failing, true))
                rq_timer_set(&s->failure, FAILURE_WAIT_US);
        if (node_is_stopping(s->node) && !s->has_stopped)
                try_to_stop(s);
}

static uint64_t next_deadline_us(const void *arg) {
        const struct shutdown *s = arg;
        if (!node_is_stopping(s->node))
                return UINT64_MAX;
        return rq_clock_mono_us() < s->handover_deadline_us ? s->handover_deadline_us : s->deadline_us;
}

rq_err shutdown_init(struct shutdown *s, node_context *node, const struct priority *priority, struct removals *removals,
                     struct storage *storage) {
        s->node = node;
        s->priority = priority;
        s->removals = removals;
        s->storage = storage;
        return rq_timer_init(&s->failure, node->o.loop, on_failure, s);
}

static void release(void *arg) {
        struct shutdown *s = arg;
        rq_timer_done(&s->failure);
}

const part shutdown_part = {
        .size = sizeof(struct shutdown), .step = step, .deadline_us = next_deadline_us, .done = release,
};
