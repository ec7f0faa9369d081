/* This node's store has no room for the load that is under way. Then the cluster gives the load up,
 * since a load is on all nodes or on none. */
#ifndef RQ_CONSENSUS_LOAD_REFUSAL_H
#define RQ_CONSENSUS_LOAD_REFUSAL_H

#include "node/consensus.h"

/* Proposes that. If it can't be proposed now, the store asks again with a later piece. */
void load_refusal_propose(consensus *c, uint64_t database, uint64_t group, uint32_t needed_mib, uint32_t free_mib);

#endif
