/* Entries that no node applies, by agreement (hazard 3, docs/internals/repair.md#poison-entries): the body of a
 * RECORD_CONTROL that says so, and the list of all in a log.
 *
 *   0  u32 what: 1, left out   4  u32 why: 0, it ends the store; 1, no disk has room for it   8  u64 index of the entry
 * Little-endian. Another `what` is RQ_EVERSION. */
#ifndef RQ_PROTO_LEFT_OUT_H
#define RQ_PROTO_LEFT_OUT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/bytes.h"
#include "base/err.h"

enum { LEFT_OUT_BYTES = 16 };

void left_out_encode(uint8_t out[static LEFT_OUT_BYTES], uint64_t index, bool for_room);
/* Errors: RQ_EPROTO (size, or 0), RQ_EVERSION. */
rq_err left_out_decode(rq_bytes body, uint64_t *ret_index, bool *ret_for_room);

typedef struct left_out {
        uint64_t index, by_index; /* the entry; and the one that says so, behind it */
        bool for_room;            /* since no disk has room for it */
} left_out;

/* In the order of the log. {0} is empty. */
typedef struct left_outs {
        left_out *v;
        size_t count, capacity;
} left_outs;
void left_outs_done(left_outs *list);

/* Room for so many more, so that adding them can't fail. Errors: RQ_ENOMEM. */
rq_err left_outs_reserve(left_outs *list, size_t more);

/* The entry `record` (encoded, checked) is now in the log: it counts if it is such a control record. Room must have
 * been reserved. */
void left_outs_add_record(left_outs *list, const uint8_t *record);

/* Entries from by_index on are replaced; entries up to by_index aren't needed any more. */
void left_outs_truncate(left_outs *list, uint64_t by_index);
void left_outs_compact(left_outs *list, uint64_t by_index);

#endif
