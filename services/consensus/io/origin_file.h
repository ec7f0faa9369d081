/* The file "origin": this node's database is an unverified copy of another node's
 * (docs/internals/repair.md#verification). Without the file, the database is independent.
 *
 *   0 u32 magic "rqO1"   4 u16 version   6 u16 0   8 u32 origin, not 0   12 u32 CRC-32C of bytes 0 to 11 */
#ifndef RQ_CONSENSUS_IO_ORIGIN_FILE_H
#define RQ_CONSENSUS_IO_ORIGIN_FILE_H

#include "io/log_io.h"

#define ORIGIN_FILE_NAME "origin"

/* Origin 0 deletes the file. Durable on return. Errors: RQ_ENOSPC, RQ_EIO and the like. */
rq_err origin_file_store(const log_io *io, int dir_fd, uint32_t origin);

/* The origin is 0 if there is no file. Errors: RQ_ECORRUPT, RQ_EVERSION, RQ_EIO, RQ_ENOMEM. */
rq_err origin_file_load(const log_io *io, int dir_fd, uint32_t *ret_origin);

#endif
