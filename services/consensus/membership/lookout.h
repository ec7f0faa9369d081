/* Nobody calls a read replica, yet one of them may have recovered the cluster, or have become its only voter. A node
 * that has reason to suspect this looks at their addresses: a voter once, if it finds no leader at its start, and a
 * replica slowly, for as long as it reaches no voter. */
#ifndef RQ_CONSENSUS_LOOKOUT_H
#define RQ_CONSENSUS_LOOKOUT_H

#include "context/context.h"
#include "context/part.h"

struct lookout;
extern const part lookout_part;
rq_err lookout_init(struct lookout *l, node_context *node);

/* Whether this node is a read replica that has reached no voter for some time. */
bool lookout_is_stranded(const struct lookout *l);

#endif
