/* A node whose own address isn't the one that its log lists. It has moved, or its directory is a copy
 * of one whose node runs on where it was. Before it calls anybody at the addresses of its log, it
 * checks who responds at its own former one:
 *
 * - a run of its own disk: then it is a copy, which takes no part (old_copies.h);
 * - another node, or nobody for as long as a restart takes: it has moved.
 *
 * If -join names none of the addresses of the log, all nodes have moved, and it finds them by -join
 * alone, without waiting: at the addresses of the log there may be the cluster that they are copies
 * of.
 *
 * With a leader it is in a cluster, and the question is settled. */
#ifndef RQ_CONSENSUS_FORMER_ADDRESS_H
#define RQ_CONSENSUS_FORMER_ADDRESS_H

#include "context/part.h"
#include "membership/old_copies.h"
#include "peer/peers.h"

struct former_address;
extern const part former_address_part;
rq_err former_address_init(struct former_address *f, node_context *node, struct old_copies *old_copies);

/* To be called when the log was read, before the peers know the members. */
void former_address_begin(struct former_address *f);

void former_address_on_twin(struct former_address *f, const peer_hello *twin);

#endif
