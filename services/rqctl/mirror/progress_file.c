#include "mirror/progress_file.h"

#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "base/checksum.h"
#include "base/cleanup.h"
#include "base/whole_io.h"
#include "database/page_hash.h"

enum { FILE_BYTES = 44, CHECKED_AT = 8 };

static const uint8_t mark[4] = { 'r', 'q', 'M', 'P' };

static uint32_t crc_of(const uint8_t *bytes) { return rq_crc32c(0, bytes + CHECKED_AT, FILE_BYTES - CHECKED_AT); }

bool progress_file_read(const char *path, progress *ret_progress) {
        RQ_CLEANUP(rq_closep) int fd = open(path, O_RDONLY | O_CLOEXEC);
        uint8_t b[FILE_BYTES];
        if (fd < 0 || rq_read_whole(fd, b, sizeof b) < 0 || memcmp(b, mark, sizeof mark) != 0 ||
            rq_get_u32(b + 4) != crc_of(b))
                return false;
        *ret_progress = (progress) {
                .page_size = rq_get_u32(b + 8), .file_digest = rq_get_u64(b + 32),
                .pass = { .next = rq_get_u32(b + 12), .since = rq_get_u64(b + 16), .began = rq_get_u64(b + 24),
                          .is_repair = rq_get_u32(b + 40) != 0 },
        };
        return page_size_is_valid(ret_progress->page_size) && ret_progress->pass.next > 0;
}

bool progress_file_write(const char *path, const progress *p) {
        RQ_CLEANUP(rq_closep) int fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0644);
        uint8_t b[FILE_BYTES];
        memcpy(b, mark, sizeof mark);
        rq_put_u32(b + 8, p->page_size);
        rq_put_u32(b + 12, p->pass.next);
        rq_put_u64(b + 16, p->pass.since);
        rq_put_u64(b + 24, p->pass.began);
        rq_put_u64(b + 32, p->file_digest);
        rq_put_u32(b + 40, p->pass.is_repair);
        rq_put_u32(b + 4, crc_of(b));
        return fd >= 0 && rq_write_whole(fd, rq_bytes_of(b, sizeof b)) >= 0 && fdatasync(fd) == 0;
}
