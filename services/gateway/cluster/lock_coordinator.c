#include "cluster/lock_coordinator.h"

#include "feature_levels.h"
#include "state/gateway.h"

/* The request id of probes. No request has this number, so consensus' reply is ignored. */
#define PROBE_NUMBER UINT64_MAX

static ipc_link *link_of(const lock_coordinator *c) { return ipc_connector_link(c->gw->consensus); }

static void tell_all(const lock_coordinator *c, uint64_t number, lock_message_type type) {
        const lock_message message = { type, c->requests[0].transaction, c->database };
        (void) lock_tell_all(link_of(c), number, message);
}

static void tell(const lock_coordinator *c, lock_request to, lock_message_type type) {
        (void) lock_tell_member(link_of(c), to.member, (lock_message) { type, to.transaction, c->database });
}

static void recall(const lock_coordinator *c) {
        if (c->count > 0 && c->gw->node.feature_level >= KEPT_LOCK_LEVEL)
                tell(c, c->requests[0], LOCK_RECALL);
}

static void begin_next(lock_coordinator *c) {
        rq_timer_cancel(&c->timer);
        if (c->count == 0)
                return;
        c->number = ++*c->last_number;
        c->granted = c->told = false;
        c->told_count = c->ready_count = 0;
        tell_all(c, c->number, LOCK_YIELD);
        rq_timer_set(&c->timer, c->gw->config->turn_us / LOCK_READY_PART);
}

static void take_out(lock_coordinator *c, uint32_t index) {
        c->count--;
        memmove(&c->requests[index], &c->requests[index + 1], (c->count - index) * sizeof c->requests[0]);
}

static void end(lock_coordinator *c) {
        tell_all(c, c->number, LOCK_RELEASE);
        take_out(c, 0);
        begin_next(c);
}

static void grant(lock_coordinator *c) {
        c->granted = true;
        if (c->count > 1)
                recall(c);
        tell(c, c->requests[0], LOCK_GRANT);
        rq_timer_set(&c->timer, c->gw->config->turn_us);
}

static void prolong(lock_coordinator *c) {
        tell_all(c, PROBE_NUMBER, LOCK_PROLONGED);
        rq_timer_set(&c->timer, c->gw->config->turn_us);
}

static bool is_ready(const lock_coordinator *c, uint64_t member) {
        for (uint32_t i = 0; i < c->ready_count; i++)
                if (c->ready[i] == member)
                        return true;
        return false;
}

static bool only_silent_are_missing(const lock_coordinator *c) {
        for (uint32_t i = 0; i < c->heard_count; i++)
                if (!is_ready(c, c->heard[i].member))
                        return false;
        return c->knows_silent;
}

static void grant_if_ready(lock_coordinator *c) {
        if (c->count > 0 && !c->granted && c->told &&
            (c->ready_count >= c->told_count || only_silent_are_missing(c)))
                grant(c);
}

static void on_late(void *arg) {
        lock_coordinator *c = arg;
        if (c->count > 0 && c->granted)
                end(c); /* each node has its own timer, too */
        else if (c->count > 0)
                grant(c); /* writes that are still in progress may cause a conflict */
}

rq_err lock_coordinator_init(lock_coordinator *c, gateway *gw, uint64_t database, uint64_t *last_number) {
        c->gw = gw;
        c->database = database;
        c->last_number = last_number;
        return rq_timer_init(&c->timer, gw->loop, on_late, c);
}

void lock_coordinator_done(lock_coordinator *c) { rq_timer_done(&c->timer); }

void lock_coordinator_clear(lock_coordinator *c) {
        c->count = c->heard_count = 0;
        c->probe_count = 0;
        c->knows_silent = false;
        rq_timer_cancel(&c->timer);
}

static void take_request(lock_coordinator *c, uint64_t member, const rq_uuid *transaction) {
        for (uint32_t i = 0; i < c->count; i++)
                if (c->requests[i].member == member && rq_uuid_equal(&c->requests[i].transaction, transaction))
                        return;
        if (c->count == LOCK_MEMBERS_MAX) {
                tell(c, (lock_request) { member, *transaction }, LOCK_LOCAL_ONLY);
                return;
        }
        c->requests[c->count++] = (lock_request) { member, *transaction };
        if (c->count == 1)
                begin_next(c);
        else if (c->count == 2 && c->granted)
                recall(c);
}

static void take_return(lock_coordinator *c, uint64_t member, const rq_uuid *transaction) {
        for (uint32_t i = 0; i < c->count; i++) {
                if (c->requests[i].member != member || !rq_uuid_equal(&c->requests[i].transaction, transaction))
                        continue;
                if (i == 0)
                        end(c);
                else
                        take_out(c, i);
                return;
        }
}

static void count_ready(lock_coordinator *c, uint64_t member) {
        if (!is_ready(c, member) && c->ready_count < LOCK_MEMBERS_MAX)
                c->ready[c->ready_count++] = member;
        grant_if_ready(c);
}

static void note_heard(lock_coordinator *c, uint64_t member) {
        uint32_t i = 0;
        while (i < c->heard_count && c->heard[i].member != member)
                i++;
        if (i == LOCK_MEMBERS_MAX)
                return;
        c->heard_count += i == c->heard_count;
        c->heard[i] = (lock_heard) { member, c->probe_count };
}

void lock_coordinator_take(lock_coordinator *c, uint64_t member, const lock_message *message) {
        const bool is_first = c->count > 0 && rq_uuid_equal(&message->transaction, &c->requests[0].transaction);
        note_heard(c, member);
        if (message->type == LOCK_REQUEST)
                take_request(c, member, &message->transaction);
        else if (message->type == LOCK_RETURN)
                take_return(c, member, &message->transaction);
        else if (message->type == LOCK_WANTED)
                recall(c);
        else if (message->type == LOCK_READY && is_first)
                count_ready(c, member);
        else if (message->type == LOCK_PROLONG && is_first && c->granted)
                prolong(c);
}

void lock_coordinator_told(lock_coordinator *c, uint64_t number, uint32_t count, uint32_t older) {
        if (c->count == 0 || number != c->number || c->told)
                return;
        c->told = true;
        c->told_count = count;
        if (older == 0) {
                grant_if_ready(c);
                return;
        }
        tell(c, c->requests[0], LOCK_LOCAL_ONLY);
        end(c);
}

void lock_coordinator_gone(lock_coordinator *c, uint64_t member) {
        for (uint32_t i = c->heard_count; i-- > 0;)
                if (c->heard[i].member == member)
                        c->heard[i] = c->heard[--c->heard_count];
        for (uint32_t i = c->count; i-- > 1;)
                if (c->requests[i].member == member)
                        take_out(c, i);
        if (c->count > 0 && c->requests[0].member == member)
                end(c);
        else
                count_ready(c, member); /* it isn't waited for */
}

void lock_coordinator_tick(lock_coordinator *c, uint32_t limit) {
        if (c->count == 0)
                return;
        tell_all(c, PROBE_NUMBER, LOCK_PROBE);
        c->probe_count++;
        c->knows_silent = c->probe_count > limit;
        for (uint32_t i = c->heard_count; i-- > 0;)
                if (c->probe_count - c->heard[i].probe_count > limit)
                        lock_coordinator_gone(c, c->heard[i].member);
        grant_if_ready(c);
}
