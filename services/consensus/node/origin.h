/* Keeps c->origin, which says whose unverified copy this node's database is, equal to its file. core/outcomes.h defines
 * the values. */
#ifndef RQ_CONSENSUS_NODE_ORIGIN_H
#define RQ_CONSENSUS_NODE_ORIGIN_H

#include "node/consensus.h"

/* Reads the file. If it is unreadable, the origin is ORIGIN_UNKNOWN. */
void origin_load(consensus *c);

/* Durable on return. Errors are logged, and leave c->origin as it was. */
rq_err origin_set(consensus *c, uint32_t origin);

/* The origin that an unverified copy of this node's database has. Never ORIGIN_NONE. */
uint32_t origin_of_copy(const consensus *c);

/* The node ID of the member that an origin names, borrowed until the next turn. NULL: no member has it. */
const char *origin_name(const consensus *c, uint32_t origin);

#endif
