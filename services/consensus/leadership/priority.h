/* Returns leadership to the voter with the highest -raft-priority (docs/internals/raft.md#priorities). This part
 * gathers the facts for core/preference.h, has the gateway wait for open transactions, and starts the transfer. */
#ifndef RQ_CONSENSUS_PRIORITY_H
#define RQ_CONSENSUS_PRIORITY_H

#include "context/part.h"
#include "core/preference.h"
#include "leadership/fitness.h"

struct priority;
extern const part priority_part;
rq_err priority_init(struct priority *p, node_context *node, struct fitness *fitness);

/* To be called before a transfer that a client or a drain asks for. Any other transfer counts as one for a fault. */
void priority_note_transfer(struct priority *p, bool is_manual);

/* The `to` for driver_transfer(), if any voter would do. */
raft_id priority_successor(const struct priority *p);

/* As of the last second. PREFERENCE_NONE unless this node leads. */
const preference_decision *priority_decision(const struct priority *p);

void priority_on_peer(struct priority *p, const peer_preference *message);
rq_err priority_on_gateway(struct priority *p, ipc_link *link, const ipc_frame *frame); /* HANDOVER */

#endif
