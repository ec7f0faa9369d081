/* The table of the node's parts (context/part.h). A row names a part, and then the arguments of its init function:
 * all that it can reach. The rows are in the order in which a loop iteration steps the parts.
 *
 * Only node/ and the files at the top of the service may include this header. */
#ifndef RQ_CONSENSUS_PARTS_H
#define RQ_CONSENSUS_PARTS_H

#include "admission/admission.h"
#include "admission/disk_space.h"
#include "admission/size_limits.h"
#include "cluster/backups.h"
#include "cluster/clocks.h"
#include "cluster/leader.h"
#include "cluster/log_release.h"
#include "cluster/member_alarms.h"
#include "cluster/probes.h"
#include "compare/comparison.h"
#include "compare/copy_check.h"
#include "compare/digests.h"
#include "compare/divergence.h"
#include "compare/source_check.h"
#include "compare/stuck.h"
#include "leadership/abdication.h"
#include "leadership/fitness.h"
#include "leadership/handover.h"
#include "leadership/priority.h"
#include "leadership/shutdown.h"
#include "membership/former_address.h"
#include "membership/join_auth.h"
#include "membership/late_node.h"
#include "membership/left_behind.h"
#include "membership/lookout.h"
#include "membership/old_copies.h"
#include "membership/removals.h"
#include "membership/roster.h"
#include "membership/steering.h"
#include "membership/twins.h"
#include "replication/feed.h"
#include "replication/replication.h"
#include "replication/stages.h"
#include "requests/horizon.h"
#include "requests/lock_gate.h"
#include "requests/relay.h"
#include "requests/requests.h"
#include "requests/store_relay.h"
#include "snapshot/position.h"
#include "snapshot/snapshot_in.h"
#include "snapshot/snapshot_out.h"
#include "startup/apart.h"
#include "startup/directory.h"
#include "startup/enrollment.h"
#include "status/condition.h"
#include "status/node_state.h"
#include "status/status.h"
#include "storage/purge.h"
#include "storage/retention.h"
#include "storage/shipping.h"
#include "storage/storage.h"
#include "witness/safety.h"

#define PARTS(PART)                                                                                                    \
        /* Before the Raft step: what these propose goes out in the same iteration. */                                 \
        PART(leader,           node)                                                                                   \
        PART(retention,        node, log_release, shipping, snapshot_sends, storage)                                   \
        PART(purge,            node, clocks, retention, storage)                                                       \
        PART(abdication,       node, feed, priority, replication, storage)                                             \
        PART(steering,         node, divergence, join_auth, roster, stuck)                                             \
        PART(removals,         node, steering)                                                                         \
        PART(digests,          node, comparison, divergence)                                                           \
        PART(comparison,       node, divergence)                                                                       \
        PART(log_release,      node)                                                                                   \
        PART(backups,          node)                                                                                   \
        PART(safety,           node, log_release)                                                                      \
        PART(clocks,           node)                                                                                   \
        /* The Raft step. */                                                                                           \
        PART(replication,      node, clocks, late_node, left_behind, old_copies, positions, retention, roster,         \
                               safety, stages, storage)                                                                \
        /* After it. The store gets entries before gateways hear of failures, or of a new state. */                    \
        PART(roster,           node, left_behind, old_copies)                                                          \
        PART(former_address,   node, old_copies)                                                                       \
        PART(lookout,          node)                                                                                   \
        PART(enrollment,       node, directory, former_address, join_auth, leader, lookout, old_copies, roster)        \
        PART(feed,             node, digests, storage, stuck)                                                          \
        PART(shipping,         node, storage)                                                                          \
        PART(requests,         node, admission, leader, stages)                                                        \
        PART(node_state,       node, admission, backups, clocks, feed, leader, old_copies)                             \
        PART(lock_gate,        node, requests)                                                                         \
        PART(relay,            node, lock_gate)                                                                        \
        PART(handover,         node, priority)                                                                         \
        PART(status,           node, apart, backups, clocks, comparison, divergence, enrollment, feed, late_node,      \
                               leader, left_behind, member_alarms, old_copies, priority, probes, purge, requests,      \
                               safety, shipping, snapshot_receipt, snapshot_sends, source_check, stages, steering,     \
                               storage, stuck)                                                                         \
        /* The source check decides whether a snapshot may begin. */                                                   \
        PART(source_check,     node, comparison, divergence, snapshot_sends, stuck)                                    \
        PART(snapshot_sends,   node)                                                                                   \
        PART(positions,        node)                                                                                   \
        PART(snapshot_receipt, node, snapshot_sends)                                                                   \
        PART(divergence,       node)                                                                                   \
        PART(copy_check,       node, comparison, divergence, snapshot_receipt, stuck)                                  \
        PART(store_relay,      node, divergence)                                                                       \
        PART(stuck,            node)                                                                                   \
        PART(horizon,          node)                                                                                   \
        /* After all parts that may start a transfer. */                                                               \
        PART(fitness,          node, clocks, divergence, feed, replication, storage, stuck)                            \
        PART(priority,         node, fitness)                                                                          \
        /* Last, once nothing more is written or sent. */                                                              \
        PART(storage,          node)                                                                                   \
        PART(shutdown,         node, priority, removals, storage)                                                      \
        /* These have no step. */                                                                                      \
        PART(admission,        node, disk_space, late_node, left_behind, roster, safety, size_limits, storage)         \
        PART(apart,            node, enrollment, left_behind)                                                          \
        PART(condition,        node, log_release, safety, shutdown, storage)                                           \
        PART(directory,        node, left_behind, log_release, old_copies, roster, snapshot_receipt, snapshot_sends,   \
                               storage)                                                                                \
        PART(disk_space,       node, storage)                                                                          \
        PART(join_auth,        node)                                                                                   \
        PART(late_node,        node)                                                                                   \
        PART(left_behind,      node)                                                                                   \
        PART(member_alarms,    node)                                                                                   \
        PART(old_copies,       node, twins)                                                                            \
        PART(probes,           node)                                                                                   \
        PART(size_limits,      node)                                                                                   \
        PART(stages,           node)                                                                                   \
        PART(twins,            node)

typedef struct parts {
        node_context *node;
#define PART_FIELD(name, ...) struct name *name;
        PARTS(PART_FIELD)
#undef PART_FIELD
} parts;

/* Creates all parts, or none. node must outlive them. Errors: RQ_ENOMEM, RQ_ECONFIG (logged). */
rq_err parts_init(parts *p, node_context *node);
void parts_done(parts *p);

void parts_step(const parts *p);
uint64_t parts_deadline_us(const parts *p); /* the earliest; UINT64_MAX: none */

#endif
