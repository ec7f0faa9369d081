/* An entry that a store can't get past. Each member tells its leader, and the leader asks the
 * others. Then one of two things happens (core/obstacles.h, docs/internals/repair.md#poison-entries). Either all nodes
 * leave the entry out, by a record of the log. Or the entry stands, and the store gets another
 * node's database. */
#ifndef RQ_CONSENSUS_STUCK_H
#define RQ_CONSENSUS_STUCK_H

#include "consensus.pb-c.h"
#include "context/part.h"

struct stuck;
extern const part stuck_part;
rq_err stuck_init(struct stuck *s, node_context *node);

/* Whether this node's store is at such an entry. */
bool stuck_is_here(const struct stuck *s);

/* Whether this leader waits for this member, which is down. All members that are there can't apply
 * the entry. If the absent one is removed, they leave the entry out. */
bool stuck_waits_for(const struct stuck *s, raft_id id);

/* Messages of this node's own store. With FETCH it starts over, and says once more whether it is
 * stuck. */
void stuck_on_fetch(struct stuck *s);
void stuck_on_store(struct stuck *s, raft_index index, Rq__Stuck__Why why);

void stuck_on_obstacle(struct stuck *s, const peer_obstacle *said);

/* To be called before records are sent to the store: tells it which of them it isn't to apply.
 * Errors: RQ_EAGAIN (it may have applied one, and gets another node's database); those of ipc_link_send(). */
rq_err stuck_tell_store(struct stuck *s, ipc_link *store);

#endif
