/* Refuses writes to a database whose copy on this node cannot apply them, because it is damaged or is being repaired
 * (docs/internals/repair.md#repair). The client could get no result from this node, but another node can serve it. */
#ifndef RQ_CONSENSUS_DAMAGED_H
#define RQ_CONSENSUS_DAMAGED_H

#include "admission/refusal.h"
#include "context/part.h"

struct damaged;
extern const part damaged_part;
rq_err damaged_init(struct damaged *d, node_context *node);

/* Copies RepairState.unwritable. Errors: RQ_EPROTO (too many, or not ascending). */
rq_err damaged_set(struct damaged *d, const uint64_t *databases, size_t count);

bool damaged_admits(const struct damaged *d, uint64_t database, uint8_t kind, rq_bytes body, refusal *ret_refusal);

#endif
