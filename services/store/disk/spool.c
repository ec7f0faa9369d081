#include "disk/spool.h"

#include <errno.h>
#include <stdlib.h>

#include "base/assert.h"
#include "base/checksum.h"
#include "base/cleanup.h"
#include "disk/free_room.h"

enum { HEAD_BYTES = 12 }; /* of a block in the file: its size and its checksum */

struct spool {
        const files_io *io;
        int folder_fd, fd;
        uint64_t read_at, write_at;
        rq_buf tail;
};

spool *spool_new(const files_io *io, int folder_fd) {
        spool *s = malloc(sizeof *s);
        if (s != NULL)
                *s = (spool) { .io = io, .folder_fd = folder_fd, .fd = -1 };
        return s;
}

spool *spool_free(spool *s) {
        if (s == NULL)
                return NULL;
        rq_closep(&s->fd);
        rq_buf_done(&s->tail);
        free(s);
        return NULL;
}

rq_buf *spool_tail(spool *s) { return &s->tail; }
bool spool_is_empty(const spool *s) { return s->read_at == s->write_at && s->tail.size == 0; }

static rq_err write_tail(spool *s) {
        uint8_t head[HEAD_BYTES];
        if (free_room(s->folder_fd) < s->tail.size + FREE_ROOM_RESERVE_BYTES)
                return RQ_ENOSPC;
        if (s->fd < 0 && (s->fd = files_io_open_unnamed(s->io, s->folder_fd)) < 0)
                return files_io_error(errno);
        rq_put_u64(head, s->tail.size);
        rq_put_u32(head + 8, rq_crc32c(0, s->tail.data, s->tail.size));
        rq_err r = files_io_write_at(s->io, s->fd, head, sizeof head, s->write_at);
        if (r >= 0)
                r = files_io_write_at(s->io, s->fd, s->tail.data, s->tail.size, s->write_at + sizeof head);
        if (r < 0)
                return r;
        s->write_at += sizeof head + s->tail.size;
        rq_buf_done(&s->tail);
        return RQ_OK;
}

rq_err spool_settle(spool *s) {
        const rq_err r = s->tail.size >= SPOOL_BLOCK_BYTES ? write_tail(s) : RQ_OK;
        return s->tail.size > SPOOL_MEMORY_BYTES_MAX ? r : RQ_OK;
}

rq_err spool_take_records(spool *s, rq_buf *ret_records) {
        RQ_CLEANUP(rq_buf_done) rq_buf block = {0};
        uint8_t head[HEAD_BYTES];
        size_t got;
        rq_assert(ret_records->size == 0);
        rq_buf_done(ret_records);
        if (s->read_at == s->write_at) {
                *ret_records = RQ_TAKE(s->tail, (rq_buf) {0});
                return RQ_OK;
        }
        rq_err r = files_io_read_at(s->io, s->fd, head, sizeof head, s->read_at, &got);
        if (r < 0)
                return r;
        if (got != sizeof head || rq_get_u64(head) > s->write_at - s->read_at - sizeof head)
                return RQ_ECORRUPT;
        const size_t size = (size_t) rq_get_u64(head);
        r = rq_buf_reserve(&block, size);
        if (r >= 0)
                r = files_io_read_at(s->io, s->fd, block.data, size, s->read_at + sizeof head, &block.size);
        if (r < 0)
                return r;
        if (block.size != size || rq_crc32c(0, block.data, size) != rq_get_u32(head + 8))
                return RQ_ECORRUPT;
        s->read_at += sizeof head + size;
        if (s->read_at == s->write_at)
                s->read_at = s->write_at = 0;
        *ret_records = RQ_TAKE(block, (rq_buf) {0});
        return RQ_OK;
}
