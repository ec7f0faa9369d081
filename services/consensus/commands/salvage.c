/* A segment also holds entries that were replaced and, if its file was recycled, the remains of another segment. So
 * each one is scanned to its end before any of its records is offered. */
#include "commands/salvage.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "record.h"

enum { UNIT_TAG_AT = 28, UNIT_TAG_BYTES = 4 };

/* A record whose header is intact. */
typedef struct sighting {
        const uint8_t *record;    /* NULL: its body is damaged */
        uint64_t index, term;
        uint64_t previous_term;   /* or DRAFT_TERM_UNKNOWN */
        size_t holes;             /* scan.holes when it was found */
} sighting;

typedef struct scan {
        log_draft *draft;
        salvage *found;
        rq_buf sightings;         /* in log order. The first is the entry before the segment, and has no record. */
        size_t holes;             /* unreadable stretches so far; each may hide entries that replace earlier ones */
        uint64_t first_index;     /* of the segment */
        const uint8_t *newest_term;   /* find_newest_term() */
        const segment_header *header; /* NULL: it is damaged */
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

static rq_err note_configuration(salvage *found, log_configuration c) {
        if (c.body.size == 0 || c.index < found->configuration_index)
                return RQ_OK;
        found->configuration_index = c.index;
        found->configuration.size = 0;
        return rq_buf_append_bytes(&found->configuration, c.body);
}

/* --- finding the records of a segment --------------------------------------- */

static const sighting *last_sighting(const scan *s) {
        return (const sighting *) (const void *) (s->sightings.data + s->sightings.size) - 1;
}

static bool may_be_own(const scan *s, const record_header *h) {
        return record_previous_index(h) + 1 >= s->first_index && rq_uuid_equal(&h->database_id, &s->draft->database_id);
}

static bool begins_unit(const scan *s, const uint8_t *record) {
        const uint8_t *unit = record - UNIT_HEADER_BYTES;
        return s->header != NULL && rq_get_u32(unit) == UNIT_MAGIC &&
               memcmp(unit + UNIT_TAG_AT, s->header->uuid.bytes, UNIT_TAG_BYTES) == 0;
}

/* Where the highest term of the file begins. */
static const uint8_t *find_newest_term(const scan *s, rq_bytes file) {
        const uint8_t *found = file.data;
        uint64_t term = last_sighting(s)->term;
        for (size_t at = SEGMENT_BLOCK_BYTES; at + RECORD_HEADER_BYTES <= file.size; at++) {
                record_header h;
                if (record_header_decode(file.data + at, &h) < 0 || !may_be_own(s, &h))
                        continue;
                found = h.term > term ? file.data + at : found;
                term = h.term > term ? h.term : term;
                at += RECORD_HEADER_BYTES + h.body_bytes - 1;
        }
        return found;
}

/* What a recycled file held before lies after its own records, and is older than they are. */
static bool is_own(const scan *s, const uint8_t *record, const record_header *h) {
        const sighting *last = last_sighting(s);
        const bool is_newer = h->term > last->term || (h->term == last->term && h->index > last->index);
        return may_be_own(s, h) && (is_newer || record < s->newest_term || begins_unit(s, record));
}

/* Two entries of one term are from one leader, so the second follows the first whatever lies between them. */
static uint64_t term_before(const scan *s, const record_header *h) {
        const sighting *last = last_sighting(s);
        const uint64_t previous = record_previous_index(h);
        if (s->header != NULL && previous == s->header->previous_index)
                return s->header->previous_term;
        return last->index == previous && (last->holes == s->holes || last->term == h->term) ? last->term
                                                                                             : DRAFT_TERM_UNKNOWN;
}

static void forget_after(scan *s, uint64_t index) {
        while (s->sightings.size > sizeof(sighting) && last_sighting(s)->index > index)
                s->sightings.size -= sizeof(sighting);
}

/* Less than a record's header between two records is a unit's header, damaged or not. More may hide a record. */
static rq_err find_records(scan *s, rq_bytes file) {
        size_t end = s->header != NULL ? s->header->data_at : SEGMENT_BLOCK_BYTES; /* of the record before */
        s->newest_term = find_newest_term(s, file);
        for (size_t at = end + UNIT_HEADER_BYTES; at + RECORD_HEADER_BYTES <= file.size;) {
                const rq_bytes rest = rq_bytes_of(file.data + at, file.size - at);
                record_header h;
                rq_bytes body;
                rq_err r = record_header_decode(rest.data, &h);
                if (r == RQ_EVERSION)
                        return r;
                if (r < 0 || !is_own(s, rest.data, &h)) {
                        at++;
                        continue;
                }
                s->holes += at - end >= RECORD_HEADER_BYTES;
                forget_after(s, record_previous_index(&h));
                sighting one = { .index = h.index, .term = h.term, .previous_term = term_before(s, &h),
                                 .holes = s->holes };
                end = at += RECORD_HEADER_BYTES + h.body_bytes;
                one.record = record_decode(rest, &h, &body) >= 0 ? rest.data : NULL;
                r = rq_buf_append(&s->sightings, &one, sizeof one);
                if (r < 0)
                        return r;
        }
        return RQ_OK;
}

/* --- offering them ---------------------------------------------------------- */

static rq_err offer(scan *s, const sighting *one) {
        draft_verdict verdict;
        const rq_err r = log_draft_offer(s->draft, one->record, one->previous_term, &verdict);
        if (one->index > s->found->last_index)
                s->found->last_index = one->index;
        if (r < 0 || record_peek_kind(one->record) != RECORD_CONFIGURATION)
                return r;
        const rq_bytes body =
                rq_bytes_of(one->record + RECORD_HEADER_BYTES, record_peek_bytes(one->record) - RECORD_HEADER_BYTES);
        return note_configuration(s->found, (log_configuration) { one->index, body });
}

/* last_index: the next segment replaces what follows it. before: the last entry found so far; it is updated. */
static rq_err scan_segment(scan s, rq_bytes file, uint64_t last_index, sighting *before) {
        segment_header header;
        rq_err r = segment_header_decode(file, &header);
        if (r == RQ_EVERSION)
                return r;
        if (r >= 0 && !rq_uuid_equal(&header.database_id, &s.draft->database_id))
                return RQ_OK;
        s.header = r >= 0 ? &header : NULL;
        s.holes = 1; /* the end of the segment before may be lost */
        if (s.header != NULL)
                *before = (sighting) { .index = header.previous_index, .term = header.previous_term };
        r = rq_buf_append(&s.sightings, before, sizeof *before);
        if (r >= 0 && s.header != NULL)
                r = note_configuration(s.found, header.configuration);
        if (r >= 0)
                r = find_records(&s, file);
        if (r >= 0) {
                forget_after(&s, last_index);
                *before = (sighting) { .index = last_sighting(&s)->index, .term = last_sighting(&s)->term };
        }
        const sighting *all = (const void *) s.sightings.data;
        for (size_t i = 1; r >= 0 && i < s.sightings.size / sizeof *all; i++)
                if (all[i].record != NULL)
                        r = offer(&s, &all[i]);
        rq_buf_done(&s.sightings);
        return r;
}

rq_err salvage_log(int dir_fd, log_draft *draft, salvage *found) {
        RQ_CLEANUP(rq_buf_done) rq_buf list = {0}, file = {0};
        sighting before = {0};
        rq_err r = log_list_segments(log_io_kernel(), dir_fd, &list);
        const uint64_t *firsts = (const void *) list.data;
        const size_t count = list.size / sizeof *firsts;
        for (size_t i = 0; r >= 0 && i < count; i++) {
                r = read_file(dir_fd, firsts[i], &file);
                if (r >= 0)
                        r = scan_segment((scan) { .draft = draft, .found = found, .first_index = firsts[i] },
                                         rq_buf_bytes(&file), i + 1 < count ? firsts[i + 1] - 1 : UINT64_MAX, &before);
        }
        return r;
}
