/* What a log entry asks of the members' builds, by its kind and its body. Pure. */
#ifndef RQ_CONSENSUS_FEATURES_H
#define RQ_CONSENSUS_FEATURES_H

#include "arena.h"
#include "record.h"

typedef struct feature {
        uint32_t level;   /* all members must have it */
        const char *what; /* completes "before ..." in a refusal */
} feature;

/* The feature with the highest level that the entry uses. SQL that only mentions BEGIN, as a trigger does, counts as a
 * transaction. Allocates from arena, which the caller resets. */
feature feature_needed(uint8_t kind, rq_bytes body, rq_arena *arena);

#endif
