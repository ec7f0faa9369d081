/* Orders this node's writes to a database so that transactions rarely conflict. Only waiting and the choice of ids
 * depend on this component: the log alone decides whether a transaction commits
 * (docs/internals/transactions.md#commit).
 *
 *   writer                      before it runs                        before its entry is proposed
 *   --------------------------  ------------------------------------  -----------------------------------------
 *   plain write                                                       waits for the lock's release. An insert
 *                                                                     also joins the commit queue, if there is one
 *   deferred transaction        takes the lock briefly at a           waits for the lock's release
 *                               contended insert
 *   immediate transaction       takes the lock
 *   concurrent transaction      at its first insert, waits for the    waits for earlier members of the queue
 *                               lock's release and joins the queue
 *
 * A concurrent transaction takes the lock instead at a follower, for a schema change, and after conflicts. A slow
 * deferred one also takes it after conflicts. The lock's holder starts when the queue is drained.
 *
 *   writers.c               the table above
 *   write_lock.c            one database's lock, and the waits for it and for its queue
 *   contention.c            who takes the lock after conflicts, and for how long
 *   core/lock_machine.c     the lock's states
 *   core/commit_queue.c     the members' states, floors and order
 *   lock_coordinator.c      the leader's part
 *   lock_pause.c            waits for transactions before a planned change of the leader
 *   write_locks.c           all databases' locks, and silent processes */
#ifndef RQ_GATEWAY_WRITERS_H
#define RQ_GATEWAY_WRITERS_H

#include "cluster/operation.h"

/* Each of these sends a step of the exchange's transaction, now or later. The request's `done` gets the result. */
void writers_begin(exchange *ex); /* by the request's begin_mode and writes */
void writers_run(exchange *ex);   /* by the request's writes */
/* The store has refused the step with NEEDS_LOCK. It is sent again, even if the lock can't be had. */
void writers_run_locked(exchange *ex);

/* After a step that has left its transaction open. status: of its result; NULL: it has none. */
void writers_note_step(const exchange *ex, const result_status *status);

void writers_note_commit(const exchange *ex); /* its client has asked for it */

/* For a conflict, before writers_end(): the remedy, as a constant sentence without its full stop, or NULL. */
const char *writers_advice(const exchange *ex);
/* Whether the transaction has lost its place in the commit queue. */
bool writers_was_overtaken(const exchange *ex);

typedef enum writer_end {
        WRITER_COMMITTED,  /* this node has applied its entry */
        WRITER_CONFLICTED, /* likewise */
        WRITER_ENDED,      /* in any other way */
        WRITER_ROLLED_BACK, /* a step of it may still wait, or its commit may be in progress */
} writer_end;

/* Gives up the transaction's lock, its request for it, and its place. */
void writers_end(gateway *gw, uint64_t database, const rq_uuid *transaction, writer_end how);

/* Takes the lock for its transaction. True: it has the lock, or its time is over. False: `again` is called. */
bool writers_take_lock(exchange *ex, void (*again)(exchange *ex));
void writers_prolong_lock(const exchange *ex); /* if it has it: write_lock_prolong() */

/* For an entry that is about to be proposed. True: it waits, and `again` is called, at the latest at its deadline. */
bool writers_hold_back(exchange *ex, void (*again)(exchange *ex));
/* Whether ex would wait for a transaction that may belong to a dropped database. */
bool writers_may_stall(const exchange *ex);

/* To be called when a write has an outcome, or its exchange ends. */
void writers_leave_queue(exchange *ex);
static inline void writers_end_write(exchange *ex) {
        if (ex->op->writer.queue_key != 0)
                writers_leave_queue(ex);
}

#endif
