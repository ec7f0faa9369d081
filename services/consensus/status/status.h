/* Responds to STATUS_GET with {"raft": {...}, "nodes": [...]}, which goes under "store" in /status. raft has the fields
 * of rqlite's store.raft, and our own. A request that asks for a probe waits for it (cluster/probes.h). */
#ifndef RQ_CONSENSUS_STATUS_H
#define RQ_CONSENSUS_STATUS_H

#include "cluster/backups.h"
#include "cluster/clocks.h"
#include "cluster/leader.h"
#include "cluster/member_alarms.h"
#include "cluster/probes.h"
#include "compare/comparison.h"
#include "compare/divergence.h"
#include "compare/source_check.h"
#include "compare/stuck.h"
#include "context/part.h"
#include "leadership/priority.h"
#include "membership/late_node.h"
#include "membership/left_behind.h"
#include "membership/old_copies.h"
#include "membership/steering.h"
#include "replication/feed.h"
#include "replication/stages.h"
#include "requests/requests.h"
#include "snapshot/snapshot_in.h"
#include "snapshot/snapshot_out.h"
#include "startup/apart.h"
#include "startup/enrollment.h"
#include "storage/purge.h"
#include "storage/shipping.h"
#include "storage/storage.h"
#include "witness/safety.h"

struct status;
extern const part status_part;
rq_err status_init(struct status *st, node_context *node, const struct apart *apart, const struct backups *backups,
                   const struct clocks *clocks, const struct comparison *comparison,
                   const struct divergence *divergence, const struct enrollment *enrollment, const struct feed *feed,
                   const struct late_node *late_node, const struct leader *leader,
                   const struct left_behind *left_behind, struct member_alarms *member_alarms,
                   const struct old_copies *old_copies, const struct priority *priority, struct probes *probes,
                   const struct purge *purge,
                   const struct requests *requests, const struct safety *safety, struct shipping *shipping,
                   const struct snapshot_receipt *snapshot_receipt, const struct snapshot_sends *snapshot_sends,
                   const struct source_check *source_check, const struct stages *stages,
                   const struct steering *steering, struct storage *storage, const struct stuck *stuck);

/* Errors: RQ_EPROTO, RQ_ENOMEM. */
rq_err status_on_get(struct status *st, ipc_link *link, const ipc_frame *frame);

#endif
