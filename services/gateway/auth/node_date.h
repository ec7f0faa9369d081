/* The date by which this node judges credentials and relative times. If consensus has found this machine's clock to
 * be off, it is that of the other voters, so that all nodes accept the same tokens. */
#ifndef RQ_GATEWAY_NODE_DATE_H
#define RQ_GATEWAY_NODE_DATE_H

#include "base/clock.h"

/* clock_start_us: as in NodeState. */
static inline uint64_t node_date_us(uint64_t clock_start_us) {
        return clock_start_us != 0 ? clock_start_us + rq_clock_mono_us() : rq_clock_wall_us();
}

#endif
