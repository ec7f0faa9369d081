/* Compares the content of the nodes' databases, one piece at a time (docs/internals/repair.md#comparison). The
 * leader puts an entry into the log that names a piece. Each store digests that piece as it is
 * right after the entry. Each node then compares what all of them say (divergence.h). Every node
 * knows from its own store where the next piece begins, so that another leader can continue there. If
 * a node differs and stays as it is, the first row that differs is searched for by halves, and
 * named.
 *
 * A piece is as large as can be digested in some 50 ms. The next piece waits for 200 times the CPU
 * time that the last one took on the leader, or 500 times while clients write. When the whole
 * database was compared, it begins again: after some seconds if anything was written, else after a
 * day. */
#ifndef RQ_CONSENSUS_DIGESTS_H
#define RQ_CONSENSUS_DIGESTS_H

#include "compare/comparison.h"
#include "compare/divergence.h"
#include "context/part.h"
#include "ipc/ipc_link.h"

struct digests;
extern const part digests_part;
rq_err digests_init(struct digests *d, node_context *node, struct comparison *comparison,
                    struct divergence *divergence);

/* A digest from the store. Errors: RQ_EPROTO: close the link. */
rq_err digests_on_digest(struct digests *d, const ipc_frame *frame);
/* Whether some node runs a full comparison (comparison.h), which waits for this store at every piece. */
bool digests_are_awaited(const struct digests *d, uint64_t now_us);

#endif
