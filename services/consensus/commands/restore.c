#include "commands/restore.h"

#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/whole_io.h"
#include "commands/log_draft.h"
#include "index_jump.h"
#include "log/log.h"
#include "membership/restored.h"
#include "record.h"
#include "service/service.h"

enum { HEAD_BYTES = 40, END_BYTES = 12, END_HAS_JUMPED = 1 };

/* Reads the next record. At the end it is empty, and *ret_has_jumped is set. */
static rq_err read_record(uint64_t last_index, rq_buf *record, bool *ret_has_jumped) {
        record_header header;
        rq_bytes body;
        record->size = 0;
        rq_err r = rq_buf_reserve(record, RECORD_HEADER_BYTES);
        if (r >= 0)
                r = rq_read_whole(STDIN_FILENO, record->data, END_BYTES);
        if (r < 0)
                return r;
        if (rq_get_u32(record->data) <= END_HAS_JUMPED) {
                *ret_has_jumped = rq_get_u32(record->data) == END_HAS_JUMPED;
                return rq_get_u64(record->data + 4) == last_index ? RQ_OK : RQ_ECORRUPT;
        }
        r = rq_read_whole(STDIN_FILENO, record->data + END_BYTES, RECORD_HEADER_BYTES - END_BYTES);
        if (r >= 0)
                r = record_header_decode(record->data, &header);
        record->size = RECORD_HEADER_BYTES;
        if (r >= 0)
                r = rq_buf_reserve(record, header.body_bytes);
        if (r >= 0)
                r = rq_read_whole(STDIN_FILENO, record->data + RECORD_HEADER_BYTES, header.body_bytes);
        if (r < 0)
                return r;
        record->size += header.body_bytes;
        r = record_decode(rq_buf_bytes(record), &header, &body);
        return r >= 0 && record_previous_index(&header) != last_index ? RQ_ECORRUPT : r;
}

static rq_err write_log(const log_io *io, int dir_fd) {
        RQ_CLEANUP(log_draft_done) log_draft draft = LOG_DRAFT_EMPTY;
        RQ_CLEANUP(rq_buf_done) rq_buf record = {0};
        draft_verdict verdict = DRAFT_HAS_IT;
        bool has_jumped = false;
        uint8_t head[HEAD_BYTES];
        rq_uuid database_id;
        rq_err r = rq_read_whole(STDIN_FILENO, head, sizeof head);
        if (r < 0)
                return r;
        memcpy(database_id.bytes, head, RQ_UUID_BYTES);
        const log_position base = { rq_get_u64(head + 16), rq_get_u64(head + 24), rq_get_u64(head + 32) };
        r = log_draft_begin(&draft, io, dir_fd, &database_id, base);
        while (r >= 0 && verdict == DRAFT_HAS_IT && (r = read_record(draft.last.index, &record, &has_jumped)) >= 0 &&
               record.size > 0)
                r = log_draft_offer(&draft, record.data, draft.last.term, &verdict);
        if (r >= 0)
                r = verdict == DRAFT_HAS_IT ? log_draft_sync(&draft) : RQ_ECORRUPT;
        /* A new term makes the first leader jump. */
        return r < 0 ? r : restored_store(io, dir_fd, &database_id, draft.last.index,
                                          has_jumped ? draft.last.term : recovery_next_term(draft.last.term));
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
