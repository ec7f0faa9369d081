#include "scrub/scrub_file.h"

#include <errno.h>
#include <fcntl.h>

#include "base/bytes.h"
#include "base/checksum.h"
#include "base/cleanup.h"
#include "disk/files_io.h"

#define MAGIC "RQSCRUB"

enum { VERSION = 1, HEADER_BYTES = 16 };

static uint32_t checksum_of(const uint8_t bytes[static SCRUB_FILE_BYTES]) {
        return rq_crc32c(0, bytes + HEADER_BYTES, SCRUB_FILE_BYTES - HEADER_BYTES);
}

scrub_progress scrub_file_read(int store_fd) {
        const files_io *io = &files_io_kernel;
        uint8_t bytes[SCRUB_FILE_BYTES];
        size_t size;
        RQ_CLEANUP(rq_closep) int fd = io->open(io->context, store_fd, SCRUB_FILE_NAME, O_RDONLY);
        if (fd < 0 || files_io_read_at(io, fd, bytes, sizeof bytes, 0, &size) < 0 || size != sizeof bytes ||
            memcmp(bytes, MAGIC, sizeof MAGIC) != 0 || rq_get_u32(bytes + 8) != VERSION ||
            rq_get_u32(bytes + 12) != checksum_of(bytes))
                return (scrub_progress) {0};
        return (scrub_progress) {
                .began_us = rq_get_u64(bytes + 16), .completed_us = rq_get_u64(bytes + 24),
                .pages = rq_get_u64(bytes + 32), .database = rq_get_u64(bytes + 40), .page = rq_get_u32(bytes + 48),
                .is_running = rq_get_u32(bytes + 52) != 0, .skipped_count = rq_get_u32(bytes + 56),
                .completed_skipped_count = rq_get_u32(bytes + 60),
        };
}

rq_err scrub_file_write(int store_fd, const scrub_progress *progress) {
        const files_io *io = &files_io_kernel;
        uint8_t bytes[SCRUB_FILE_BYTES];
        memcpy(bytes, MAGIC, sizeof MAGIC);
        rq_put_u32(bytes + 8, VERSION);
        rq_put_u64(bytes + 16, progress->began_us);
        rq_put_u64(bytes + 24, progress->completed_us);
        rq_put_u64(bytes + 32, progress->pages);
        rq_put_u64(bytes + 40, progress->database);
        rq_put_u32(bytes + 48, progress->page);
        rq_put_u32(bytes + 52, progress->is_running);
        rq_put_u32(bytes + 56, progress->skipped_count);
        rq_put_u32(bytes + 60, progress->completed_skipped_count);
        rq_put_u32(bytes + 12, checksum_of(bytes));
        RQ_CLEANUP(rq_closep) int fd = io->open(io->context, store_fd, SCRUB_FILE_NAME, O_RDWR | O_CREAT);
        return fd < 0 ? files_io_error(errno) : files_io_write_at(io, fd, bytes, sizeof bytes, 0);
}
