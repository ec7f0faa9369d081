/* Passes on, unread, what the gateways of all nodes say to each other: whose turn it is to write
 * (services/gateway/cluster/lock_messages.h). */
#ifndef RQ_CONSENSUS_RELAY_H
#define RQ_CONSENSUS_RELAY_H

#include "node/consensus.h"

rq_err relay_on_word(void *arg, ipc_link *link, const ipc_frame *frame); /* TURN, from our gateway */
void relay_gateway_gone(const consensus *c);

/* From the peers' callbacks. word: empty: the member, or its gateway, is gone. */
void relay_on_peer(const consensus *c, raft_id from, rq_bytes word);

#endif
