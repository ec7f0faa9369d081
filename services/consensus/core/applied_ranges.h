/* What a store with named databases has applied beyond its first gap (Applied in proto/consensus.proto). */
#ifndef RQ_CONSENSUS_CORE_APPLIED_RANGES_H
#define RQ_CONSENSUS_CORE_APPLIED_RANGES_H

#include <stddef.h>

#include "raft/raft_types.h"

enum { APPLIED_RANGES_MAX = 64 };

typedef struct applied_range { uint64_t database; raft_index next; } applied_range;

typedef struct applied_ranges {
        raft_index taken;
        raft_index until;   /* entries up to it are applied, except those of a listed database from its next one on */
        raft_index skipped; /* entries up to it may have no result */
        size_t count;
        applied_range v[APPLIED_RANGES_MAX];
} applied_ranges;

#endif
