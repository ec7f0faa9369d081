#include "cluster/write_lock.h"

#include <stdlib.h>

#include "base/assert.h"
#include "base/cleanup.h"
#include "base/clock.h"
#include "cluster/write_locks.h"
#include "feature_levels.h"

enum {
        REPLY_US    = 1000 * 1000,         /* for the coordinator's reply to a request, while the lock is free */
        KEEP_US     = LOCK_TICK_MS * 1000, /* between two transactions */
        /* Parts of -transaction-turn-timeout. */
        SHARED_PART = 50,                  /* in which further transactions may begin under one grant */
        DRAIN_PART  = 2 * LOCK_READY_PART, /* in which the members of the commit queue must reach their commit */
        BRIEF_PART  = 5,
};
enum { IMPATIENT_PART = 10 }; /* of the brief time, for a place while brief locks are not allowed */
enum { PAUSE_FACTOR = 2 }; /* times that timeout: no brief lock after a late one, and no keeping after a recall */

/* At its deadline an exchange continues, and notices that itself. */
static const exchange_wait for_lock = { .on_deadline = exchange_go_on },
                           for_release = { .on_deadline = exchange_go_on },
                           for_queue = { .on_deadline = exchange_go_on };

static uint64_t timeout_us(const write_lock *lock) { return lock->gw->config->turn_us; }
static const rq_uuid *transaction_of(const exchange *ex) { return operation_transaction(ex); }

static bool tell_leader(const write_lock *lock, lock_message_type type, const rq_uuid *transaction) {
        return lock_tell_leader(ipc_connector_link(lock->gw->consensus),
                                (lock_message) { type, *transaction, lock->database });
}

static void fire(write_lock *lock, lock_event event) {
        const lock_state next = lock_state_after(lock->state, event);
        rq_assert(next != LOCK_INVALID);
        lock->state = next;
        if (!lock_is_requested(next))
                rq_timer_cancel(&lock->request_timer);
        if (event != LOCK_ON_REQUEST && event != LOCK_ON_CANCEL)
                rq_timer_cancel(&lock->state_timer);
        lock->owes_ready &= lock_is_yielded(next);
        lock->is_prolonged &= next == LOCK_HELD;
}

bool write_lock_is_held_by(const write_lock *lock, const rq_uuid *transaction) {
        return lock != NULL && lock_is_granted(lock->state) && rq_uuid_equal(&lock->holder, transaction);
}

static bool is_requested_by(const write_lock *lock, const rq_uuid *transaction) {
        return lock_is_requested(lock->state) && rq_uuid_equal(&lock->requester, transaction);
}

/* --- waiting ---------------------------------------------------------------------------- */

static void hold(write_lock *lock, exchange *ex, const exchange_wait *wait, writer_resume *again) {
        lock->gw->metrics.gateway.write_lock_waits++;
        ex->go_on = again;
        exchange_hold(ex, wait, exchange_time_left_us(ex));
        rq_list_append(&lock->waiting, &ex->waiting);
}

bool write_lock_delays(const exchange *ex) {
        return exchange_waits_for(ex, &for_lock) || exchange_waits_for(ex, &for_release) ||
               exchange_waits_for(ex, &for_queue);
}

/* The waiter after ex, or the first one after NULL. NULL at the end. */
static exchange *next_waiter(const write_lock *lock, const exchange *ex) {
        rq_list *node = ex != NULL ? ex->waiting.next : lock->waiting.next;
        return node != &lock->waiting ? RQ_LIST_ENTRY(node, exchange, waiting) : NULL;
}

exchange *write_lock_waiter_of(const write_lock *lock, const rq_uuid *transaction) {
        exchange *ex = next_waiter(lock, NULL);
        while (ex != NULL && !rq_uuid_equal(transaction_of(ex), transaction))
                ex = next_waiter(lock, ex);
        return ex;
}

