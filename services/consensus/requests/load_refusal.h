/* This node's store wants a load to be given up. The whole cluster does that, since a load is on all nodes or on none.
 * If it can't be proposed now, the store asks again. */
#ifndef RQ_CONSENSUS_LOAD_REFUSAL_H
#define RQ_CONSENSUS_LOAD_REFUSAL_H

#include "context/context.h"
#include "load_chunk.h"

void load_refusal_for_space(node_context *node, uint64_t database, uint64_t group, uint32_t needed_mib,
                            uint32_t free_mib);

void load_refusal_for_silence(node_context *node, uint64_t database, uint64_t group, load_silence cause);

#endif
