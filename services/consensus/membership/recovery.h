/* Lets a cluster that has lost its quorum go on with the members that are left. The list of
 * members is replaced, in the cluster file (io/cluster_file.h), with a new
 * cluster id. So the members that were left behind are strangers from then on, and can't outvote
 * anybody (hazard 33). That file is written last, and in one piece; a second attempt finds it
 * done.
 *
 * There are two ways. "rqd recover DIR" on one node makes it a cluster of its own.
 * DATA/raft/peers.json, as rqlite has it, is put on each survivor, with the same content. */
#ifndef RQ_CONSENSUS_RECOVERY_H
#define RQ_CONSENSUS_RECOVERY_H

#include "membership/founding.h"

/* The two steps of both ways. The first reads the directory of a full node that was in a cluster. The second makes the
 * encoded members its cluster after that index. Errors are logged. */
rq_err recovery_open(const log_io *io, int dir_fd, const char *dir_path, founding *ret_founding);
rq_err recovery_store(const log_io *io, int dir_fd, const char *dir_path, const founding *f, uint64_t last_index,
                      const rq_uuid *cluster_id, rq_bytes members);

/* Looks for ../raft/peers.json, seen from the folder, and does what it says. Then it renames the
 * file to peers.info.
 * Errors, logged: RQ_ECONFIG (the file says what can't be), those of founding_open(). */
rq_err recovery_by_file(const log_io *io, int dir_fd, const char *dir_path);

/* For --check-config: names unknown keys of this data directory's peers.json, in *warning. NULL: there are none. */
const char *recovery_check_file(const char *data_dir, rq_buf *warning);

/* The members that a peers.json names. known gives the disks for their ids. self must be among
 * them.
 * Errors: RQ_ECONFIG (problem says why), RQ_ENOMEM. */
rq_err recovery_parse(rq_bytes json, const membership *known, const char *self, membership *ret_members,
                      rq_buf *problem);

/* The new cluster id. It is the same for all nodes that recover in the same way from the same
 * cluster, and another one otherwise. */
rq_uuid recovery_cluster_id(const rq_uuid *before, rq_bytes members);

#endif
