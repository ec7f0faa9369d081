/* Snapshots that this node sends as the leader: to members whose entries the log has dropped, and
 * to those that ask. The own store makes the chunks. Here they only pass from its link to the
 * member's. docs/internals/wire.md has the order of frames. */
#ifndef RQ_CONSENSUS_SNAPSHOT_OUT_H
#define RQ_CONSENSUS_SNAPSHOT_OUT_H

#include "context/part.h"
#include "io/log_configurations.h"
#include "ipc/ipc_link.h"
#include "peer/peer_snapshot.h"

struct snapshot_sends;
extern const part snapshot_sends_part;
rq_err snapshot_sends_init(struct snapshot_sends *s, node_context *node);

/* The directory is opened, or closed. take_found: the configurations that the log has. take_members:
 * what those up to driver_members_known() came to; empty: what they say. */
void snapshot_sends_open(struct snapshot_sends *s, log_configurations *take_found, rq_buf *take_members);
void snapshot_sends_close(struct snapshot_sends *s);

/* The verdict of compare/source_check.h on this node's database. It applies to snapshots that begin from now on. */
typedef enum snapshot_source {
        SOURCE_VERIFIED,
        SOURCE_UNVERIFIED, /* no independent database has confirmed it, although one exists */
        SOURCE_WITHHELD,   /* it is being verified, or is disputed: no snapshot begins */
} snapshot_source;

void snapshot_sends_set_source(struct snapshot_sends *s, snapshot_source source);

/* Whether this member lacks entries that the leader has dropped, or has asked it for a snapshot. */
bool snapshot_sends_is_needed(const struct snapshot_sends *s, raft_id id);

/* Entries after this index are kept for members that are getting a snapshot, or have one and catch
 * up with what came since. That holds as long as the log (log_bytes on disk) isn't too long for it.
 * for_replicas: read replicas count too. UINT64_MAX: none are kept. */
raft_index snapshot_sends_held(const struct snapshot_sends *s, uint64_t log_bytes, bool for_replicas);

/* Frames of this node's own store, and the news that it is gone. Errors: RQ_EPROTO: close the link. */
rq_err snapshot_sends_on_head(struct snapshot_sends *s, const ipc_frame *frame);
rq_err snapshot_sends_on_chunk(struct snapshot_sends *s, const ipc_frame *frame);
rq_err snapshot_sends_on_failed(struct snapshot_sends *s, const ipc_frame *frame);
void snapshot_sends_store_gone(struct snapshot_sends *s);
void snapshot_sends_store_came(struct snapshot_sends *s,
                               raft_index applied); /* 0: it isn't known whether that is in the log */

/* Frames of the members, and the state of their links. */
void snapshot_sends_on_link(struct snapshot_sends *s, raft_id id, bool up);
void snapshot_sends_on_reply(struct snapshot_sends *s, const peer_snapshot_reply *reply);
void snapshot_sends_on_wanted(struct snapshot_sends *s, const peer_snapshot_wanted *wanted);

/* For status: how much of the snapshot this member has. False: none is sent to it. */
bool snapshot_sends_view(const struct snapshot_sends *s, raft_id id, uint64_t *ret_offset, uint64_t *ret_bytes);

#endif
