/* Verifies the leader's database before it is sent as a snapshot (docs/decisions/0123). A copy counts as a vote of its
 * own when nodes compare their content, so a wrong database would outvote a healthy one. While a member needs a
 * snapshot, the leader compares its content with that of the members that are up to date, and sends nothing if they
 * dispute it. If no independent database can confirm it, the snapshot is marked as unverified: see copy_check.h. */
#ifndef RQ_CONSENSUS_SOURCE_CHECK_H
#define RQ_CONSENSUS_SOURCE_CHECK_H

#include "node/consensus.h"

typedef struct source_check source_check;
source_check *source_check_new(void); /* NULL: out of memory. Freed with free() */

/* Sets c->snapshots_held and c->snapshots_unverified. To be called before snapshot_sends_turn(). */
void source_check_turn(consensus *c);

/* Whether this member is connected, and its snapshot waits for the comparison. */
bool source_check_delays(const consensus *c, raft_id id);

#endif
