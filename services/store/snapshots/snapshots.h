/* Snapshots on their way out of this store and into it: the frames of consensus and rq-backup, the images with
 * their pumps, and the one that is being staged to replace the database. The order of frames:
 * proto/README.md. */
#ifndef RQ_STORE_SNAPSHOTS_H
#define RQ_STORE_SNAPSHOTS_H

#include "ipc/ipc_link.h"
#include "state/store.h"

enum { SNAPSHOTS_OUT_MAX = 8 }; /* six for other nodes (SNAPSHOT_SLOTS of consensus), the rest for rq-backup */

/* Errors: RQ_ENOMEM. */
rq_err snapshots_new(store *s, snapshots **ret_snapshots);
snapshots *snapshots_free(snapshots *n); /* before the files are closed; NULL is fine */

/* Frames of consensus; the first three also of rq-backup. Errors: RQ_EPROTO, RQ_ENOMEM: close the link. */
rq_err snapshots_on_open(snapshots *n, ipc_link *link, const ipc_frame *frame);
rq_err snapshots_on_read(snapshots *n, ipc_link *link, const ipc_frame *frame);
rq_err snapshots_on_close(snapshots *n, ipc_link *link, const ipc_frame *frame);
rq_err snapshots_on_begin(snapshots *n, ipc_link *link, const ipc_frame *frame);
rq_err snapshots_on_chunk(snapshots *n, ipc_link *link, const ipc_frame *frame);
rq_err snapshots_on_commit(snapshots *n, ipc_link *link, const ipc_frame *frame);
void snapshots_link_down(snapshots *n, const ipc_link *link);

/* The writer's thread has news. */
void snapshots_applied(snapshots *n);

typedef struct snapshots_stats {
        uint32_t sending;
        bool staging;
        uint64_t staged_bytes, staging_bytes;
        uint64_t sent_bytes, installed_count;
} snapshots_stats;
void snapshots_stats_get(snapshots *n, snapshots_stats *ret_stats);

#endif
