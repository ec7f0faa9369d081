#include "commands/restore.h"

#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/checksum.h"
#include "base/cleanup.h"
#include "base/whole_io.h"
#include "io/log_place.h"
#include "log/log.h"
#include "membership/restored.h"
#include "record.h"
#include "service/service.h"

enum { HEAD_BYTES = 40, END_BYTES = 12, BATCH_BYTES = 4 * 1024 * 1024 };

typedef struct writing {
        log_place place;
        uint64_t index, term, clock_us; /* of the last record */
        rq_buf records;
        uint64_t first, previous_term;  /* of what is gathered */
} writing;

static void writing_done(writing *w) {
        log_place_close(&w->place);
        rq_buf_done(&w->records);
}

static rq_err again(writing *w, const log_write *write) {
        rq_err r;
        while ((r = write != NULL ? log_place_add(&w->place, write) : log_place_begin(&w->place)) == RQ_EAGAIN &&
               (r = log_spare_make(w->place.spare)) >= 0)
                ;
        return r;
}

static rq_err flush(writing *w) {
        if (w->records.size == 0)
                return RQ_OK;
        const log_write write = {
                .first_index = w->first, .last_index = w->index, .previous_term = w->previous_term,
                .last_term = w->term, .last_clock_us = w->clock_us, .records = rq_buf_bytes(&w->records),
        };
        rq_err r = again(w, &write);
        if (r >= 0)
                r = log_place_sync(&w->place);
        w->records.size = 0;
        w->place.placements.size = 0; /* for a catalog */
        return r;
}

/* One record behind the others; *ret_last: there was none, but the end. */
static rq_err take_record(writing *w, const rq_uuid *database_id, bool *ret_last) {
        uint8_t *at;
        record_header header;
        rq_bytes body;
        rq_err r = rq_buf_reserve(&w->records, RECORD_HEADER_BYTES);
        if (r < 0)
                return r;
        at = w->records.data + w->records.size;
        r = rq_read_whole(STDIN_FILENO, at, END_BYTES);
        *ret_last = r >= 0 && rq_get_u32(at) == 0;
        if (r < 0 || *ret_last)
                return r < 0 ? r : rq_get_u64(at + 4) == w->index ? RQ_OK : RQ_ECORRUPT;
        r = rq_read_whole(STDIN_FILENO, at + END_BYTES, RECORD_HEADER_BYTES - END_BYTES);
        if (r >= 0)
                r = record_header_decode(at, &header);
        if (r >= 0)
                r = rq_buf_reserve(&w->records, RECORD_HEADER_BYTES + header.body_bytes);
        if (r < 0)
                return r;
        at = w->records.data + w->records.size;
        r = rq_read_whole(STDIN_FILENO, at + RECORD_HEADER_BYTES, header.body_bytes);
        if (r >= 0)
                r = record_decode(rq_bytes_of(at, RECORD_HEADER_BYTES + header.body_bytes), &header, &body);
        if (r >= 0 && (header.index != w->index + 1 || header.term < w->term ||
                       !rq_uuid_equal(&header.database_id, database_id)))
                r = RQ_ECORRUPT;
        if (r < 0)
                return r;
        if (w->records.size == 0) {
                w->first = header.index;
                w->previous_term = w->term;
        }
        w->records.size += RECORD_HEADER_BYTES + header.body_bytes;
        w->index = header.index;
        w->term = header.term;
        w->clock_us = header.clock_us;
        return RQ_OK;
}

static rq_err store_mark(const log_io *io, int dir_fd, const rq_uuid *database_id, const writing *w) {
        uint8_t out[RESTORED_BYTES] = {0};
        rq_put_u32(out, RESTORED_MAGIC);
        rq_put_u16(out + 4, RESTORED_VERSION);
        memcpy(out + 8, database_id->bytes, RQ_UUID_BYTES);
        rq_put_u64(out + 24, w->index);
        rq_put_u64(out + 32, w->term);
        rq_put_u32(out + RESTORED_BYTES - 4, rq_crc32c(0, out, RESTORED_BYTES - 4));
        return log_io_replace(io, dir_fd, RESTORED_NAME, rq_bytes_of(out, sizeof out));
}

static rq_err write_log(const log_io *io, int dir_fd) {
        RQ_CLEANUP(writing_done) writing w = { .place = { .fd = -1 } };
        const log_configurations none = {0};
        uint8_t head[HEAD_BYTES];
        rq_uuid database_id;
        bool last = false;
        rq_err r = rq_read_whole(STDIN_FILENO, head, sizeof head);
        if (r < 0)
                return r;
        memcpy(database_id.bytes, head, RQ_UUID_BYTES);
        w.index = rq_get_u64(head + 16);
        w.term = rq_get_u64(head + 24);
        w.clock_us = rq_get_u64(head + 32);
        const log_place_options options = {
                .io = io, .dir_fd = dir_fd, .database_id = database_id, .last_index = w.index, .last_term = w.term,
                .clock_us = w.clock_us, .configurations = &none, .no_thread = true,
        };
        r = log_place_open(&options, &w.place);
        if (r >= 0)
                r = again(&w, NULL);
        while (r >= 0 && !last) {
                r = take_record(&w, &database_id, &last);
                if (r >= 0 && (last || w.records.size >= BATCH_BYTES))
                        r = flush(&w);
        }
        return r < 0 ? r : store_mark(io, dir_fd, &database_id, &w);
}

int restored_main(int argc, char **argv) {
        rq_log_open("rqd restore", RQ_LOG_PLAIN, LOG_INFO);
        if (argc != 2) {
                (void) fprintf(stderr, "rq-consensus restore is called by rqd restore\n");
                return RQ_EXIT_CONFIG;
        }
        RQ_CLEANUP(rq_closep) int dir_fd = -1;
        if (mkdir(argv[1], 0750) == 0)
                dir_fd = open(argv[1], O_RDONLY | O_DIRECTORY | O_CLOEXEC);
        rq_err r = dir_fd < 0 ? rq_err_from_errno(errno) : write_log(log_io_kernel(), dir_fd);
        return r < 0 ? (void) rq_log_error(r, "Cannot write the log in %s", argv[1]), RQ_EXIT_FAILURE : 0;
}
