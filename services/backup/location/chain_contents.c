#include "location/chain_contents.h"

#include <inttypes.h>

#include "base/cleanup.h"
#include "chain/base_catalog.h"
#include "objects/sealed.h"
#include "wire.h"

enum { EMPTY_DATABASE_BYTES = 4096 }; /* one page */

typedef struct scan {
        const chain_source *source;
        const moment_target *target;
        bool stops_at_data;
        base_catalog base;
        database_catalog catalog;
        bool has_data, reached;
        rq_buf cause;
} scan;

static void scan_done(scan *s) {
        base_catalog_done(&s->base);
        catalog_done(&s->catalog);
        rq_buf_done(&s->cause);
}

static bool is_over(const scan *s) { return s->reached || (s->stops_at_data && s->has_data); }

static rq_err on_base_piece(void *arg, rq_bytes piece) {
        scan *s = arg;
        const rq_err r = base_catalog_put(&s->base, piece);
        s->has_data |= s->base.facts.bytes > EMPTY_DATABASE_BYTES || s->base.largest_bytes > EMPTY_DATABASE_BYTES;
        return r >= 0 && (is_over(s) || s->base.phase == BASE_AT_END) ? RQ_ECANCELED : r;
}

static rq_err scan_base(scan *s, const chain_name *base, rq_buf *problem) {
        RQ_CLEANUP(rq_buf_done) rq_buf key = {0};
        object_meta meta;
        rq_err r = chain_base_key(s->source->key, base, &key);
        if (r >= 0)
                r = sealed_get(s->source->store, s->source->key_file, (const char *) key.data, &meta, on_base_piece, s,
                               &s->cause, problem);
        if (r < 0 && s->base.phase != BASE_AT_END)
                return r;
        problem->size = 0;
        return base_catalog_get(&s->base, &s->catalog);
}

/* Setting up a cluster includes such entries, for example rqctl foreign-keys on. */
static bool only_changes_setting(rq_bytes sql_entry) {
        enum { CHANGES_FIELD = 22, HISTORY_FIELD = 25, FOREIGN_KEYS_FIELD = 40 };
        rq_bytes bytes;
        uint64_t number = 0;
        uint32_t field;
        for (size_t at = 0; at < sql_entry.size && wire_get_field(sql_entry, &at, &field, &number, &bytes);)
                if ((field == CHANGES_FIELD || field == HISTORY_FIELD || field == FOREIGN_KEYS_FIELD) && number != 0)
                        return true;
        return false;
}

static bool writes_data(const uint8_t *record) {
        const record_kind kind = record_peek_kind(record);
        const rq_bytes body = { record + RECORD_HEADER_BYTES, record_peek_bytes(record) - RECORD_HEADER_BYTES };
        database_record inner = { DEFAULT_DATABASE, (uint8_t) kind, body };
        if (kind == RECORD_DATABASE && database_record_decode(body, &inner) < 0)
                return true;
        return inner.kind == RECORD_SQL ? !only_changes_setting(inner.body) : inner.kind == RECORD_LOAD_CHUNK;
}

static rq_err scan_records(scan *s, const moment_target *target, rq_bytes records) {
        size_t at = 0;
        for (; at < records.size; at += record_peek_bytes(records.data + at)) {
                const uint8_t *record = records.data + at;
                s->reached = moment_is_beyond(target, record_peek_index(record), record_peek_clock_us(record));
                if (s->reached)
                        break;
                s->has_data |= writes_data(record);
        }
        return newest_access_follow(&s->catalog, rq_bytes_of(records.data, at));
}

static rq_err scan_chain(scan *s, const chain_name *base, rq_buf *problem) {
        RQ_CLEANUP(rq_buf_done) rq_buf names = {0}, records = {0};
        size_t count;
        rq_err r = scan_base(s, base, problem);
        if (r >= 0 && !is_over(s))
                r = chain_list_segments(s->source, base->chain, base->last, &names, problem);
        const chain_name *segments = chain_names_of(&names, &count);
        const moment_target target = moment_in_log(s->target, segments, count);
        for (size_t i = 0; r >= 0 && i < count && !is_over(s); i++) {
                const chain_position at = { s->base.facts.database_id, s->catalog.index, s->catalog.term };
                if (segments[i].last <= at.index)
                        continue;
                if (segments[i].first > at.index + 1) {
                        (void) rq_buf_printf(&s->cause, "the log has a gap after entry %" PRIu64, at.index);
                        return RQ_ECORRUPT;
                }
                r = chain_read_segment(s->source, &segments[i], &at, &records, &s->cause, problem);
                if (r >= 0)
                        r = scan_records(s, &target, rq_buf_bytes(&records));
        }
        return r;
}

rq_err chain_contents_read(const chain_source *source, const chain_name *base, backup_contents *ret_contents,
                           rq_buf *problem) {
        const moment_target latest = { .kind = MOMENT_LATEST };
        RQ_CLEANUP(scan_done) scan s = { .source = source, .target = &latest };
        const rq_err r = scan_chain(&s, base, problem);
        if (r >= 0)
                *ret_contents = (backup_contents) { database_names_of(&s.catalog), !s.has_data };
        else if (problem->size == 0)
                (void) rq_buf_printf(problem, "the continuous backup is unusable: %s",
                                     s.cause.size > 0 ? (const char *) s.cause.data : rq_err_text(r));
        return r;
}

bool chain_is_empty(const chain_source *source, const chain_name *base, const moment_target *target) {
        RQ_CLEANUP(rq_buf_done) rq_buf ignored = {0};
        RQ_CLEANUP(scan_done) scan s = { .source = source, .target = target, .stops_at_data = true };
        return scan_chain(&s, base, &ignored) >= 0 && !s.has_data;
}
