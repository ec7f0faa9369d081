#include "cluster/lock_coordinator.h"

#include "base/assert.h"
#include "base/clock.h"
#include "cluster/write_locks.h"
#include "feature_levels.h"

/* The request id of probes. No request has this number, so consensus' reply is ignored. */
#define PROBE_NUMBER UINT64_MAX

enum { REST_US_MAX = 1000 * 1000 };

static ipc_link *link_of(const lock_coordinator *c) { return ipc_connector_link(c->gw->consensus); }

static lock_message about_first(const lock_coordinator *c, lock_message_type type) {
        return (lock_message) { type, c->requests[0].transaction, c->database };
}

static void tell_all(const lock_coordinator *c, uint64_t number, lock_message_type type) {
        (void) lock_tell_voters(link_of(c), number, c->is_reserved ? c->requests[0].member.id : 0,
                                about_first(c, type));
        for (uint32_t i = 0; i < c->count; i++)
                if (c->requests[i].member.is_replica)
                        (void) lock_tell_member(link_of(c), c->requests[i].member.id, about_first(c, type));
}

static void tell(const lock_coordinator *c, lock_request to, lock_message_type type) {
        (void) lock_tell_member(link_of(c), to.member.id, (lock_message) { type, to.transaction, c->database });
}

static void recall(const lock_coordinator *c) {
        if (c->is_reserved && c->gw->node.feature_level >= KEPT_LOCK_LEVEL)
                tell(c, c->requests[0], LOCK_RECALL);
}

/* Reserves the lock for the first request that may have it now. */
static void begin_next(lock_coordinator *c) {
        const uint64_t now_us = rq_clock_mono_us();
        uint32_t index = 0;
        rq_assert(!c->is_reserved);
        rq_timer_cancel(&c->timer);
        if (c->gw->locks->pause.is_on)
                return;
        while (index < c->count && c->requests[index].member.is_replica && now_us < c->replicas_after_us)
                index++;
        if (index == c->count) {
                if (c->count > 0)
                        rq_timer_set(&c->timer, c->replicas_after_us - now_us);
                return;
        }
        const lock_request next = c->requests[index];
        memmove(&c->requests[1], &c->requests[0], index * sizeof c->requests[0]);
        c->requests[0] = next;
        c->number = ++*c->last_number;
        c->is_reserved = true;
        c->reserved_us = now_us;
        c->granted = c->told = c->is_wanted = false;
        c->told_count = c->ready_count = 0;
        tell_all(c, c->number, LOCK_YIELD);
        rq_timer_set(&c->timer, c->gw->config->turn_us / LOCK_READY_PART);
}

static void take_out(lock_coordinator *c, uint32_t index) {
        c->count--;
        memmove(&c->requests[index], &c->requests[index + 1], (c->count - index) * sizeof c->requests[0]);
}

/* A far replica holds the lock for several round trips, and asks again at once. If others have waited for it, they get
 * as much time before any replica's next transaction. Gateways before 0.7 would not wait for a lock that is free. */
static void rest_replicas(lock_coordinator *c) {
        const uint64_t now_us = rq_clock_mono_us(), held_us = now_us - c->reserved_us;
        bool has_delayed = c->is_wanted;
        for (uint32_t i = 1; i < c->count; i++)
                has_delayed |= !c->requests[i].member.is_replica;
        if (has_delayed && c->gw->node.feature_level >= QUEUED_LOCK_LEVEL)
                c->replicas_after_us = now_us + (held_us < REST_US_MAX ? held_us : REST_US_MAX);
}

static void end(lock_coordinator *c) {
        rq_assert(c->is_reserved && c->count > 0);
        if (c->requests[0].member.is_replica)
                rest_replicas(c);
        c->is_reserved = c->granted = false;
        tell_all(c, c->number, LOCK_RELEASE);
        take_out(c, 0);
        begin_next(c);
}

/* Ends a request, whether it has the lock or not. */
static void withdraw(lock_coordinator *c, uint32_t index) {
        if (index == 0 && c->is_reserved) {
                end(c);
                return;
        }
        if (c->is_reserved && c->requests[index].member.is_replica) /* it will not hear of the real release */
                (void) lock_tell_member(link_of(c), c->requests[index].member.id, about_first(c, LOCK_RELEASE));
        take_out(c, index);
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
                if (!c->heard[i].member.is_replica && !is_ready(c, c->heard[i].member.id))
                        return false;
        return c->knows_silent;
}

