/* Protects the log of a node that starts after the other nodes of a peers.json have elected a leader
 * (docs/internals/membership.md#recovery). Its last entries may have been acknowledged although it doesn't know that
 * they are committed. If the new leader lacks them, this node refuses to follow, and raises the alarm log_ahead. */
#ifndef RQ_CONSENSUS_LATE_NODE_H
#define RQ_CONSENSUS_LATE_NODE_H

#include "context/part.h"

struct late_node;
extern const part late_node_part;
rq_err late_node_init(struct late_node *l, node_context *node);

/* Whether a request for a vote must be dropped for now: a connected voter has a longer log, and should lead. */
bool late_node_defers_vote(struct late_node *l, const raft_message *message);

/* Whether the message must be dropped, because it would overwrite such entries. records: not sealed, not verified. */
bool late_node_refuses_append(struct late_node *l, const raft_message *message, rq_bytes records);

/* Likewise for a snapshot whose last entry has this term. */
bool late_node_refuses_snapshot(struct late_node *l, raft_term term);

/* To be called when the Raft core has rejected an append that contradicts committed entries. */
void late_node_on_contradiction(struct late_node *l, const raft_message *append);

bool late_node_is_ahead(const struct late_node *l);

#endif
