/* The write lock and the commit queue of one database, as this node sees them. Only the files that writers.h
 * lists use this one. */
#ifndef RQ_GATEWAY_WRITE_LOCK_H
#define RQ_GATEWAY_WRITE_LOCK_H

#include "cluster/lock_coordinator.h"
#include "cluster/operation.h"
#include "core/commit_queue.h"
#include "core/conflict_history.h"
#include "core/lock_machine.h"

typedef struct write_lock {
        gateway *gw;
        uint64_t database;
        lock_state state;
        rq_uuid holder;     /* the transaction that has the lock, here or at another node */
        rq_uuid grantee;    /* the one that it was granted for, by which the coordinator knows it */
        rq_uuid requester;  /* the one that this node has requested it for */
        rq_list waiting;    /* exchanges that want the lock, or wait for its release, in their order of arrival */
        bool is_local;      /* it was taken without the coordinator */
        bool is_passing;    /* writes that arrived before the next holder may proceed */
        bool follows_commit; /* it is being passed on by a holder whose commit this node has applied */
        bool store_may_lag; /* another node has had it, and this node's store may lack that holder's commit */
        bool owes_ready;    /* the coordinator waits for this node's writes */
        bool is_prolonged;  /* its holder has no time limit */
        bool was_wanted;    /* the coordinator knows that a write waits here */
        bool was_probed;    /* the coordinator has probed this node since its request */
        uint64_t shared_until_us; /* until then, further transactions of this node may take it under the same grant */
        uint64_t keep_after_us;   /* it is not kept between transactions before */
        uint64_t brief_after_us;  /* it is not taken briefly before */
        uint64_t local_until_us;  /* the coordinator is not asked before */
        rq_timer grant_timer;     /* -transaction-turn-timeout */
        rq_timer state_timer;     /* ends draining, a brief hold, or keeping; or prolongs */
        rq_timer request_timer;

        commit_queue *queue;      /* NULL: no transaction was concurrent lately */
        rq_task advance;
        rq_timer place_timer;
        uint64_t place_due_us;    /* when that fires; 0: never */

        conflict_history *conflicts; /* of contention.c; NULL: no transaction has conflicted lately */

        /* For write_locks.c. */
        lock_coordinator coordinator; /* empty unless this node leads */
        uint64_t coordinator_member;  /* 0: it has sent nothing in this term */
        uint32_t coordinator_ticks;   /* spent waiting for it since its last message */
        uint64_t used_us, queue_used_us, conflicts_used_us;
        rq_list node;
} write_lock;

static inline uint64_t transaction_hash(const rq_uuid *id) { return rq_get_u64(id->bytes) ^ rq_get_u64(id->bytes + 8); }

enum { LOCK_LOCAL_MS = 5000 }; /* for so long, a coordinator that is silent or cannot help is not asked again */

rq_err write_lock_init(write_lock *lock, gateway *gw, uint64_t database, uint64_t *last_number);
void write_lock_done(write_lock *lock); /* also after a failed init */

/* Each of the following waits at most until the exchange's deadline, and then calls `again`. */
typedef void writer_resume(exchange *ex);

/* For the transaction of ex. True: it holds the lock. False: it waits. */
bool write_lock_take(write_lock *lock, exchange *ex, writer_resume *again);
/* True: another transaction has the lock, and ex waits. */
bool write_lock_holds_back(write_lock *lock, exchange *ex, writer_resume *again);
/* For the entry of a queued member. True: it waits for earlier members, for at most limit_us. */
bool write_lock_queues(write_lock *lock, queue_member *m, exchange *ex, uint64_t limit_us, writer_resume *again);
/* Whether ex is in one of these waits. */
bool write_lock_delays(const exchange *ex);
/* The request of this transaction that waits for the lock or its release, or NULL. */
exchange *write_lock_waiter_of(const write_lock *lock, const rq_uuid *transaction);

bool write_lock_is_held_by(const write_lock *lock, const rq_uuid *transaction); /* lock may be NULL */
/* Does nothing unless the transaction holds or has requested the lock. is_applied: its entry, by this node's store. */
void write_lock_release(write_lock *lock, const rq_uuid *transaction, bool is_applied);

/* A client that has not asked for the lock gets only a part of -transaction-turn-timeout, for the lock or for a place.
 * After one has exceeded that, brief locks are not allowed for a while, and the patience with a place is less. */
uint64_t write_lock_brief_us(const gateway *gw);
bool write_lock_allows_brief(const write_lock *lock); /* lock may be NULL */
uint64_t write_lock_patience_us(const write_lock *lock);
void write_lock_make_brief(write_lock *lock);         /* of its holder */

/* Its holder keeps it until it releases it, or its node stops responding. For work of rq itself, which ends. */
void write_lock_prolong(write_lock *lock);

/* To be called after a member has got a place, and after one has left the queue or changed its tables. */
void write_lock_note_place(write_lock *lock, const queue_member *m);
void write_lock_advance_soon(write_lock *lock);

/* Events, for write_locks.c. */
void write_lock_on_message(write_lock *lock, lock_member member, const lock_message *message);
void write_lock_report_ready(write_lock *lock); /* if it owes that, and may */
/* The coordinator is not asked for ms. If it is lost, it will not release the lock either. */
void write_lock_use_local(write_lock *lock, uint64_t ms, bool is_lost);
void write_lock_on_new_term(write_lock *lock, bool had_leader);
void write_lock_withdraw(write_lock *lock); /* this node can finish no write, so others must not wait for it */
void write_lock_stop(write_lock *lock);

#endif
