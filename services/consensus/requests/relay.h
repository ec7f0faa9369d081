/* Passes on, unread, what the gateways of all nodes say to each other: who holds the write lock
 * (services/gateway/cluster/lock_messages.h). The envelope of a message to the voters also operates lock_gate.h.
 * Read replicas have no connection with each other, so their messages take a detour through the leader. */
#ifndef RQ_CONSENSUS_RELAY_H
#define RQ_CONSENSUS_RELAY_H

#include "context/part.h"
#include "requests/lock_gate.h"

struct relay;
extern const part relay_part;
rq_err relay_init(struct relay *r, node_context *node, struct lock_gate *lock_gate);

rq_err relay_on_word(struct relay *r, ipc_link *link, const ipc_frame *frame); /* TURN, from our gateway */
void relay_gateway_gone(struct relay *r);

/* From the peers' callbacks. word: empty: the member, or its gateway, is gone. */
void relay_on_peer(struct relay *r, raft_id from, rq_bytes word);
/* Passes a member's write to the gate, and tells the gateway if it has to wait. */
void relay_on_forward(struct relay *r, const driver_forward *forward);

#endif
