#include "cluster/write_locks.h"

#include <stdlib.h>

#include "base/cleanup.h"
#include "base/clock.h"
#include "consensus.pb-c.h"
#include "feature_levels.h"

enum { SILENT_TICKS_MIN = 5 };
/* Then a commit queue or conflict history is freed, and so is a named database's lock, whose coordinator forgets who
 * is silent. */
#define IDLE_US (UINT64_C(60) * 1000 * 1000)

write_lock *write_locks_find(const gateway *gw, uint64_t database) {
        return database == DEFAULT_DATABASE ? &gw->locks->of_default : rq_table_get(&gw->locks->named, database);
}

write_lock *write_locks_next(const gateway *gw, const write_lock *lock) {
        rq_list *node = lock != NULL ? lock->node.next : gw->locks->all.next;
        return node != &gw->locks->all ? RQ_LIST_ENTRY(node, write_lock, node) : NULL;
}

static rq_err add(write_lock *lock, gateway *gw, uint64_t database) {
        rq_list_append(&gw->locks->all, &lock->node);
        return write_lock_init(lock, gw, database, &gw->locks->last_number);
}

static void drop(write_lock *lock) {
        rq_list_remove(&lock->node);
        write_lock_done(lock);
        if (lock->database == DEFAULT_DATABASE)
                return;
        (void) rq_table_remove(&lock->gw->locks->named, lock->database);
        free(lock);
}

write_lock *write_locks_find_or_add(gateway *gw, uint64_t database) {
        if (database == DEFAULT_DATABASE)
                return &gw->locks->of_default;
        write_lock *lock = rq_table_get(&gw->locks->named, database);
        if (lock == NULL && (lock = calloc(1, sizeof *lock)) != NULL &&
            (add(lock, gw, database) < 0 || rq_table_put(&gw->locks->named, database, lock) < 0)) {
                drop(lock);
                return NULL;
        }
        if (lock != NULL) {
                lock->used_us = rq_clock_mono_us();
                write_locks_start_ticking(gw);
        }
        return lock;
}

/* --- writes in progress ----------------------------------------------------------------- */

void write_locks_note_write(exchange *ex) {
        if (ex->op->sent_write.next == NULL)
                rq_list_append(&ex->gw->locks->sent_writes, &ex->op->sent_write);
}

bool writes_are_in_progress(const gateway *gw, uint64_t database) {
        const rq_list *all = &gw->locks->sent_writes;
        for (rq_list *at = all->next; at != all; at = at->next) {
                const exchange *ex = exchange_of_operation(RQ_LIST_ENTRY(at, operation, sent_write));
                if (ex->params.database == database && ex->state == EX_SENT && operation_phase_of(ex) != OP_STREAMING)
                        return true;
        }
        return false;
}

static void look(void *arg) {
        gateway *gw = arg;
        gw->locks->owes_ready = false;
        for (write_lock *lock = NULL; (lock = write_locks_next(gw, lock)) != NULL;)
                write_lock_report_ready(lock);
}

void write_locks_look_soon(gateway *gw) {
        if (gw->locks->owes_ready)
                rq_task_post(&gw->locks->look);
}

/* --- silence ---------------------------------------------------------------------------- */

/* The ticks after which a process counts as silent: twice -raft-heartbeat-timeout, and at least a second. */
static uint32_t silent_ticks(const gateway *gw) {
        const uint64_t ticks = 2 * gw->config->heartbeat_timeout_us / (LOCK_TICK_MS * UINT64_C(1000));
        return ticks < SILENT_TICKS_MIN ? SILENT_TICKS_MIN : ticks < INT32_MAX ? (uint32_t) ticks : INT32_MAX;
}

bool write_locks_store_is_silent(const gateway *gw) {
        return ipc_connector_link(gw->store) == NULL || gw->locks->store_ticks > silent_ticks(gw);
}

