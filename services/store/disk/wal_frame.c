#include "disk/wal_frame.h"

#include "base/cleanup.h"
#include "disk/wal_check.h"

void wal_frame_done(wal_frame *f) { rq_buf_done(&f->bytes); }

rq_err wal_frame_write(wal_frame *f, const files_io *io, int fd, const void *data, size_t size, uint64_t offset) {
        const bool was_read = RQ_TAKE(f->read_offset, 0) == offset;
        if (wal_frame_waits(f)) {
                const bool joined = offset == f->offset + f->bytes.size && rq_buf_append(&f->bytes, data, size) >= 0;
                const rq_err r = files_io_write_at(io, fd, f->bytes.data, f->bytes.size, f->offset);
                wal_frame_drop(f);
                if (joined || r < 0)
                        return r;
        }
        if (size == WAL_FRAME_HEADER_BYTES && !was_read && rq_buf_append(&f->bytes, data, size) >= 0) {
                f->offset = offset;
                return RQ_OK;
        }
        return files_io_write_at(io, fd, data, size, offset);
}
