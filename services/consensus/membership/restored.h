/* A directory that was made from a backup (commands/restore.h) has a log and the file *restored*. Its first start
 * bootstraps a cluster of this node alone with that log. The cluster ID is new, so no former member can take part.
 *
 *   0 u32 magic   4 u16 version   6 u16 0   8 16 bytes database id   24 u64 last index   32 u64 the next term
 *  40 u32 checksum of everything before */
#ifndef RQ_CONSENSUS_RESTORED_H
#define RQ_CONSENSUS_RESTORED_H

#include "io/identity.h"
#include "context/config.h"

#define RESTORED_NAME "restored"

enum { RESTORED_MAGIC = 0x314f7172 /* "rqO1" */, RESTORED_VERSION = 1, RESTORED_BYTES = 44 };

/* Writes the file. term: at least that of the last entry. Errors: those of log_io_replace(). */
rq_err restored_store(const log_io *io, int dir_fd, const rq_uuid *database_id, uint64_t last_index, uint64_t term);

/* At the first start, in a folder without an identity. Each step may be repeated; the identity comes last.
 * Errors: RQ_ENOENT: the folder is none from a backup; RQ_ECORRUPT, RQ_ECONFIG, RQ_EIO and the like. */
rq_err restored_found(const log_io *io, int dir_fd, const consensus_config *config, identity *ret_identity);

#endif
