/* Holds back the writes of read replicas at the leader, while a transaction has the database's write lock. Voters hold
 * back their own writes, which costs the lock a round trip to each of them. Replicas may be far away, so they are not
 * asked (docs/internals/transactions.md#read-replicas).
 *
 * To a replica, the gate looks like a connection that delays or loses forwards, but keeps their order
 * (core/proposals.h). A held write is discarded if later ones have waited for it too long, and the replica sends it
 * again. Only conflicts depend on the gate, so it lets a write pass if memory is short. */
#ifndef RQ_CONSENSUS_LOCK_GATE_H
#define RQ_CONSENSUS_LOCK_GATE_H

#include "context/part.h"
#include "requests/requests.h"

struct lock_gate;
extern const part lock_gate_part;
rq_err lock_gate_init(struct lock_gate *g, node_context *node, struct requests *requests);

/* From now on, only this member's writes to the database pass; 0: all do. A gate opens by itself unless the call is
 * repeated, because the gateway may have stopped. */
void lock_gate_set(struct lock_gate *g, uint64_t database, raft_id holder);

/* Passes a forward to requests_on_forward(), now or later. True: it waits for the lock of *ret_database. */
bool lock_gate_on_forward(struct lock_gate *g, const driver_forward *forward, uint64_t *ret_database);

/* The index of the last write that a replica has sent through the gate; UINT64_MAX: it has none yet, but will in this
 * iteration. */
raft_index lock_gate_passed_index(const struct lock_gate *g);

#endif
