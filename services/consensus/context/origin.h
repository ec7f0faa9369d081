/* Keeps node_store.origin, which says whose unverified copy this node's database is, equal to its file.
 * core/outcomes.h defines the values. */
#ifndef RQ_CONSENSUS_NODE_ORIGIN_H
#define RQ_CONSENSUS_NODE_ORIGIN_H

#include "context/context.h"

/* Reads the file. If it is unreadable, the origin is ORIGIN_UNKNOWN. */
void origin_load(node_context *node);

/* Durable on return. Errors are logged, and leave the origin as it was. */
rq_err origin_set(node_context *node, uint32_t origin);

/* The origin that an unverified copy of this node's database has. Never ORIGIN_NONE. */
uint32_t origin_of_copy(const node_context *node);

/* The node ID of the member that an origin names, borrowed until the next iteration. NULL: no member has it. */
const char *origin_name(const node_context *node, uint32_t origin);

#endif
