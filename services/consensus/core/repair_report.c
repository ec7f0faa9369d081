#include "core/repair_report.h"

#include <stdio.h>
#include <string.h>

#include "base/cleanup.h"

static report_database *databases_of(const repair_report *r) { return (report_database *) (void *) r->databases.data; }
static size_t database_count(const repair_report *r) { return r->databases.size / sizeof(report_database); }
static report_cause *causes_of(const repair_report *r) { return (report_cause *) (void *) r->causes.data; }
static size_t cause_count(const repair_report *r) { return r->causes.size / sizeof(report_cause); }

static void note_change(repair_report *r) { r->version = r->version == UINT16_MAX ? 1 : r->version + 1; }

void repair_report_done(repair_report *r) {
        rq_buf_done(&r->databases);
        rq_buf_done(&r->causes);
}

uint16_t repair_report_version(const repair_report *r) {
        return r->databases.size > 0 || r->causes.size > 0 ? r->version : 0;
}

/* --- databases -------------------------------------------------------------- */

void repair_report_set_databases(repair_report *r, rq_buf *take_databases) {
        rq_buf_done(&r->databases);
        r->databases = RQ_TAKE(*take_databases, (rq_buf) {0});
        note_change(r);
}

/* The first position whose number is not lower. */
static size_t position_of(const repair_report *r, uint64_t database) {
        size_t from = 0, until = database_count(r);
        while (from < until) {
                const size_t middle = from + (until - from) / 2;
                if (databases_of(r)[middle].database < database)
                        from = middle + 1;
                else
                        until = middle;
        }
        return from;
}

const report_database *repair_report_find(const repair_report *r, uint64_t database) {
        const size_t i = position_of(r, database);
        return i < database_count(r) && databases_of(r)[i].database == database ? &databases_of(r)[i] : NULL;
}

static const report_database *next_of(const repair_report *r, uint64_t from_database, bool with_forks) {
        for (size_t i = position_of(r, from_database); i < database_count(r); i++)
                if (databases_of(r)[i].source != 0 || (with_forks && databases_of(r)[i].is_suspected))
                        return &databases_of(r)[i];
        return NULL;
}

const report_database *repair_report_next_copy(const repair_report *r, uint64_t from_database) {
        return next_of(r, from_database, false);
}

const report_database *repair_report_next_unconfirmed(const repair_report *r, uint64_t from_database) {
        return next_of(r, from_database, true);
}

report_state repair_report_state(const repair_report *r, uint64_t database) {
        const report_database *found = repair_report_find(r, database);
        return found != NULL ? found->state : REPORT_RUNNING;
}

bool repair_report_has_stopped(const repair_report *r) {
        for (size_t i = 0; i < database_count(r); i++)
                if (databases_of(r)[i].state != REPORT_RUNNING)
                        return true;
        return false;
}

/* --- causes ----------------------------------------------------------------- */

static const report_cause *find_cause(const repair_report *r, uint64_t database) {
        for (size_t i = 0; i < cause_count(r); i++)
                if (causes_of(r)[i].database == database)
                        return &causes_of(r)[i];
        return NULL;
}

const report_cause *repair_report_cause(const repair_report *r, uint64_t database) {
        const report_cause *found = find_cause(r, database);
        return found != NULL && found->text[0] != '\0' ? found : NULL;
}

bool repair_report_is_checking(const repair_report *r, uint64_t database) {
        const report_cause *found = find_cause(r, database);
        return found != NULL && found->text[0] == '\0';
}

static void remove_cause(repair_report *r, size_t i) {
        memmove(causes_of(r) + i, causes_of(r) + i + 1, (cause_count(r) - i - 1) * sizeof(report_cause));
        r->causes.size -= sizeof(report_cause);
        note_change(r);
}

/* The text ends up on terminals. */
static rq_err append_cause(repair_report *r, uint64_t database, const char *name, raft_index index, rq_bytes text) {
        report_cause cause = { .database = database, .index = index };
        (void) snprintf(cause.name, sizeof cause.name, "%s", name);
        for (size_t i = 0; i < text.size && i < REPORT_CAUSE_TEXT_MAX; i++)
                cause.text[i] = (char) (text.data[i] < ' ' || text.data[i] == 0x7f ? '?' : text.data[i]);
        return rq_buf_append(&r->causes, &cause, sizeof cause);
}

