/* What gateways and rq-backup are told of this node: its role, who leads, and whether it serves requests. */
#ifndef RQ_CONSENSUS_NODE_STATE_H
#define RQ_CONSENSUS_NODE_STATE_H

#include "admission/admission.h"
#include "cluster/backups.h"
#include "cluster/clocks.h"
#include "cluster/leader.h"
#include "context/part.h"
#include "membership/old_copies.h"
#include "replication/feed.h"

struct node_state;
extern const part node_state_part;
rq_err node_state_init(struct node_state *s, node_context *node, const struct admission *admission,
                       const struct backups *backups, const struct clocks *clocks, const struct feed *feed,
                       struct leader *leader, const struct old_copies *old_copies);

void node_state_send(struct node_state *s, ipc_link *link); /* NULL: to all */
/* Tells the gateways of a new term now, instead of at the end of the iteration. */
void node_state_send_term(struct node_state *s);

#endif