/* Resumes waiters until the lock blocks them again. Those that continue to wait keep their order. */
static void resume_waiters(write_lock *lock) {
        rq_list waited;
        rq_list_init(&waited);
        exchange_move_all(&lock->waiting, &waited);
        while (!lock_blocks_writes(lock->state) && !rq_list_empty(&waited))
                exchange_go_on(RQ_LIST_ENTRY(waited.next, exchange, waiting));
        exchange_move_all(&lock->waiting, &waited);
        exchange_move_all(&waited, &lock->waiting);
}

bool write_lock_holds_back(write_lock *lock, exchange *ex, writer_resume *again) {
        if (!lock_blocks_writes(lock->state) || lock->is_passing || rq_uuid_equal(&lock->holder, transaction_of(ex)))
                return false;
        if (lock_is_yielded(lock->state) && !is_requested_by(lock, &lock->holder) &&
            lock->gw->node.feature_level >= KEPT_LOCK_LEVEL && !RQ_TAKE(lock->was_wanted, true))
                (void) tell_leader(lock, LOCK_WANTED, &lock->grantee);
        hold(lock, ex, &for_release, again);
        return true;
}

/* --- the commit queue ------------------------------------------------------------------- */

/* The exchange that waits to propose the member's entry, or NULL. */
static exchange *proposer_of(const write_lock *lock, const queue_member *m) {
        exchange *ex = m->waiter != 0 ? exchange_find(&lock->gw->exchanges, m->waiter) : NULL;
        return ex != NULL && exchange_waits_for(ex, &for_queue) ? ex : NULL;
}

/* As a task, so that an entry is sent before those that have waited for it. */
void write_lock_advance_soon(write_lock *lock) { rq_task_post(&lock->advance); }

bool write_lock_queues(write_lock *lock, queue_member *m, exchange *ex, uint64_t limit_us, writer_resume *again) {
        if (proposer_of(lock, m) != NULL) /* ex only asks for the outcome */
                return false;
        m->waiter = 0;
        write_lock_advance_soon(lock);
        if (commit_queue_propose(lock->queue, m))
                return false;
        lock->gw->metrics.gateway.commit_queue_waits++;
        m->waiter = ex->id;
        ex->go_on = again;
        exchange_hold(ex, &for_queue, limit_us);
        return true;
}

static void overtake(write_lock *lock, queue_member *m) {
        commit_queue_overtake(lock->queue, m);
        write_lock_advance_soon(lock);
}

/* Only members that may still insert are overtaken. The others are then proposed in their order. */
static void overtake_placed(write_lock *lock) {
        for (queue_member *m; lock->queue != NULL && (m = commit_queue_next_due(lock->queue)) != NULL;)
                overtake(lock, m);
}

void write_lock_note_place(write_lock *lock, const queue_member *m) {
        const uint64_t now_us = rq_clock_mono_us(), due_us = m->since_us + m->patience_us;
        if (lock->place_due_us != 0 && lock->place_due_us <= due_us)
                return;
        lock->place_due_us = due_us;
        rq_timer_set(&lock->place_timer, due_us > now_us ? due_us - now_us : 0);
}

static uint64_t end_of_pause_us(const write_lock *lock) { return rq_clock_mono_us() + PAUSE_FACTOR * timeout_us(lock); }

static void on_place_due(void *arg) {
        write_lock *lock = arg;
        lock->place_due_us = 0;
        for (queue_member *m; lock->queue != NULL && (m = commit_queue_next_due(lock->queue)) != NULL;) {
                if (m->since_us + m->patience_us > rq_clock_mono_us()) {
                        write_lock_note_place(lock, m);
                        return;
                }
                overtake(lock, m);
                if (commit_queue_next_ready(lock->queue) == NULL) /* it has delayed nobody */
                        continue;
                lock->gw->metrics.gateway.turns_timed_out++;
                if (m->patience_us < timeout_us(lock))
                        lock->brief_after_us = end_of_pause_us(lock);
        }
}

