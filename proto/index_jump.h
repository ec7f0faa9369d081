/* Jumps of the log index (docs/internals/log.md#index-jumps). A cluster that continues from a recovery or a backup has
 * lost the end of its history, but clients still hold positions in it. So its next entry skips all indexes that the
 * lost history could have used. That entry is a RECORD_CATALOG, and the catalog keeps the gap. */
#ifndef RQ_PROTO_INDEX_JUMP_H
#define RQ_PROTO_INDEX_JUMP_H

#include <stdbool.h>

#include "base/bytes.h"

/* --- terms ------------------------------------------------------------------------------------ */

enum { RECOVERY_TERMS = 1000000 };

/* The term with which a recovery continues. It is above all that the old cluster may have reached without this node,
 * and round, so that all survivors choose the same. */
static inline uint64_t recovery_next_term(uint64_t term) {
        return ((term + RECOVERY_TERMS / 2) / RECOVERY_TERMS + 1) * RECOVERY_TERMS;
}

/* The term in which the latest recovery up to this term began; 0: there was none. */
static inline uint64_t recovery_term(uint64_t term) { return term - term % RECOVERY_TERMS; }

/* --- the record ------------------------------------------------------------------------------- */

/* How many indexes to skip after the last one. 0: no index is left to jump to. */
uint64_t index_jump_skipped(uint64_t last_index, uint64_t wall_us, uint64_t random);

/* Whether only a jump can have brought a log to this index. */
static inline bool index_has_jumped(uint64_t index) { return index >= UINT64_C(1) << 36; }

rq_bytes index_jump_body(void);
/* Whether this proposal asks the leader for a jump. */
bool index_jump_is_asked(uint8_t kind, rq_bytes body);

/* --- the gaps --------------------------------------------------------------------------------- */

enum { INDEX_GAPS_MAX = 64 }; /* beyond that, the oldest two become one */

/* No entry has an index between these two. */
typedef struct index_gap { uint64_t before, after; } index_gap;

/* {0} is empty. */
typedef struct index_gaps {
        index_gap v[INDEX_GAPS_MAX]; /* in log order */
        size_t count;
} index_gaps;

/* False: it is no gap, or doesn't follow the others. */
bool index_gaps_add(index_gaps *gaps, index_gap gap);
/* The gap that contains this index; NULL: none does. */
const index_gap *index_gaps_find(const index_gaps *gaps, uint64_t index);
/* Likewise for the last entry that a reader of changes has seen, if it continues at this position. */
const index_gap *index_gaps_find_position(const index_gaps *gaps, uint64_t index, uint64_t sequence);

#define INDEX_GAP_TEXT \
        "this position belongs to a history that was lost in a recovery or restore, or to another cluster"

#endif
