/* What all members must know before it may be in the log (hazard 30). An older build stops at an
 * entry that it doesn't know, or, worse, takes it for less than it is. Each node says its feature
 * level in HELLO. An entry is refused until all members have said that they know what it needs.
 * Both the node that is asked and the leader refuse it. What a member said last is on disk
 * (old_copies.h). It counts until the member says something else, or isn't a member any more.
 *
 * A member that this node has never met counts as new. Otherwise one member that is down would be
 * enough to refuse what all others know. If it is an older build, it stops at such an entry when it
 * comes back, and says so.
 *
 * proto/feature_levels.h lists the levels, and features.h says which one an entry needs. */
#ifndef RQ_CONSENSUS_FEATURE_LEVEL_H
#define RQ_CONSENSUS_FEATURE_LEVEL_H

#include "membership/features.h"
#include "node/consensus.h"

/* Tells the driver the lowest level that any member has said, this node included
 * (driver_feature_level()). To be called when the members have changed, or when one of them has
 * said another level. */
void feature_level_update(consensus *c);

/* A member that isn't known to understand a witness among the members (level 4); NULL: all do. Here one that was
 * never met counts as old: it could not read the entry, and its vote would be missing. */
const member *feature_level_lacks_witness(const consensus *c, const membership *m);

/* Whether such an entry may be proposed now. If not, *ret_lacked is what some member lacks. */
bool feature_level_admits(const consensus *c, uint8_t kind, rq_bytes body, feature *ret_lacked);

/* Whether the leader knows what the proposal needs. This node may have admitted it before it met that leader, and a
 * leader of release 0.5 admits everything once all members have level 6. */
bool feature_level_may_forward(const consensus *c, const driver_forward *forward);

/* Names the feature and the member that lacks it, for a refusal. */
void feature_level_say_why(const consensus *c, const feature *lacked, char *text, size_t size);

#endif
