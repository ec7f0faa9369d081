/* A leader that has no space, or cannot read its log, offers leadership to the other nodes. If it gets the role back,
 * it waits 30 seconds. So if all disks are full, the role goes round once and then stays for a while. With a blocked
 * database it waits five minutes, because each offer delays the writes of the other databases. */
#ifndef RQ_CONSENSUS_ABDICATION_H
#define RQ_CONSENSUS_ABDICATION_H

#include "context/part.h"
#include "leadership/priority.h"
#include "replication/feed.h"
#include "replication/replication.h"
#include "storage/storage.h"

struct abdication;
extern const part abdication_part;
rq_err abdication_init(struct abdication *a, node_context *node, const struct feed *feed,
                       const struct priority *priority, const struct replication *replication, struct storage *storage);

#endif
