/* A node's folder made from a backup: "rq-consensus restore FOLDER" writes a log that begins behind a base copy of the
 * database, from records that come on standard input, and a file *restored*. The first start of a node there founds a
 * cluster of this node alone with that log: a new cluster id, so that no member of the one before can take part.
 *
 * Standard input, numbers little-endian:
 *   16 bytes database id   u64 index, u64 term, u64 entry clock of the base
 *   records (proto/record.h), the first has index + 1
 *   u32 0   u64 last index */
#ifndef RQ_CONSENSUS_RESTORED_H
#define RQ_CONSENSUS_RESTORED_H

#include "io/identity.h"
#include "context/config.h"

#define RESTORED_NAME "restored"

/* Returns the exit code. */
int restored_main(int argc, char **argv);

/* At the first start, in a folder without an identity. Each step may be repeated; the identity comes last.
 * Errors: RQ_ENOENT: the folder is none from a backup; RQ_ECORRUPT, RQ_ECONFIG, RQ_EIO and the like. */
rq_err restored_found(const log_io *io, int dir_fd, const consensus_config *config, identity *ret_identity);

#endif
