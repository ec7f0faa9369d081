/* Runs Raft. Messages of other members go to the driver as they arrive. Once per loop iteration, the driver works
 * through all of its input. This part then sends the resulting messages, forwards and appends, as far as each
 * connection has capacity, and hands the new entries to the log writer.
 *
 * Sending comes first, so that the members' disks work in parallel with this node's (Raft thesis, 10.2.1). That is
 * safe because the core holds back each message that promises something until it is durable. */
#ifndef RQ_CONSENSUS_REPLICATION_H
#define RQ_CONSENSUS_REPLICATION_H

#include "cluster/clocks.h"
#include "context/part.h"
#include "membership/late_node.h"
#include "membership/left_behind.h"
#include "membership/old_copies.h"
#include "membership/roster.h"
#include "replication/stages.h"
#include "snapshot/position.h"
#include "storage/retention.h"
#include "storage/storage.h"
#include "witness/safety.h"

struct replication;
extern const part replication_part;
rq_err replication_init(struct replication *rep, node_context *node, const struct clocks *clocks,
                        struct late_node *late_node, struct left_behind *left_behind, struct old_copies *old_copies,
                        struct positions *positions, struct retention *retention, struct roster *roster,
                        struct safety *safety, struct stages *stages, struct storage *storage);

/* Errors: those of driver_receive(). */
rq_err replication_on_message(struct replication *rep, raft_id from, const raft_message *message, rq_bytes records);

/* Whether a member needs entries that this node can't read, and can't get a snapshot instead yet. */
bool replication_lacks_entries(const struct replication *rep);

#endif
