/* Verifies this node's unverified copies (docs/internals/repair.md#verification): all databases after an unverified
 * snapshot, or a single one after its repair. As soon as an independent copy can be reached, the node compares all
 * rows. If they agree, the copy gets a vote of its own. The forks of a diverged database are compared likewise.
 * This part has no deadline: those of divergence.h and of a running comparison suffice. */
#ifndef RQ_CONSENSUS_COPY_CHECK_H
#define RQ_CONSENSUS_COPY_CHECK_H

#include "compare/comparison.h"
#include "compare/divergence.h"
#include "compare/stuck.h"
#include "context/part.h"
#include "snapshot/snapshot_in.h"

struct copy_check;
extern const part copy_check_part;
rq_err copy_check_init(struct copy_check *k, node_context *node, struct comparison *comparison,
                       const struct divergence *divergence, const struct snapshot_receipt *snapshot_receipt,
                       const struct stuck *stuck);

#endif