static void grant_if_ready(lock_coordinator *c) {
        if (c->is_reserved && !c->granted && c->told &&
            (c->ready_count >= c->told_count || only_silent_are_missing(c)))
                grant(c);
}

static void on_late(void *arg) {
        lock_coordinator *c = arg;
        if (!c->is_reserved)
                begin_next(c);
        else if (c->granted)
                end(c); /* each node has its own timer, too */
        else
                grant(c); /* writes that are still in progress may cause a conflict */
}

rq_err lock_coordinator_init(lock_coordinator *c, gateway *gw, uint64_t database, uint64_t *last_number) {
        c->gw = gw;
        c->database = database;
        c->last_number = last_number;
        return rq_timer_init(&c->timer, gw->loop, on_late, c);
}

void lock_coordinator_done(lock_coordinator *c) { rq_timer_done(&c->timer); }

void lock_coordinator_resume(lock_coordinator *c) {
        if (!c->is_reserved)
                begin_next(c);
}

void lock_coordinator_clear(lock_coordinator *c) {
        c->count = c->heard_count = 0;
        c->probe_count = 0;
        c->knows_silent = c->is_reserved = c->granted = false;
        rq_timer_cancel(&c->timer);
}

/* c->count: there is none. */
static uint32_t find_request(const lock_coordinator *c, lock_member member, const rq_uuid *transaction) {
        uint32_t i = 0;
        while (i < c->count &&
               (c->requests[i].member.id != member.id || !rq_uuid_equal(&c->requests[i].transaction, transaction)))
                i++;
        return i;
}

static void take_request(lock_coordinator *c, lock_member member, const rq_uuid *transaction) {
        if (find_request(c, member, transaction) < c->count)
                return;
        if (c->count == LOCK_MEMBERS_MAX) {
                tell(c, (lock_request) { member, *transaction }, LOCK_LOCAL_ONLY);
                return;
        }
        c->requests[c->count++] = (lock_request) { member, *transaction };
        if (!c->is_reserved) {
                begin_next(c);
                return;
        }
        if (member.is_replica) /* it has missed that */
                (void) lock_tell_member(link_of(c), member.id, about_first(c, LOCK_YIELD));
        if (c->count == 2 && c->granted)
                recall(c);
}

static void take_return(lock_coordinator *c, lock_member member, const rq_uuid *transaction) {
        const uint32_t index = find_request(c, member, transaction);
        if (index < c->count)
                withdraw(c, index);
}

static void count_ready(lock_coordinator *c, lock_member member) {
        if (!member.is_replica && !is_ready(c, member.id) && c->ready_count < LOCK_MEMBERS_MAX)
                c->ready[c->ready_count++] = member.id;
        grant_if_ready(c);
}

static void note_heard(lock_coordinator *c, lock_member member) {
        uint32_t i = 0;
        while (i < c->heard_count && c->heard[i].member.id != member.id)
                i++;
        if (i == LOCK_MEMBERS_MAX)
                return;
        c->heard_count += i == c->heard_count;
        c->heard[i] = (lock_heard) { member, c->probe_count };
}

void lock_coordinator_write_waits(lock_coordinator *c) {
        c->is_wanted = true;
        recall(c);
}

void lock_coordinator_take(lock_coordinator *c, lock_member member, const lock_message *message) {
        const bool is_first = c->is_reserved && rq_uuid_equal(&message->transaction, &c->requests[0].transaction);
        note_heard(c, member);
        if (message->type == LOCK_REQUEST)
                take_request(c, member, &message->transaction);
        else if (message->type == LOCK_RETURN)
                take_return(c, member, &message->transaction);
        else if (message->type == LOCK_WANTED)
                lock_coordinator_write_waits(c);
        else if (message->type == LOCK_READY && is_first)
                count_ready(c, member);
        else if (message->type == LOCK_PROLONG && is_first && c->granted)
                prolong(c);
}

void lock_coordinator_told(lock_coordinator *c, uint64_t number, uint32_t count, uint32_t older) {
        if (!c->is_reserved || number != c->number || c->told)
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

void lock_coordinator_gone(lock_coordinator *c, lock_member member) {
        for (uint32_t i = c->heard_count; i-- > 0;)
                if (c->heard[i].member.id == member.id)
                        c->heard[i] = c->heard[--c->heard_count];
        const bool has_lock = c->is_reserved && c->requests[0].member.id == member.id;
        for (uint32_t i = c->count; i-- > 0;)
                if (c->requests[i].member.id == member.id)
                        withdraw(c, i);
        if (!has_lock)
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
