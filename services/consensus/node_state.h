/* What gateways and rq-backup are told of this node: its role, who leads, and whether it serves requests. */
#ifndef RQ_CONSENSUS_NODE_STATE_H
#define RQ_CONSENSUS_NODE_STATE_H

#include "node/consensus.h"

struct told *told_new(void); /* NULL: no memory. free() ends it */

void node_state_send(consensus *c, ipc_link *link); /* NULL: to all */

/* Whether they are to be told anew which store answers weak reads by itself, who makes backups, or the
 * clock of the log. What else changes sets c->state_dirty. */
bool node_state_has_changed(consensus *c);

#endif
