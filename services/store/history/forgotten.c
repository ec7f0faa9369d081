#include "history/forgotten.h"

#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/cleanup.h"
#include "base/clock.h"

#define FILE_NAME "forgotten"

enum { LINE_BYTES = 42 }; /* always as long, so that one write replaces all of it */

rq_err forgotten_write(const files_io *io, int folder_fd, const forgotten *note) {
        char line[LINE_BYTES + 1];
        (void) snprintf(line, sizeof line, "%020" PRIu64 " %020" PRIu64 "\n", note->index, note->wall_us);
        RQ_CLEANUP(rq_closep) int fd = io->open(io->context, folder_fd, FILE_NAME, O_RDWR | O_CREAT);
        const rq_err r = fd < 0 ? files_io_error(errno) : files_io_write_at(io, fd, line, LINE_BYTES, 0);
        if (r < 0)
                return r;
        return io->sync(io->context, fd) < 0 || io->sync_folder(io->context, folder_fd) < 0 ? files_io_error(errno)
                                                                                            : RQ_OK;
}

forgotten forgotten_read(const files_io *io, int folder_fd) {
        char line[LINE_BYTES + 1] = "", *rest;
        size_t size;
        RQ_CLEANUP(rq_closep) int fd = io->open(io->context, folder_fd, FILE_NAME, O_RDONLY);
        if (fd < 0 || files_io_read_at(io, fd, line, LINE_BYTES, 0, &size) < 0 || size < LINE_BYTES)
                return (forgotten) {0};
        const uint64_t index = strtoull(line, &rest, 10);
        return (forgotten) { .index = index, .wall_us = strtoull(rest, NULL, 10) };
}

uint64_t forgotten_latest_us(uint64_t a_us, uint64_t b_us) {
        const uint64_t later_us = a_us > b_us ? a_us : b_us, earlier_us = a_us > b_us ? b_us : a_us;
        const uint64_t now_us = later_us != 0 ? rq_clock_wall_us() : 0;
        return later_us <= now_us ? later_us : earlier_us <= now_us ? earlier_us : 0;
}
