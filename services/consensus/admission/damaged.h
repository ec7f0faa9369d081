/* Refuses writes to a database whose copy on this node cannot apply them, because it is damaged or is being repaired
 * (docs/internals/repair.md#repair). The client could get no result from this node, but another node can serve it. */
#ifndef RQ_CONSENSUS_DAMAGED_H
#define RQ_CONSENSUS_DAMAGED_H

#include "admission/refusal.h"
#include "context/context.h"

bool damaged_admits(node_context *node, uint64_t database, uint8_t kind, rq_bytes body, refusal *ret_refusal);

#endif
