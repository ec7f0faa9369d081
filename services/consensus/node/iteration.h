/* The loop iteration. Input is handled as it arrives, which mostly leaves notes with the driver or a part, and calls
 * node_wake(). Once all ready input is handled, one iteration steps each part in the order of node/parts.h. So all
 * writes that arrived together share one append and one sync. Without input, the earliest deadline starts it. */
#ifndef RQ_CONSENSUS_ITERATION_H
#define RQ_CONSENSUS_ITERATION_H

#include "node/parts.h"

typedef struct iteration {
        const parts *parts;
        rq_timer timer;
        uint64_t timer_us; /* when it fires; UINT64_MAX: it is not set */
} iteration;

/* From now on node_wake() works. Errors: RQ_ENOMEM. */
rq_err iteration_init(iteration *it, const parts *p);
void iteration_done(iteration *it); /* accepts {0} */

void iteration_run(iteration *it);

#endif
