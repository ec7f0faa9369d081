/* The read horizon: an index beyond which no store of the cluster has made anything of one database visible. A store
 * whose writer is busy with a long entry requests it, and serves weak and linearizable reads at that index instead of
 * the commit index (docs/internals/reads.md#horizon). The leader determines it by polling all members. Any message may
 * be lost: the store repeats its request. */
#ifndef RQ_CONSENSUS_HORIZON_H
#define RQ_CONSENSUS_HORIZON_H

#include "context/part.h"

struct horizon;
extern const part horizon_part;
rq_err horizon_init(struct horizon *h, node_context *node);

/* Frames of this node's store: HORIZON, and the response to VISIBLE. Errors: RQ_EPROTO. */
rq_err horizon_on_request(struct horizon *h, const ipc_frame *frame);
rq_err horizon_on_visible(struct horizon *h, const ipc_frame *frame);

void horizon_on_peer(struct horizon *h, const peer_horizon *message);

#endif