static void add_cause(repair_report *r, uint64_t database, const char *name, raft_index index, const char *text) {
        if (cause_count(r) == REPORT_CAUSES_MAX)
                remove_cause(r, 0);
        if (append_cause(r, database, name, index, rq_bytes_text(text)) >= 0)
                note_change(r);
}

void repair_report_set_cause(repair_report *r, uint64_t database, const char *name, raft_index index,
                             const char *text) {
        const report_cause *old = find_cause(r, database);
        if (old != NULL)
                remove_cause(r, (size_t) (old - causes_of(r)));
        if (text[0] != '\0')
                add_cause(r, database, name, index, text);
}

void repair_report_set_checking(repair_report *r, uint64_t database) {
        if (find_cause(r, database) == NULL)
                add_cause(r, database, "", 0, "");
}

void repair_report_clear_causes(repair_report *r) {
        rq_buf_done(&r->causes);
        note_change(r);
}

/* --- encoding --------------------------------------------------------------- */

static rq_err encode_head(uint64_t database, uint64_t value, uint8_t last, rq_buf *out) {
        _Static_assert(REPORT_DATABASE_BYTES == REPORT_CAUSE_BYTES, "both have this layout");
        uint8_t head[REPORT_DATABASE_BYTES];
        rq_put_u64(head, database);
        rq_put_u64(head + 8, value);
        head[16] = last;
        return rq_buf_append(out, head, sizeof head);
}

rq_err repair_report_encode(const repair_report *r, rq_buf *out) {
        uint8_t count[4];
        rq_put_u32(count, (uint32_t) database_count(r));
        rq_err err = rq_buf_append(out, count, sizeof count);
        for (size_t i = 0; i < database_count(r) && err >= 0; i++) {
                const report_database *one = &databases_of(r)[i];
                err = encode_head(one->database, one->source, (uint8_t) one->state, out);
        }
        for (size_t i = 0; i < cause_count(r) && err >= 0; i++) {
                const report_cause *cause = &causes_of(r)[i];
                err = encode_head(cause->database, cause->index, (uint8_t) strlen(cause->text), out);
                if (err >= 0)
                        err = rq_buf_append_text(out, cause->text);
        }
        return err;
}

static rq_err decode_databases(const uint8_t *in, size_t count, repair_report *r) {
        rq_err err = RQ_OK;
        for (size_t i = 0; i < count && err >= 0; i++, in += REPORT_DATABASE_BYTES) {
                if (in[16] > REPORT_DISABLED || (i > 0 && rq_get_u64(in) <= databases_of(r)[i - 1].database))
                        return RQ_EPROTO;
                const report_database one = { .database = rq_get_u64(in), .source = rq_get_u64(in + 8),
                                              .state = (report_state) in[16] };
                err = rq_buf_append(&r->databases, &one, sizeof one);
        }
        return err;
}

static rq_err decode_causes(const uint8_t *in, size_t size, repair_report *r) {
        rq_err err = RQ_OK;
        while (size > 0 && err >= 0) {
                if (size < REPORT_CAUSE_BYTES || in[16] > size - REPORT_CAUSE_BYTES || in[16] > REPORT_CAUSE_TEXT_MAX ||
                    cause_count(r) == REPORT_CAUSES_MAX)
                        return RQ_EPROTO;
                const rq_bytes text = rq_bytes_of(in + REPORT_CAUSE_BYTES, in[16]);
                err = append_cause(r, rq_get_u64(in), "", rq_get_u64(in + 8), text);
                in += REPORT_CAUSE_BYTES + text.size;
                size -= REPORT_CAUSE_BYTES + text.size;
        }
        return err;
}

rq_err repair_report_decode(rq_bytes encoded, repair_report *ret_report) {
        RQ_CLEANUP(repair_report_done) repair_report r = {0};
        const size_t count = encoded.size >= 4 ? rq_get_u32(encoded.data) : SIZE_MAX;
        if (count > REPORT_DATABASES_MAX || count * REPORT_DATABASE_BYTES > encoded.size - 4)
                return RQ_EPROTO;
        const size_t causes_at = 4 + count * REPORT_DATABASE_BYTES;
        rq_err err = decode_databases(encoded.data + 4, count, &r);
        if (err >= 0)
                err = decode_causes(encoded.data + causes_at, encoded.size - causes_at, &r);
        if (err >= 0)
                *ret_report = RQ_TAKE(r, (repair_report) {0});
        return err;
}
