#include "index_jump.h"

#include <string.h>

#include "catalog.h"
#include "wire.h"

/* The target follows the date, and faster than any log grows. A later recovery therefore lands above all indexes that
 * an earlier one has reached, even if it knows nothing of that one. */
#define EPOCH_US        UINT64_C(1767225600000000) /* 2026-01-01 */
#define INDEXES_PER_US  4
#define INDEX_MAX       (UINT64_C(1) << 53)        /* JavaScript's numbers are exact below it */
#define DATED_INDEX_MAX (INDEX_MAX - (UINT64_C(1) << 48))
#define DATED_SKIP_MIN  (UINT64_C(1) << 22)
/* With a wrong date, the jump is so long, plus a random part below this. */
#define UNDATED_SKIP    (UINT64_C(1) << 36)

uint64_t index_jump_skipped(uint64_t last_index, uint64_t wall_us, uint64_t random) {
        const bool has_date = wall_us > EPOCH_US && wall_us - EPOCH_US < DATED_INDEX_MAX / INDEXES_PER_US;
        const uint64_t dated = has_date ? (wall_us - EPOCH_US) * INDEXES_PER_US : 0;
        if (dated > last_index && dated - last_index > DATED_SKIP_MIN)
                return dated - last_index - 1;
        return last_index < INDEX_MAX - 4 * UNDATED_SKIP ? UNDATED_SKIP + random % UNDATED_SKIP : 0;
}

rq_bytes index_jump_body(void) {
        enum { OPERATION_FIELD = 2 };
        static const uint8_t body[] = { OPERATION_FIELD << 3 | WIRE_VARINT, RQ__CATALOG_CHANGE__OPERATION__JUMP };
        return rq_bytes_of(body, sizeof body);
}

bool index_jump_is_asked(uint8_t kind, rq_bytes body) {
        return kind == RECORD_CATALOG && catalog_operation_of(body) == RQ__CATALOG_CHANGE__OPERATION__JUMP;
}

bool index_gaps_add(index_gaps *gaps, index_gap gap) {
        if (gap.after <= gap.before || (gaps->count > 0 && gap.before < gaps->v[gaps->count - 1].after))
                return false;
        if (gaps->count == INDEX_GAPS_MAX) {
                gaps->v[1].before = gaps->v[0].before;
                memmove(gaps->v, gaps->v + 1, --gaps->count * sizeof gaps->v[0]);
        }
        gaps->v[gaps->count++] = gap;
        return true;
}

const index_gap *index_gaps_find(const index_gaps *gaps, uint64_t index) {
        for (size_t i = 0; i < gaps->count; i++)
                if (gaps->v[i].before < index && index < gaps->v[i].after)
                        return &gaps->v[i];
        return NULL;
}

const index_gap *index_gaps_find_position(const index_gaps *gaps, uint64_t index, uint64_t sequence) {
        const index_gap *gap = index == 0 ? NULL : index_gaps_find(gaps, sequence > 0 ? index : index - 1);
        return gap != NULL && index < gap->after ? gap : NULL; /* the jump's own index may be the oldest position */
}
