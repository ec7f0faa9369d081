/* What this node remembers of the leaders that it has had, for people and for reads. One line in the journal names
 * each new leader. A warning follows when no leader has been known for long: a change of leader takes some 100 ms,
 * but a majority that is down doesn't come back by itself, and nothing else in this process would say so again. */
#ifndef RQ_CONSENSUS_LEADER_H
#define RQ_CONSENSUS_LEADER_H

#include "context/part.h"

struct leader;
extern const part leader_part;
rq_err leader_init(struct leader *l, node_context *node);

/* To be called whenever there may be another leader, or none. */
void leader_look(struct leader *l);

/* When a leader was heard last, in any term. On a leader: when it heard a majority last. Monotonic;
 * 0: never. */
uint64_t leader_heard_us(const struct leader *l);

bool leader_was_known(const struct leader *l); /* in this run this node has had a leader */
uint64_t leader_changes(const struct leader *l); /* how often another leader or term was noticed since the start */

#endif