/* Gives the members of the queue a limited time to commit. False: there are none. */
static bool start_draining(write_lock *lock) {
        if (commit_queue_first(lock->queue) == NULL)
                return false;
        rq_timer_set(&lock->state_timer, timeout_us(lock) / DRAIN_PART);
        return true;
}

/* The holder may have left meanwhile. */
static void resume_holder(write_lock *lock) {
        const rq_uuid holder = lock->holder;
        exchange *ex = write_lock_waiter_of(lock, &holder);
        if (ex != NULL)
                exchange_go_on(ex);
        else
                write_lock_release(lock, &holder, false);
}

static void advance(void *arg) {
        write_lock *lock = arg;
        for (queue_member *m; lock->queue != NULL && (m = commit_queue_next_ready(lock->queue)) != NULL;) {
                exchange *proposer = proposer_of(lock, m);
                m->waiter = 0;
                if (proposer != NULL)
                        exchange_go_on(proposer);
        }
        write_lock_report_ready(lock);
        if (lock->state == LOCK_DRAINING && commit_queue_first(lock->queue) == NULL) {
                fire(lock, LOCK_ON_DRAINED);
                resume_holder(lock);
        }
}

/* --- holders at this node --------------------------------------------------------------- */

static void end(write_lock *lock) {
        lock->store_may_lag |= lock_is_yielded(lock->state);
        fire(lock, LOCK_ON_RELEASE);
        rq_timer_cancel(&lock->grant_timer);
        resume_waiters(lock);
}

static void give_back(write_lock *lock) {
        if (lock->gw->node.members > 1)
                (void) tell_leader(lock, LOCK_RETURN, &lock->grantee);
        end(lock);
}

static void hand_to(write_lock *lock, const rq_uuid *transaction) {
        fire(lock, LOCK_ON_GRANT);
        lock->holder = *transaction;
}

static void await_drain(write_lock *lock) {
        if (!start_draining(lock))
                fire(lock, LOCK_ON_DRAINED);
}

static void grant(write_lock *lock, const rq_uuid *transaction, bool is_local) {
        /* If other writes wait for this transaction already, its time continues. */
        if (!lock_is_yielded(lock->state) || !rq_uuid_equal(&lock->holder, transaction))
                rq_timer_set(&lock->grant_timer, timeout_us(lock));
        lock->grantee = *transaction;
        lock->is_local = is_local;
        lock->shared_until_us = rq_clock_mono_us() + timeout_us(lock) / SHARED_PART;
        hand_to(lock, transaction);
        await_drain(lock);
}

/* During an election, the request waits for the next leader. Local locks at several nodes would cause conflicts. */
static bool request(write_lock *lock, const rq_uuid *transaction) {
        gateway *gw = lock->gw;
        if (!gw->node.known || gw->node.members < 2 || rq_clock_mono_us() < lock->local_until_us ||
            write_locks_store_is_silent(gw) || (gw->locks->term != 0 && !tell_leader(lock, LOCK_REQUEST, transaction)))
                return false;
        lock->was_probed = false;
        lock->requester = *transaction;
        lock->coordinator_ticks = lock_is_yielded(lock->state) ? lock->coordinator_ticks : 0;
        fire(lock, LOCK_ON_REQUEST);
        write_locks_start_ticking(gw);
        rq_timer_set(&lock->request_timer, REPLY_US);
        return true;
}

bool write_lock_take(write_lock *lock, exchange *ex, writer_resume *again) {
        const rq_uuid *transaction = transaction_of(ex);
        if (lock->state == LOCK_KEPT) {
                hand_to(lock, transaction);
                await_drain(lock);
        } else if (lock->state == LOCK_YIELDED) {
                (void) request(lock, transaction);
        } else if (lock->state == LOCK_FREE && !request(lock, transaction)) {
                grant(lock, transaction, true);
        }
        if (lock->state == LOCK_HELD && write_lock_is_held_by(lock, transaction))
                return true;
        hold(lock, ex, &for_lock, again);
        return false;
}

