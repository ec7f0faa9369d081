/* A snapshot that this node receives. The store stages it and makes it the database. Then the log
 * is reset to continue after it, and then the sender is told (hazard 17). This file also asks the leader
 * for a snapshot when the store doesn't fit the log. */
#ifndef RQ_CONSENSUS_SNAPSHOT_IN_H
#define RQ_CONSENSUS_SNAPSHOT_IN_H

#include "context/part.h"
#include "io/base_file.h"
#include "ipc/ipc_link.h"
#include "peer/peer_snapshot.h"
#include "snapshot/snapshot_out.h"

struct snapshot_receipt;
extern const part snapshot_receipt_part;
rq_err snapshot_receipt_init(struct snapshot_receipt *s, node_context *node, struct snapshot_sends *snapshot_sends);

/* To be called before the directory is opened. Finishes what a snapshot had begun, also before the
 * process ended. Errors are logged. */
rq_err snapshot_receipt_finish_rebase(struct snapshot_receipt *s, const rq_uuid *disk_uuid);
const base_file *snapshot_receipt_base(
        const struct snapshot_receipt *s); /* where the log may have to be reset; index 0: nowhere */

/* Frames of this node's own store. Errors: RQ_EPROTO: close the link. */
rq_err snapshot_receipt_on_state(struct snapshot_receipt *s, const ipc_frame *frame);
void snapshot_receipt_store_gone(struct snapshot_receipt *s);

/* The store has said where it stands. True: a snapshot has ended there, now or before a crash. The
 * log follows at the end of the iteration, and then the store's FETCH comes again. */
bool snapshot_receipt_on_fetch(struct snapshot_receipt *s, raft_index applied, raft_term term);

/* The members' frames. Errors: RQ_EPROTO: close the link. */
rq_err snapshot_receipt_on_offer(struct snapshot_receipt *s, const peer_snapshot_offer *offer, rq_bytes payload);
void snapshot_receipt_on_chunk(struct snapshot_receipt *s, const peer_snapshot_chunk *chunk, rq_bytes data);

/* A store that applies the log while it is repaired will continue from the snapshot, so the log must be kept from
 * there. Returns the checkpoint index that counts. */
raft_index snapshot_receipt_limit_checkpoint(const struct snapshot_receipt *s, raft_index checkpoint);

/* Whether the store is replacing its database, or hasn't reported on the new one yet. */
bool snapshot_receipt_is_installing(const struct snapshot_receipt *s);

/* For status: "" if none is under way. Static text. */
const char *snapshot_receipt_view(const struct snapshot_receipt *s, uint64_t *ret_offset, uint64_t *ret_bytes);

#endif
