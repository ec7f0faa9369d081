/* Ends the process. A stopping node refuses new requests, and waits, each for a limited time, until
 *
 *   1. it has left the cluster (-raft-cluster-remove-shutdown),
 *   2. another node leads (-raft-shutdown-stepdown), and its pending writes have their results, and
 *   3. its log and commit hint are durable.
 *
 * It then calls on_stopped(). After node_restart() it calls on_failed(), once the responses have had time to leave. */
#ifndef RQ_CONSENSUS_SHUTDOWN_H
#define RQ_CONSENSUS_SHUTDOWN_H

#include "context/part.h"
#include "leadership/priority.h"
#include "membership/removals.h"
#include "storage/storage.h"

struct shutdown;
extern const part shutdown_part;
rq_err shutdown_init(struct shutdown *s, node_context *node, const struct priority *priority, struct removals *removals,
                     struct storage *storage);

void shutdown_begin(struct shutdown *s);

bool shutdown_is_handing_over(const struct shutdown *s);

#endif
