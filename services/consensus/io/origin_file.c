#include "io/origin_file.h"

#include <errno.h>

#include "base/checksum.h"
#include "base/cleanup.h"

enum { MAGIC = 0x314f7172, VERSION = 1, CHECKED_BYTES = 12, FILE_BYTES = 16 };

static rq_err remove_file(const log_io *io, int dir_fd) {
        if (io->unlink(io->arg, dir_fd, ORIGIN_FILE_NAME) != 0 && errno != ENOENT)
                return rq_err_from_errno(errno);
        return io->fsync(io->arg, dir_fd) == 0 ? RQ_OK : RQ_EIO;
}

rq_err origin_file_store(const log_io *io, int dir_fd, uint32_t origin) {
        uint8_t content[FILE_BYTES] = {0};
        if (origin == 0)
                return remove_file(io, dir_fd);
        rq_put_u32(content, MAGIC);
        rq_put_u16(content + 4, VERSION);
        rq_put_u32(content + 8, origin);
        rq_put_u32(content + CHECKED_BYTES, rq_crc32c(0, content, CHECKED_BYTES));
        return log_io_replace(io, dir_fd, ORIGIN_FILE_NAME, rq_bytes_of(content, sizeof content));
}

rq_err origin_file_load(const log_io *io, int dir_fd, uint32_t *ret_origin) {
        RQ_CLEANUP(rq_buf_done) rq_buf content = {0};
        const rq_err r = log_io_load(io, dir_fd, ORIGIN_FILE_NAME, FILE_BYTES, &content);
        if (r == RQ_ENOENT) {
                *ret_origin = 0;
                return RQ_OK;
        }
        if (r < 0)
                return r == RQ_ETOOBIG ? RQ_ECORRUPT : r;
        const uint8_t *in = content.data;
        if (content.size != FILE_BYTES || rq_get_u32(in) != MAGIC ||
            rq_get_u32(in + CHECKED_BYTES) != rq_crc32c(0, in, CHECKED_BYTES) || rq_get_u32(in + 8) == 0)
                return RQ_ECORRUPT;
        if (rq_get_u16(in + 4) != VERSION)
                return RQ_EVERSION;
        *ret_origin = rq_get_u32(in + 8);
        return RQ_OK;
}
