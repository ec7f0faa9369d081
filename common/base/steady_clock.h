/* Ages that a wrong clock cannot inflate (docs/clocks.md).
 *
 * Consecutive log entries are never more than STEADY_JUMP_US apart, because an idle leader appends one. A larger step
 * is therefore a *jump*: time that no leader saw pass. Either the cluster was down, or a clock is wrong, and nobody can
 * tell which. The leader logs each jump, and each reset of the clock, as an entry of its own, so all nodes have the
 * same list. The age of a date leaves out the jumps that followed it, until an operator confirms them.
 *
 * The store keeps this state in its catalog. It reports it to consensus in Applied.clock, which passes it to the other
 * services in NodeState.clock: read that with steady_clock_decode(). Until then use {0}, by which nothing is old.
 * Everything that is deleted by age must ask steady_clock_cutoff_us(), never the wall clock. */
#ifndef RQ_BASE_STEADY_CLOCK_H
#define RQ_BASE_STEADY_CLOCK_H

#include <stdbool.h>
#include <stdint.h>

#include "base/bytes.h"

/* Outcomes of log entries depend on these two, so a change needs a new feature level. */
#define STEADY_JUMP_US (UINT64_C(3600) * 1000 * 1000)
enum { STEADY_JUMPS_MAX = 32 }; /* beyond that, the shortest one counts as confirmed */

enum { STEADY_CLOCK_BYTES_MAX = 16 + 16 * STEADY_JUMPS_MAX };

typedef struct steady_jump { uint64_t from_us, to_us; } steady_jump;

typedef struct steady_clock {
        /* The sum of all steps. The entry clock minus this is *cluster time*, which neither jumps nor falls. */
        int64_t lag_us;
        /* The clock of a recent entry, minus this machine's monotonic clock when the store got it. 0: not known. It is
         * no part of the replicated state. */
        int64_t start_us;
        uint32_t count;
        steady_jump jumps[STEADY_JUMPS_MAX]; /* not confirmed; in order, and disjoint */
} steady_clock;

static inline bool steady_clock_is_jump(uint64_t from_us, uint64_t to_us) {
        return to_us > from_us && to_us - from_us > STEADY_JUMP_US;
}

/* The entry clock was set, in either direction. Setting it back cancels the jumps that it undoes. */
void steady_clock_step(steady_clock *c, uint64_t from_us, uint64_t to_us);

/* The date at which the period from since_us to until_us has really passed: until_us, deferred by the jumps. */
uint64_t steady_clock_due_us(const steady_clock *c, uint64_t since_us, uint64_t until_us);

/* The inverse: at the date now_us, what is dated before the result is older than period_us. 0: nothing is. */
uint64_t steady_clock_cutoff_at(const steady_clock *c, uint64_t now_us, uint64_t period_us);

/* The same as of now. That is this machine's wall clock, but no later than the log's clock can be without a jump. */
uint64_t steady_clock_cutoff_us(const steady_clock *c, uint64_t period_us);

/* 0 i64 lag_us, 8 i64 start_us, 16 the jumps as pairs of u64; little-endian. Returns bytes of `out`. */
rq_bytes steady_clock_encode(const steady_clock *c, uint8_t out[static STEADY_CLOCK_BYTES_MAX]);
/* No bytes are {0}. False: they are malformed. */
bool steady_clock_decode(rq_bytes bytes, steady_clock *ret_clock);

#endif
