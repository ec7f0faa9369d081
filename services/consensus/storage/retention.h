/* Decides which of the log's oldest segments are dropped. An entry stays until the store has checkpointed it, the
 * continuous backup has shipped it, and no snapshot in progress needs it. It also stays for members that lack it, but
 * only within -raft-log-keep-size and while the disk has space. A witness follows witness/witness_log.h instead. */
#ifndef RQ_CONSENSUS_RETENTION_H
#define RQ_CONSENSUS_RETENTION_H

#include "cluster/log_release.h"
#include "context/part.h"
#include "snapshot/snapshot_out.h"
#include "storage/shipping.h"
#include "storage/storage.h"

struct retention;
extern const part retention_part;
rq_err retention_init(struct retention *t, node_context *node, struct log_release *log_release,
                      struct shipping *shipping, const struct snapshot_sends *snapshot_sends, struct storage *storage);

/* A member needs this entry, but it cannot be read. Drops the log up to it, so that the member gets a snapshot. False:
 * the store or the continuous backup may still need those segments. */
bool retention_give_up(struct retention *t, raft_index index);

/* Continues what storage_purge_begin() began, and returns whether it is complete. at_once: keeps nothing for members
 * that lack it. */
bool retention_purge(struct retention *t, bool at_once);

#endif
