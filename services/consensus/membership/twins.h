/* Two runs of one disk at the same time: a copy of a node's directory was started elsewhere on the
 * same network. The run that a member is connected with stays the node as long as it lives, and
 * another one isn't let in (docs/internals/membership.md#copies).
 *
 * That it lives is proved by a response: a member asks it after the other one has come. If it responds
 * then, both run. A node that was restarted can't be taken for two: its earlier run ended before. */
#ifndef RQ_CONSENSUS_TWINS_H
#define RQ_CONSENSUS_TWINS_H

#include "context/part.h"
#include "peer/peers.h"

struct twins;
extern const part twins_part;
rq_err twins_init(struct twins *t, node_context *node);

/* Judges a start by the other run of its disk that is connected. GOOD: there is none. LATER: that
 * one was asked whether it lives. OLD_COPY: it does. */
peers_start twins_judge(struct twins *t, const peer_hello *from);
void twins_on_pong(struct twins *t, raft_id from, uint64_t number);

/* Whether this start is to wait: it comes from another address than its node's, and the node may come
 * back there. It was here a moment ago, or this node has only just been started. */
bool twins_may_return(const struct twins *t, const peer_hello *from);

#endif
