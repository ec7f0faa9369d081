/* Remembers what was committed a few seconds ago, so that a member's lag can be judged by time. A number of entries
 * cannot tell: one large write may take minutes on a thin link. */
#ifndef RQ_CONSENSUS_LAG_CLOCK_H
#define RQ_CONSENSUS_LAG_CLOCK_H

#include "raft/raft_types.h"

enum { LAG_CLOCK_STEP_US = 1000 * 1000, LAG_CLOCK_STEPS = 5 /* as long as /readyz waits */ };

/* {0}: nothing is committed. */
typedef struct lag_clock {
        struct { raft_index commit; uint64_t at_us; } samples[LAG_CLOCK_STEPS + 1]; /* the newest first */
} lag_clock;

void lag_clock_note(lag_clock *c, raft_index commit, uint64_t now_us);
/* A member that lacks this entry is lagging. */
raft_index lag_clock_overdue(const lag_clock *c, uint64_t now_us);

#endif
