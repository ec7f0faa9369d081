/* The committed log on its way to rq-backup, which stores it elsewhere (docs/internals/disk-format-backup.md).
 * It asks for entries from an index on, and says how far they are safe. What isn't yet is kept, up to the limit
 * that it names.
 * A cluster whose rq-backup asks for nothing never notices. */
#ifndef RQ_CONSENSUS_SHIPPING_H
#define RQ_CONSENSUS_SHIPPING_H

#include "context/part.h"
#include "storage/storage.h"

struct shipping;
extern const part shipping_part;
rq_err shipping_init(struct shipping *s, node_context *node, struct storage *storage);

/* rq-backup is here, and says soon what it wants, or wants nothing any more. */
void shipping_expected(struct shipping *s);
void shipping_down(struct shipping *s, const ipc_link *link);

/* Frames of rq-backup. Errors: RQ_EPROTO. */
rq_err shipping_on_fetch(struct shipping *s, ipc_link *link, const ipc_frame *frame);
rq_err shipping_on_shipped(struct shipping *s, ipc_link *link, const ipc_frame *frame);

/* Entries above this index are to stay in the log; UINT64_MAX: none are. */
raft_index shipping_held(struct shipping *s);
/* The log was dropped up to this index; 0: it wasn't. Says so if that was more than is safe. */
void shipping_on_dropped(struct shipping *s, raft_index last);

#endif