void write_locks_start_ticking(gateway *gw) {
        if (!gw->locks->ticking)
                rq_timer_set(&gw->locks->tick, LOCK_TICK_MS * UINT64_C(1000));
        gw->locks->ticking = true;
}

static void withdraw(gateway *gw) {
        for (write_lock *lock = NULL; (lock = write_locks_next(gw, lock)) != NULL;)
                write_lock_withdraw(lock);
        write_locks_look_soon(gw);
}

void write_locks_on_store_gone(gateway *gw) {
        gw->locks->store_ticks = 0;
        withdraw(gw);
}

void write_locks_on_store_reply(gateway *gw) { gw->locks->store_ticks = 0; }

static void probe_store(gateway *gw, bool is_needed) {
        write_locks *all = gw->locks;
        ipc_link *store = ipc_connector_link(gw->store);
        if (gw->node.members < 2 || write_locks_store_is_silent(gw))
                return;
        if (all->store_ticks > 0)
                all->store_ticks++;
        else if (is_needed)
                all->store_ticks = ipc_link_send(store, IPC_STATUS_GET, LOCK_STORE_PROBE_ID, (rq_bytes) {0},
                                                 (rq_bytes) {0}) >= 0;
        if (write_locks_store_is_silent(gw))
                withdraw(gw);
}

static bool waits_for_coordinator(const write_lock *lock) {
        return lock_is_requested(lock->state) || lock_is_yielded(lock->state);
}

/* Frees what is idle. True: something is left that needs ticks. */
static bool sweep(gateway *gw) {
        const uint64_t now_us = rq_clock_mono_us(), idle_since_us = now_us > IDLE_US ? now_us - IDLE_US : 0;
        bool needs_ticks = false;
        for (write_lock *lock = write_locks_next(gw, NULL), *next; lock != NULL; lock = next) {
                next = write_locks_next(gw, lock);
                if (lock->queue != NULL && commit_queue_sweep(lock->queue, idle_since_us) &&
                    lock->queue_used_us < idle_since_us)
                        lock->queue = commit_queue_free(lock->queue);
                if (lock->conflicts_used_us < idle_since_us)
                        free(RQ_TAKE(lock->conflicts, NULL));
                const bool is_busy = lock->state != LOCK_FREE || lock->coordinator.count > 0 ||
                                     !rq_list_empty(&lock->waiting) || lock->queue != NULL || lock->conflicts != NULL;
                if (is_busy)
                        lock->used_us = now_us;
                if (lock->database == DEFAULT_DATABASE)
                        needs_ticks |= is_busy;
                else if (lock->used_us >= idle_since_us)
                        needs_ticks = true;
                else
                        drop(lock);
        }
        return needs_ticks;
}

static void on_tick(void *arg) {
        gateway *gw = arg;
        bool needs_store = false;
        gw->locks->ticking = false;
        if (gw->stopping)
                return;
        for (write_lock *lock = NULL; (lock = write_locks_next(gw, lock)) != NULL;) {
                if (gw->node.feature_level >= SQL_RULES_0_4) { /* older gateways neither send probes nor reply */
                        lock_coordinator_tick(&lock->coordinator, silent_ticks(gw));
                        if (waits_for_coordinator(lock) && ++lock->coordinator_ticks > silent_ticks(gw))
                                write_lock_use_local(lock, LOCK_LOCAL_MS, true);
                }
                needs_store |= lock_is_ours(lock->state) || lock->owes_ready || lock_is_requested(lock->state);
        }
        probe_store(gw, needs_store);
        if (sweep(gw))
                write_locks_start_ticking(gw);
}

/* --- events ----------------------------------------------------------------------------- */

