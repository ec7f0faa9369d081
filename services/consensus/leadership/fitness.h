/* A follower with a -raft-priority above 0 tells the leader each second whether it could lead. Only the follower knows
 * its faults, and whether it is drained. */
#ifndef RQ_CONSENSUS_FITNESS_H
#define RQ_CONSENSUS_FITNESS_H

#include "cluster/clocks.h"
#include "compare/divergence.h"
#include "compare/stuck.h"
#include "context/part.h"
#include "replication/feed.h"
#include "replication/replication.h"
#include "storage/storage.h"

enum { FITNESS_REPORT_US = 1000 * 1000 };

struct fitness;
extern const part fitness_part;
rq_err fitness_init(struct fitness *f, node_context *node, const struct clocks *clocks,
                    const struct divergence *divergence, const struct feed *feed,
                    const struct replication *replication, struct storage *storage, const struct stuck *stuck);

/* The gateway has responded, or has begun to drain. */
void fitness_on_gateway(struct fitness *f, bool is_drained);
/* This leader hands over because of a fault, which it may not notice as a follower. */
void fitness_note_fault(struct fitness *f);

/* Sends HANDOVER to the gateway; see consensus.proto. */
void fitness_ask_gateway(const node_context *node, uint64_t request_id, uint64_t pause_us);

#endif
