/* *promises*: how far the logs of other members were durable, and in which term they last voted, as
 * this node had heard when it was stopped. A member that later comes with less runs on an older
 * copy of its folder (docs/internals/membership.md#copies). Only an orderly stop writes the file. A promise that is
 * missing here is demanded of no member.
 *
 *   0 u32 magic "rqP1"   4 u16 version   6 u16 p, promises
 *   8 16 bytes cluster id, of whose members they are
 *  24 p × (u64 id of the member, u64 term, u64 index), then u32 CRC-32C of everything before */
#ifndef RQ_CONSENSUS_IO_PROMISES_FILE_H
#define RQ_CONSENSUS_IO_PROMISES_FILE_H

#include "base/rng.h"
#include "io/log_io.h"

#define PROMISES_NAME "promises"

enum {
        PROMISES_MAGIC          = 0x31507172, /* "rqP1" */
        PROMISES_VERSION        = 1,
        PROMISES_MAX            = 256,
        PROMISES_FIXED_BYTES    = 24,
        PROMISES_ONE_BYTES      = 24,
        PROMISES_FILE_BYTES_MAX = PROMISES_FIXED_BYTES + PROMISES_MAX * PROMISES_ONE_BYTES + 4,
};

/* A member's log is durable up to index, in term. id 0: none. */
typedef struct start_promise { uint64_t id, term, index; } start_promise;

/* Writes count promises, at most PROMISES_MAX, without those that have no id. Durable on return.
 * Errors: RQ_ENOSPC, RQ_EIO and the like. */
rq_err promises_file_store(const log_io *io, int dir_fd, const rq_uuid *cluster_id, const start_promise *promises,
                           size_t count);
/* Reads them; the rest of ret_promises is zero. Errors: RQ_ENOENT (there are none, or they are of
 * another cluster), RQ_ECORRUPT, RQ_EVERSION, RQ_EIO, RQ_ENOMEM. */
rq_err promises_file_load(const log_io *io, int dir_fd, const rq_uuid *cluster_id, start_promise *ret_promises,
                          size_t count);

#endif