/* Hands the lock to the next transaction of this node, after the writes that arrived before it. False: none waits. */
static bool pass_on(write_lock *lock) {
        exchange *next = next_waiter(lock, NULL);
        while (next != NULL && !exchange_waits_for(next, &for_lock))
                next = next_waiter(lock, next);
        if (next == NULL)
                return false;
        const rq_uuid transaction = *transaction_of(next);
        hand_to(lock, &transaction);
        lock->is_passing = true;
        while (write_lock_is_held_by(lock, &transaction) && next_waiter(lock, NULL) != next)
                exchange_go_on(next_waiter(lock, NULL));
        lock->is_passing = false;
        if (lock->state != LOCK_DRAINING || !write_lock_is_held_by(lock, &transaction))
                return true;
        await_drain(lock);
        if (lock->state == LOCK_HELD)
                resume_holder(lock);
        return true;
}

/* Saves the next transaction of this node the round trips of a request. False: other nodes have waited lately. */
static bool keep(write_lock *lock, uint64_t now_us) {
        if (lock->is_local || lock->gw->node.feature_level < KEPT_LOCK_LEVEL || now_us < lock->keep_after_us)
                return false;
        const uint64_t left_us = lock->shared_until_us - now_us;
        fire(lock, LOCK_ON_KEEP);
        rq_timer_set(&lock->state_timer, left_us < KEEP_US ? left_us : KEEP_US);
        resume_waiters(lock);
        return true;
}

void write_lock_release(write_lock *lock, const rq_uuid *transaction, bool is_applied) {
        const bool is_reserved = lock_is_yielded(lock->state) && rq_uuid_equal(&lock->holder, transaction);
        if (write_lock_is_held_by(lock, transaction)) {
                const uint64_t now_us = rq_clock_mono_us();
                lock->follows_commit = is_applied;
                if (lock->gw->stopping || now_us >= lock->shared_until_us || !(pass_on(lock) || keep(lock, now_us)))
                        give_back(lock);
                lock->follows_commit = false;
        } else if (is_reserved || is_requested_by(lock, transaction)) {
                (void) tell_leader(lock, LOCK_RETURN, transaction);
                if (is_requested_by(lock, transaction))
                        fire(lock, LOCK_ON_CANCEL);
                (is_reserved ? end : resume_waiters)(lock);
        }
}

uint64_t write_lock_brief_us(const gateway *gw) { return gw->config->turn_us / BRIEF_PART; }

bool write_lock_allows_brief(const write_lock *lock) {
        return lock == NULL || rq_clock_mono_us() >= lock->brief_after_us;
}

uint64_t write_lock_patience_us(const write_lock *lock) {
        return write_lock_brief_us(lock->gw) / (write_lock_allows_brief(lock) ? 1 : IMPATIENT_PART);
}

void write_lock_make_brief(write_lock *lock) {
        rq_assert(lock->state == LOCK_HELD);
        rq_timer_set(&lock->state_timer, write_lock_brief_us(lock->gw));
}

void write_lock_prolong(write_lock *lock) {
        rq_assert(lock->state == LOCK_HELD);
        if (RQ_TAKE(lock->is_prolonged, true) && !lock->is_local) /* at first, the grant is still fresh */
                (void) tell_leader(lock, LOCK_PROLONG, &lock->grantee);
        rq_timer_set(&lock->grant_timer, timeout_us(lock));
        rq_timer_set(&lock->state_timer, write_lock_brief_us(lock->gw));
}

/* --- timers ----------------------------------------------------------------------------- */

static void on_grant_over(void *arg) {
        write_lock *lock = arg;
        lock->gw->metrics.gateway.turns_timed_out += lock_is_granted(lock->state);
        end(lock);
}

