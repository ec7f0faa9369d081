/* What is wrong with the other members, in the words of their gateways, so that who looks at one node sees the whole
 * cluster. Nobody is asked before somebody looks at this node's status: then the others are, and their responses appear
 * in the next look. What a list says is no business of consensus. */
#ifndef RQ_CONSENSUS_MEMBER_ALARMS_H
#define RQ_CONSENSUS_MEMBER_ALARMS_H

#include "base/bytes.h"
#include "base/err.h"
#include "context/part.h"
#include "ipc/ipc_link.h"
#include "raft/raft_types.h"

struct member_alarms;
extern const part member_alarms_part;
rq_err member_alarms_init(struct member_alarms *a, node_context *node);

void member_alarms_ask(struct member_alarms *a);
void member_alarms_on_peer(struct member_alarms *a, raft_id from, bool asks, rq_bytes list);
/* ALARMS, from our gateway. */
rq_err member_alarms_on_own(struct member_alarms *a, ipc_link *link, const ipc_frame *frame);

/* JSON, borrowed until the next iteration; empty: it hasn't said anything lately. */
rq_bytes member_alarms_of(const struct member_alarms *a, raft_id id);

#endif
