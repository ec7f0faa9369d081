/* Carries messages between this node's store and those of other members, and tells the store which members it can
 * reach. Stores use this to repair a database (docs/internals/repair.md#repair). It needs no leader. A message is
 * dropped if its receiver is unreachable or a queue is full. This part has no deadline: that of divergence.h
 * suffices. */
#ifndef RQ_CONSENSUS_STORE_RELAY_H
#define RQ_CONSENSUS_STORE_RELAY_H

#include "compare/divergence.h"
#include "context/part.h"

struct store_relay;
extern const part store_relay_part;
rq_err store_relay_init(struct store_relay *r, node_context *node, const struct divergence *divergence);

/* RELAY. Errors: RQ_EPROTO. */
rq_err store_relay_on_store(struct store_relay *r, const ipc_frame *frame);
void store_relay_on_peer(struct store_relay *r, raft_id from, rq_bytes message);

void store_relay_on_hello(struct store_relay *r); /* a member has connected or disconnected */
void store_relay_store_gone(struct store_relay *r);

#endif
