#include "undo_released/plan_file.h"

#include <sys/stat.h>

#include "load_changes.h"

enum { SECTION_BYTES_KEPT = 1024 * 1024, FRAME_BYTES = 2 * LOAD_CHANGES_SIZE_BYTES };

static rq_err read_exactly(const files_io *io, int fd, void *data, size_t size, uint64_t at) {
        size_t read = 0;
        const rq_err r = files_io_read_at(io, fd, data, size, at, &read);
        return r < 0 ? RQ_EIO : read == size ? RQ_OK : RQ_EPROTO;
}

bool plan_file_is_plan(const files_io *io, int fd) {
        uint8_t magic[LOAD_CHANGES_MAGIC_BYTES];
        return read_exactly(io, fd, magic, sizeof magic, 0) >= 0 && memcmp(magic, LOAD_PLAN_1_MAGIC, sizeof magic) == 0;
}

rq_err plan_file_rewind(plan_file *f, bool backward) {
        struct stat st;
        if (fstat(f->fd, &st) < 0)
                return RQ_EIO;
        f->size = (uint64_t) st.st_size;
        f->backward = backward;
        f->at = backward ? f->size : LOAD_CHANGES_MAGIC_BYTES;
        return RQ_OK;
}

rq_err plan_file_next(plan_file *f, plan_section *ret_kind, rq_bytes *ret_body) {
        uint8_t size_bytes[LOAD_CHANGES_SIZE_BYTES];
        const uint64_t left = f->backward ? f->at - LOAD_CHANGES_MAGIC_BYTES : f->size - f->at;
        if (left < FRAME_BYTES)
                return left == 0 ? RQ_EAGAIN : RQ_EPROTO;
        rq_err r = read_exactly(f->io, f->fd, size_bytes, sizeof size_bytes,
                                f->backward ? f->at - sizeof size_bytes : f->at);
        if (r < 0)
                return r;
        const uint32_t size = rq_get_u32(size_bytes);
        if (size == 0 || size > left - FRAME_BYTES)
                return RQ_EPROTO;
        const uint64_t start = f->backward ? f->at - FRAME_BYTES - size : f->at;
        f->section.size = 0;
        if (f->section.capacity > SECTION_BYTES_KEPT)
                rq_buf_done(&f->section);
        r = rq_buf_reserve(&f->section, size);
        if (r >= 0)
                r = read_exactly(f->io, f->fd, f->section.data, size, start + sizeof size_bytes);
        if (r < 0)
                return r;
        f->at = f->backward ? start : start + FRAME_BYTES + size;
        *ret_kind = (plan_section) f->section.data[0];
        *ret_body = rq_bytes_of(f->section.data + 1, size - 1);
        return RQ_OK;
}
