/* Passes on, unread, what the gateways of all nodes say to each other: who holds the write lock
 * (services/gateway/cluster/lock_messages.h). */
#ifndef RQ_CONSENSUS_RELAY_H
#define RQ_CONSENSUS_RELAY_H

#include "context/context.h"

rq_err relay_on_word(node_context *node, ipc_link *link, const ipc_frame *frame); /* TURN, from our gateway */
void relay_gateway_gone(const node_context *node);

/* From the peers' callbacks. word: empty: the member, or its gateway, is gone. */
void relay_on_peer(const node_context *node, raft_id from, rq_bytes word);

#endif
