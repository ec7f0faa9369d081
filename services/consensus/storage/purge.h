/* Erases entries from the directory: after `history forget` or the purge of a database, and twice within -history-time
 * while the cluster keeps a history. A purge continues the log in a file of zeros, and deletes each older segment as
 * soon as nobody needs it. Also deletes quarantined files. See docs/internals/history.md#erasure. */
#ifndef RQ_CONSENSUS_PURGE_H
#define RQ_CONSENSUS_PURGE_H

#include "cluster/clocks.h"
#include "context/part.h"
#include "storage/retention.h"
#include "storage/storage.h"

struct purge;
extern const part purge_part;
rq_err purge_init(struct purge *p, node_context *node, const struct clocks *clocks, struct retention *retention,
                  struct storage *storage);

/* What the store has said. */
void purge_on_store(struct purge *p, bool history, uint64_t forgotten_us);
void purge_on_database_purged(struct purge *p, uint64_t index);

/* Whether this node's log may still have entries that the store has asked to erase. */
bool purge_is_pending(const struct purge *p);
/* The log has no entries of the databases that were purged up to this index. */
uint64_t purge_erased_index(const struct purge *p);

#endif
