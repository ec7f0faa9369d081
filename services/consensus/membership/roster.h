/* Keeps the connections, and what is recorded of each member, in step with the membership. Derives the cluster's
 * feature level (hazard 30): the lowest that any member has announced in HELLO. A member's last announcement is on disk
 * (old_copies.h), and counts until it announces another level or is removed.
 *
 * A member that this node has never met counts as current. Otherwise one member that is down would block what all
 * others support. If it runs an older build, it stops at the first entry that it doesn't know, and logs that. */
#ifndef RQ_CONSENSUS_ROSTER_H
#define RQ_CONSENSUS_ROSTER_H

#include "context/part.h"
#include "membership/left_behind.h"
#include "membership/old_copies.h"

struct roster;
extern const part roster_part;
rq_err roster_init(struct roster *r, node_context *node, struct left_behind *left_behind,
                   struct old_copies *old_copies);

/* To be called when the membership has changed. */
void roster_update(struct roster *r);

/* Sets driver_feature_level(). To be called when a member may have announced another level. */
void roster_update_level(struct roster *r);

/* The cluster's level. *ret_oldest: the ID of a node that has it. */
uint32_t roster_lowest_level(const struct roster *r, const char **ret_oldest);

/* A member that isn't known to understand a witness among the members (level 4); NULL: all do. Here one that was
 * never met counts as old: it could not read the entry, and its vote would be missing. */
const member *roster_lacks_witness(const struct roster *r, const membership *m);

/* The index of the latest configuration entry that this node knows of. */
raft_index roster_configuration_index(const node_context *node);

/* What to do with a node of this cluster that isn't a member as far as this node knows. */
peers_stranger roster_judge_stranger(struct roster *r, const peer_hello *from);

#endif