/* A gateway is gone. It may have been the coordinator. */
static void on_gone(write_lock *lock, lock_member member) {
        lock_coordinator_gone(&lock->coordinator, member);
        const bool was_coordinator = lock->coordinator_member == member.id ||
                                     (lock->coordinator_member == 0 && lock->gw->node.role != ROLE_LEADER &&
                                      !member.is_replica);
        if (waits_for_coordinator(lock) && was_coordinator)
                write_lock_use_local(lock, lock_is_requested(lock->state) ? LOCK_TICK_MS : 0, true);
}

static lock_member sender_of(const Rq__Turn *from) { return (lock_member) { from->member, from->is_replica }; }

/* Such a notice from consensus names no database, so every lock gets it. */
static void take_notice(write_lock *lock, const Rq__Turn *notice, uint64_t request_id) {
        if (notice->member != 0)
                on_gone(lock, sender_of(notice));
        else if (request_id != 0)
                lock_coordinator_told(&lock->coordinator, request_id, notice->told, notice->older);
        else if (lock->state == LOCK_REQUESTED && lock->gw->locks->term != 0)
                write_lock_use_local(lock, LOCK_LOCAL_MS, false); /* the leader can't be reached */
}

rq_err write_locks_on_frame(void *arg, ipc_link *link, const ipc_frame *frame) {
        gateway *gw = arg;
        write_lock *lock = NULL;
        lock_message message;
        (void) link;
        Rq__Turn *body = rq__turn__unpack(NULL, frame->body.size, frame->body.data);
        if (body == NULL)
                return RQ_EPROTO;
        const Rq__Turn envelope = *body; /* it has numbers only */
        rq__turn__free_unpacked(body, NULL);
        if (envelope.write_waits) {
                if ((lock = write_locks_find(gw, envelope.database)) != NULL)
                        lock_coordinator_write_waits(&lock->coordinator);
        } else if (envelope.member == 0 || frame->payload.size == 0) {
                while ((lock = write_locks_next(gw, lock)) != NULL)
                        take_notice(lock, &envelope, frame->request_id);
        } else if (lock_message_read(frame->payload, &message) >= 0 &&
                   (lock = write_locks_find_or_add(gw, message.database)) != NULL) {
                write_locks_start_ticking(gw);
                write_lock_on_message(lock, sender_of(&envelope), &message);
        }
        return RQ_OK;
}

void write_locks_on_node_state(gateway *gw) {
        const uint64_t term = gw->node.known && gw->node.leader_id[0] != '\0' ? gw->node.term : 0;
        if (term == gw->locks->term || gw->stopping)
                return;
        const bool had_leader = RQ_TAKE(gw->locks->term, term) != 0;
        for (write_lock *lock = NULL; (lock = write_locks_next(gw, lock)) != NULL;)
                write_lock_on_new_term(lock, had_leader);
        lock_pause_end(gw);
}

/* --- life ------------------------------------------------------------------------------- */

rq_err write_locks_init(gateway *gw) {
        write_locks *all = gw->locks;
        rq_list_init(&all->sent_writes);
        contention_init(&all->writers);
        rq_err r = add(&all->of_default, gw, DEFAULT_DATABASE);
        if (r >= 0)
                r = rq_timer_init(&all->tick, gw->loop, on_tick, gw);
        if (r >= 0)
                r = lock_pause_init(gw);
        return r < 0 ? r : rq_task_init(&all->look, gw->loop, look, gw);
}

void write_locks_stop(gateway *gw) {
        for (write_lock *lock = NULL; (lock = write_locks_next(gw, lock)) != NULL;)
                write_lock_stop(lock);
}

void write_locks_done(gateway *gw) {
        write_locks *all = gw->locks;
        for (write_lock *lock = write_locks_next(gw, NULL), *next; lock != NULL; lock = next) {
                next = write_locks_next(gw, lock);
                drop(lock);
        }
        all->owes_ready = false;
        contention_done(&all->writers);
        rq_table_done(&all->named);
        all->named = (rq_table) {0};
        rq_task_done(&all->look);
        rq_timer_done(&all->tick);
        lock_pause_done(gw);
}
