#include "commands/log_draft.h"

#include <stdlib.h>

#include "base/cleanup.h"
#include "record.h"

enum { BATCH_BYTES = 4 * 1024 * 1024 };

typedef struct draft_entry {
        log_position at;
        uint32_t crc; /* of its header, which includes that of its body */
} draft_entry;

void log_draft_done(log_draft *d) {
        log_place_close(&d->place);
        rq_buf_done(&d->entries);
        rq_buf_done(&d->batch);
}

/* --- entries ---------------------------------------------------------------- */

static draft_entry entry_of(const uint8_t *record) {
        return (draft_entry) {
                .at = { record_peek_index(record), record_peek_term(record), record_peek_clock_us(record) },
                .crc = rq_get_u32(record + RECORD_HEADER_BYTES - 4),
        };
}

static const draft_entry *entries_of(const log_draft *d) { return (const void *) d->entries.data; }

static size_t count_up_to(const log_draft *d, uint64_t index) {
        size_t low = 0, high = d->entries.size / sizeof(draft_entry);
        while (low < high) {
                const size_t middle = low + (high - low) / 2;
                if (entries_of(d)[middle].at.index <= index)
                        low = middle + 1;
                else
                        high = middle;
        }
        return low;
}

/* The last of so many entries. */
static draft_entry last_of(const log_draft *d, size_t count) {
        return count > 0 ? entries_of(d)[count - 1] : (draft_entry) { .at = d->base };
}

static rq_err note(log_draft *d, const uint8_t *record) {
        const draft_entry entry = entry_of(record);
        d->last = entry.at;
        return rq_buf_append(&d->entries, &entry, sizeof entry);
}

/* --- files ------------------------------------------------------------------ */

/* write NULL: begins the first segment. */
static rq_err place(log_draft *d, const log_write *write) {
        rq_err r;
        while ((r = write != NULL ? log_place_add(&d->place, write) : log_place_begin(&d->place)) == RQ_EAGAIN &&
               (r = log_spare_make(d->place.spare)) >= 0)
                ;
        return r;
}

rq_err log_draft_sync(log_draft *d) {
        if (d->batch.size == 0)
                return RQ_OK;
        const log_write write = {
                .first_index = record_peek_previous_index(d->batch.data) + 1, .last_index = d->last.index,
                .previous_term = d->batch_previous_term, .records = rq_buf_bytes(&d->batch),
        };
        rq_err r = place(d, &write);
        if (r >= 0)
                r = log_place_sync(&d->place);
        d->batch.size = 0;
        d->place.placements.size = 0; /* only a catalog needs them */
        return r;
}

rq_err log_draft_begin(log_draft *d, const log_io *io, int dir_fd, const rq_uuid *database_id, log_position base) {
        const log_configurations none = {0};
        const log_place_options options = {
                .io = io, .dir_fd = dir_fd, .database_id = *database_id, .last_index = base.index,
                .last_term = base.term, .clock_us = base.clock_us, .configurations = &none, .no_thread = true,
        };
        d->database_id = *database_id;
        d->base = d->last = base;
        d->commit = base.index;
        d->writes = io != NULL;
        const rq_err r = d->writes ? log_place_open(&options, &d->place) : RQ_OK;
        return r >= 0 && d->writes ? place(d, NULL) : r;
}

static rq_err open_end(log_draft *d, const log_io *io, int dir_fd, const log_recovered *log) {
        RQ_CLEANUP(rq_freep) uint64_t *firsts = calloc(log->catalog.segment_count + 1, sizeof *firsts);
        if (firsts == NULL)
                return RQ_ENOMEM;
        for (size_t i = 0; i < log->catalog.segment_count; i++)
                firsts[i] = log->catalog.segments[i].header.first_index;
        const log_place_options options = {
                .io = io, .dir_fd = dir_fd, .database_id = d->database_id, .last_index = log->last_index,
                .last_term = log->last_term, .clock_us = log->clock_us, .configurations = &log->configurations,
                .segment_firsts = firsts, .segment_count = log->catalog.segment_count,
                .end_offset = log->end_offset, .end_crc = log->end_crc, .no_thread = true,
        };
        return log_place_open(&options, &d->place);
}

