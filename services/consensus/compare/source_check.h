/* Verifies the leader's database before it is sent as a snapshot (docs/internals/repair.md#verification). A copy counts
 * as a vote of its own when nodes compare their content, so a wrong database would outvote a healthy one. While a
 * member needs a snapshot, the leader compares its content with that of the members that are up to date, and sends
 * nothing if they dispute it. If no independent database can confirm it, the snapshot is marked as unverified: see
 * copy_check.h. */
#ifndef RQ_CONSENSUS_SOURCE_CHECK_H
#define RQ_CONSENSUS_SOURCE_CHECK_H

#include "compare/comparison.h"
#include "compare/divergence.h"
#include "compare/stuck.h"
#include "context/part.h"
#include "snapshot/snapshot_out.h"

struct source_check;
extern const part source_check_part;
rq_err source_check_init(struct source_check *s, node_context *node, struct comparison *comparison,
                         const struct divergence *divergence, struct snapshot_sends *snapshot_sends,
                         const struct stuck *stuck);

/* Whether this member is connected, and its snapshot waits for the comparison. */
bool source_check_delays(const struct source_check *s, raft_id id);

#endif