static void on_state_over(void *arg) {
        write_lock *lock = arg;
        const rq_uuid holder = lock->holder;
        if (lock->state == LOCK_KEPT) {
                give_back(lock);
        } else if (lock->is_prolonged) {
                write_lock_prolong(lock);
        } else if (lock->state == LOCK_HELD) {
                lock->gw->metrics.gateway.turns_timed_out++;
                lock->brief_after_us = end_of_pause_us(lock);
                write_lock_release(lock, &holder, false);
        } else {
                overtake_placed(lock);
        }
}

/* A queued request gets no reply, only probes. It is repeated, since the coordinator may have restarted. */
static void on_no_reply(void *arg) {
        write_lock *lock = arg;
        const bool is_queued = RQ_TAKE(lock->was_probed, false) || lock_is_yielded(lock->state);
        if (is_queued && tell_leader(lock, LOCK_REQUEST, &lock->requester))
                rq_timer_set(&lock->request_timer, REPLY_US);
        else
                write_lock_use_local(lock, LOCK_LOCAL_MS, false);
}

/* --- the coordinator's messages --------------------------------------------------------- */

void write_lock_report_ready(write_lock *lock) {
        gateway *gw = lock->gw;
        if (lock->owes_ready && (write_locks_store_is_silent(gw) || (commit_queue_first(lock->queue) == NULL &&
                                                                     !writes_are_in_progress(gw, lock->database)))) {
                lock->owes_ready = false;
                (void) tell_leader(lock, LOCK_READY, &lock->grantee);
        }
        gw->locks->owes_ready |= lock->owes_ready;
}

static void on_yield(write_lock *lock, const rq_uuid *transaction) {
        if (lock_is_yielded(lock->state) || lock->state == LOCK_KEPT) /* the release was lost */
                end(lock);
        if (lock_is_ours(lock->state) || lock->gw->stopping) { /* a local holder may have a conflict */
                (void) tell_leader(lock, LOCK_READY, transaction);
                return;
        }
        fire(lock, LOCK_ON_YIELD);
        lock->holder = lock->grantee = *transaction;
        lock->owes_ready = true;
        lock->was_wanted = false;
        rq_timer_set(&lock->grant_timer, timeout_us(lock));
        (void) start_draining(lock);
        write_lock_report_ready(lock);
}

static void on_grant(write_lock *lock, const rq_uuid *transaction) {
        if (!is_requested_by(lock, transaction)) {
                (void) tell_leader(lock, LOCK_RETURN, transaction);
                return;
        }
        grant(lock, transaction, false);
        if (lock->state == LOCK_HELD)
                resume_holder(lock);
}

void write_lock_on_message(write_lock *lock, lock_member member, const lock_message *message) {
        gateway *gw = lock->gw;
        const rq_uuid *transaction = &message->transaction;
        if (message->type >= LOCK_YIELD && message->type <= LOCK_PROBE) {
                lock->coordinator_member = member.id;
                lock->coordinator_ticks = 0;
        }
        switch (message->type) {
        case LOCK_PROBE:
                lock->local_until_us = 0;
                lock->was_probed = true;
                (void) lock_tell_member(ipc_connector_link(gw->consensus), member.id,
                                        (lock_message) { LOCK_ALIVE, *transaction, lock->database });
                return;
        case LOCK_YIELD:
                on_yield(lock, transaction);
                return;
        case LOCK_RELEASE:
                if ((lock_is_yielded(lock->state) || lock_is_ours(lock->state)) &&
                    rq_uuid_equal(&lock->grantee, transaction))
                        end(lock);
                return;
        case LOCK_PROLONGED:
                if (lock_is_yielded(lock->state) && rq_uuid_equal(&lock->grantee, transaction))
                        rq_timer_set(&lock->grant_timer, timeout_us(lock));
                return;
        case LOCK_GRANT:
                on_grant(lock, transaction);
                return;
        case LOCK_LOCAL_ONLY:
                if (is_requested_by(lock, transaction))
                        write_lock_use_local(lock, LOCK_LOCAL_MS, false);
                return;
        case LOCK_RECALL:
                lock->keep_after_us = end_of_pause_us(lock);
                if (lock->state == LOCK_KEPT)
                        give_back(lock);
                return;
        case LOCK_ALIVE:
        case LOCK_REQUEST:
        case LOCK_READY:
        case LOCK_RETURN:
        case LOCK_WANTED:
        case LOCK_PROLONG:
                if (gw->node.role == ROLE_LEADER && !gw->stopping)
                        lock_coordinator_take(&lock->coordinator, member, message);
                return;
        }
}

