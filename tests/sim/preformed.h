/* Except in life mode, a run begins with a cluster that exists already, so that all of its steps go to Raft, snapshots
 * and comparisons. Its members are changed directly at the leader's driver, also in ways that steering would refuse. */
#ifndef RQ_SIM_PREFORMED_H
#define RQ_SIM_PREFORMED_H

#include "node.h"

/* Writes the directories. The nodes after the founders know the cluster, but are not members. */
void preformed_create(world *w);

/* Errors: those of driver_configure(). */
rq_err preformed_configure(world *w, sim_node *leader, const membership *target);

/* A node that was told of its removal stays out until it is restarted. Does that for nodes that are listed again. */
void preformed_on_tick(world *w);

#endif