/* The last committed entry is read too, so that there is always one whose bytes can be compared. */
rq_err log_draft_continue(log_draft *d, const log_io *io, int dir_fd, const rq_uuid *database_id, log_recovered *log,
                          uint64_t commit) {
        RQ_CLEANUP(rq_buf_done) rq_buf records = {0}, problem = {0};
        d->database_id = *database_id;
        d->base = d->last = (log_position) { log->base_index, log->base_term, log->clock_us };
        d->commit = commit > log->base_index ? commit : log->base_index;
        d->writes = io != NULL;
        for (uint64_t next = commit > log->base_index ? commit : log->base_index + 1; next <= log->last_index;
             next = d->last.index + 1) {
                uint32_t count;
                records.size = 0;
                rq_err r = log_catalog_read(&log->catalog, next, log->last_index, BATCH_BYTES, &records, &count,
                                            &problem);
                if (r >= 0 && d->entries.size == 0) {
                        d->base.index = record_peek_previous_index(records.data);
                        d->base.term = log_recovered_term_at(log, d->base.index);
                }
                for (size_t at = 0; r >= 0 && at < records.size; at += record_peek_bytes(records.data + at))
                        r = note(d, records.data + at);
                if (r < 0)
                        return r;
        }
        return d->writes ? open_end(d, io, dir_fd, log) : RQ_OK;
}

/* --- records ---------------------------------------------------------------- */

static draft_verdict judge(const log_draft *d, const uint8_t *record, uint64_t previous_term, bool *ret_is_new) {
        const draft_entry offered = entry_of(record);
        const uint64_t previous = record_peek_previous_index(record);
        *ret_is_new = false;
        if (memcmp(record + 56, d->database_id.bytes, RQ_UUID_BYTES) != 0)
                return DRAFT_MISMATCH;
        if (offered.at.index <= d->base.index)
                return offered.at.index < d->base.index || offered.at.term == d->base.term ? DRAFT_HAS_IT
                                                                                           : DRAFT_MISMATCH;
        const draft_entry own = last_of(d, count_up_to(d, offered.at.index));
        if (own.at.index == offered.at.index && own.at.term == offered.at.term)
                return own.crc == offered.crc ? DRAFT_HAS_IT : DRAFT_MISMATCH;
        if (previous > d->last.index || (previous_term == DRAFT_TERM_UNKNOWN && previous > d->commit))
                return DRAFT_GAP;
        const log_position before = last_of(d, count_up_to(d, previous)).at;
        *ret_is_new = before.index == previous && previous >= d->commit && offered.at.term >= before.term &&
                      offered.at.term != 0 && (previous_term == DRAFT_TERM_UNKNOWN || previous_term == before.term);
        return *ret_is_new ? DRAFT_HAS_IT : DRAFT_MISMATCH;
}

rq_err log_draft_offer(log_draft *d, const uint8_t *record, uint64_t previous_term, draft_verdict *ret_verdict) {
        bool is_new;
        *ret_verdict = judge(d, record, previous_term, &is_new);
        if (!is_new)
                return RQ_OK;
        const size_t kept = count_up_to(d, record_peek_previous_index(record)),
                     replaced = d->entries.size / sizeof(draft_entry) - kept;
        rq_err r = replaced > 0 || d->batch.size >= BATCH_BYTES ? log_draft_sync(d) : RQ_OK;
        d->entries.size = kept * sizeof(draft_entry);
        d->replaced_count += replaced;
        d->taken_count++;
        if (d->batch.size == 0)
                d->batch_previous_term = last_of(d, kept).at.term;
        if (r >= 0 && d->writes)
                r = rq_buf_append(&d->batch, record, record_peek_bytes(record));
        return r < 0 ? r : note(d, record);
}