/* --- failures --------------------------------------------------------------------------- */

void write_lock_use_local(write_lock *lock, uint64_t ms, bool is_lost) {
        if (is_lost && lock_is_requested(lock->state))
                (void) tell_leader(lock, LOCK_RETURN, &lock->requester);
        lock->local_until_us = rq_clock_mono_us() + ms * 1000;
        fire(lock, LOCK_ON_CANCEL);
        (is_lost && lock_is_yielded(lock->state) ? end : resume_waiters)(lock);
}

/* A holder continues, wherever it is, and may have a conflict. If this node has yielded while it knew no leader, it was
 * the new one that asked. */
void write_lock_on_new_term(write_lock *lock, bool had_leader) {
        const bool stays = lock_is_granted(lock->state) || (!had_leader && lock_is_yielded(lock->state));
        lock->coordinator_member = lock->local_until_us = 0;
        lock->is_local = true;
        lock_coordinator_clear(&lock->coordinator);
        fire(lock, LOCK_ON_CANCEL);
        (stays ? resume_waiters : end)(lock);
}

void write_lock_withdraw(write_lock *lock) {
        const rq_uuid requester = lock->requester;
        overtake_placed(lock);
        if (lock_is_ours(lock->state))
                give_back(lock);
        else if (lock_is_requested(lock->state))
                write_lock_release(lock, &requester, false);
}

void write_lock_stop(write_lock *lock) {
        overtake_placed(lock);
        fire(lock, LOCK_ON_CANCEL);
        lock_coordinator_clear(&lock->coordinator);
        (lock->state == LOCK_KEPT ? give_back : end)(lock);
}

/* --- life ------------------------------------------------------------------------------- */

rq_err write_lock_init(write_lock *lock, gateway *gw, uint64_t database, uint64_t *last_number) {
        lock->gw = gw;
        lock->database = database;
        lock->state = LOCK_FREE;
        rq_list_init(&lock->waiting);
        rq_err r = rq_timer_init(&lock->grant_timer, gw->loop, on_grant_over, lock);
        if (r >= 0)
                r = rq_timer_init(&lock->state_timer, gw->loop, on_state_over, lock);
        if (r >= 0)
                r = rq_timer_init(&lock->request_timer, gw->loop, on_no_reply, lock);
        if (r >= 0)
                r = rq_timer_init(&lock->place_timer, gw->loop, on_place_due, lock);
        if (r >= 0)
                r = rq_task_init(&lock->advance, gw->loop, advance, lock);
        return r < 0 ? r : lock_coordinator_init(&lock->coordinator, gw, database, last_number);
}

void write_lock_done(write_lock *lock) {
        lock->state = LOCK_FREE;
        lock->owes_ready = false;
        while (!rq_list_empty(&lock->waiting)) /* only when the gateway ends */
                rq_list_remove(lock->waiting.next);
        lock->queue = commit_queue_free(lock->queue);
        free(RQ_TAKE(lock->conflicts, NULL));
        rq_timer_done(&lock->grant_timer);
        rq_timer_done(&lock->state_timer);
        rq_timer_done(&lock->request_timer);
        rq_timer_done(&lock->place_timer);
        rq_task_done(&lock->advance);
        lock_coordinator_done(&lock->coordinator);
}
