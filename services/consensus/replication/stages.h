/* How long writes take on their way through consensus. Measured once per iteration, for one group of entries at a
 * time: what goes with them takes as long. */
#ifndef RQ_CONSENSUS_STAGES_H
#define RQ_CONSENSUS_STAGES_H

#include "base/histogram.h"
#include "context/part.h"
#include "raft/raft_types.h"

struct stages;
extern const part stages_part;
rq_err stages_init(struct stages *s, node_context *node);

struct stages {
        node_context *node;

        rq_histogram propose;    /* from a write's arrival until it stands in the log, or is on its way to the leader */
        rq_histogram replicate;  /* of the leader: from then on until a majority has made it durable */
        uint64_t asked_ns;       /* when the first write of this iteration came; 0: none did */
        raft_index watched;      /* the entry whose commit is waited for; 0: none */
        uint64_t watched_ns;
};

void stages_asked(struct stages *s); /* a write has come */

void stages_advance(struct stages *s); /* the core has stepped */

#endif
