#include "commands/salvage.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "record.h"

enum { UNIT_TAG_AT = 28, UNIT_TAG_BYTES = 4 };

typedef struct scan {
        log_draft *draft;
        salvage *found;
        uint64_t previous_index, previous_term; /* of the record before; the term is unknown after damage */
} scan;

void salvage_done(salvage *s) { rq_buf_done(&s->configuration); }

/* Blocks that the disk cannot read become zeros. */
static rq_err read_file(int dir_fd, uint64_t first_index, rq_buf *file) {
        char name[SEGMENT_NAME_BYTES];
        struct stat st;
        RQ_CLEANUP(rq_closep) int fd = openat(dir_fd, segment_name(first_index, name), O_RDONLY | O_CLOEXEC);
        file->size = 0;
        if (fd < 0 || fstat(fd, &st) != 0)
                return errno == EIO ? RQ_OK : rq_err_from_errno(errno);
        const rq_err r = rq_buf_reserve(file, (size_t) st.st_size);
        if (r < 0 || st.st_size == 0)
                return r;
        file->size = (size_t) st.st_size;
        memset(file->data, 0, file->size);
        for (size_t at = 0; at < file->size;) {
                const ssize_t got = pread(fd, file->data + at, file->size - at, (off_t) at);
                at += got > 0 ? (size_t) got : SEGMENT_BLOCK_BYTES;
        }
        return RQ_OK;
}

/* Where the last unit of this segment ends. A recycled file has the remains of another segment after that.
 * tag: the start of the segment's uuid; NULL: that of the first unit. */
static size_t end_of_units(rq_bytes file, size_t from, const uint8_t *tag) {
        size_t end = from;
        for (size_t at = from; at + UNIT_HEADER_BYTES <= file.size; at += UNIT_ALIGN) {
                if (rq_get_u32(file.data + at) != UNIT_MAGIC)
                        continue;
                if (tag == NULL)
                        tag = file.data + at + UNIT_TAG_AT;
                if (memcmp(file.data + at + UNIT_TAG_AT, tag, UNIT_TAG_BYTES) == 0)
                        end = at + UNIT_HEADER_BYTES + rq_get_u32(file.data + at + 4);
        }
        return end;
}

static rq_err note_configuration(salvage *found, log_configuration c) {
        if (c.body.size == 0 || c.index < found->configuration_index)
                return RQ_OK;
        found->configuration_index = c.index;
        found->configuration.size = 0;
        return rq_buf_append_bytes(&found->configuration, c.body);
}

static rq_err take_record(scan *s, const uint8_t *record, const record_header *header, rq_bytes body) {
        draft_verdict verdict;
        const bool follows = s->previous_index == record_previous_index(header);
        const rq_err r = log_draft_offer(s->draft, record, follows ? s->previous_term : DRAFT_TERM_UNKNOWN, &verdict);
        s->previous_index = header->index;
        s->previous_term = header->term;
        if (header->index > s->found->last_index)
                s->found->last_index = header->index;
        return r >= 0 && header->kind == RECORD_CONFIGURATION
                       ? note_configuration(s->found, (log_configuration) { header->index, body })
                       : r;
}

/* Less than a record's header between two records is a unit's header, damaged or not. More may hide a record. */
static rq_err scan_records(scan *s, rq_bytes file, uint64_t first_index, size_t from, size_t end) {
        rq_err r = RQ_OK;
        for (size_t at = from; r >= 0 && at + RECORD_HEADER_BYTES <= file.size;) {
                record_header header;
                rq_bytes body;
                const bool is_adjacent = at - from < RECORD_HEADER_BYTES;
                if (!is_adjacent && at >= end)
                        break;
                const rq_err decoded = record_decode(rq_bytes_of(file.data + at, file.size - at), &header, &body);
                if (decoded == RQ_EVERSION)
                        return decoded;
                if (decoded < 0 || header.index < first_index ||
                    !rq_uuid_equal(&header.database_id, &s->draft->database_id)) {
                        at++;
                        continue;
                }
                if (!is_adjacent)
                        s->previous_term = DRAFT_TERM_UNKNOWN;
                r = take_record(s, file.data + at, &header, body);
                from = at += RECORD_HEADER_BYTES + body.size;
        }
        return r;
}

static rq_err scan_segment(scan *s, rq_bytes file, uint64_t first_index) {
        segment_header header;
        const rq_err decoded = segment_header_decode(file, &header);
        if (decoded == RQ_EVERSION)
                return decoded;
        if (decoded < 0)
                return scan_records(s, file, first_index, SEGMENT_BLOCK_BYTES,
                                    end_of_units(file, SEGMENT_BLOCK_BYTES, NULL));
        if (!rq_uuid_equal(&header.database_id, &s->draft->database_id))
                return RQ_OK;
        s->previous_index = header.previous_index;
        s->previous_term = header.previous_term;
        const rq_err r = note_configuration(s->found, header.configuration);
        return r < 0 ? r : scan_records(s, file, first_index, header.data_at,
                                        end_of_units(file, header.data_at, header.uuid.bytes));
}

rq_err salvage_log(int dir_fd, log_draft *draft, salvage *found) {
        RQ_CLEANUP(rq_buf_done) rq_buf firsts = {0}, file = {0};
        scan s = { .draft = draft, .found = found, .previous_term = DRAFT_TERM_UNKNOWN };
        rq_err r = log_list_segments(log_io_kernel(), dir_fd, &firsts);
        for (size_t at = 0; r >= 0 && at < firsts.size; at += sizeof(uint64_t)) {
                uint64_t first_index;
                memcpy(&first_index, firsts.data + at, sizeof first_index);
                r = read_file(dir_fd, first_index, &file);
                if (r >= 0 && file.size > 0)
                        r = scan_segment(&s, rq_buf_bytes(&file), first_index);
        }
        return r;
}
