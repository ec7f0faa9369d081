#include "hrana/memory.h"

#include <stdio.h>

#include "base/assert.h"
#include "base/cleanup.h"
#include "base/hex.h"
#include "compat_0_3.h"
#include "hrana/results.h"
#include "kept_answer.h"
#include "messages/statement.h"

/* The key of a write: the client's, NUL, 'h', and the write's place in the request (big-endian, so that they are in
 * order). No client's key has a NUL, and another user's of /db/execute is never the same. The COMMIT of a transaction
 * that an earlier request has begun has 0 in place of that, so that it can be asked for without knowing where it
 * stands. */
enum { PLACE_BYTES = 8, SUFFIX_BYTES = 2 + PLACE_BYTES };

/* The answers that the client got, each: u8 of TOLD_..., u16 status, u64 place, u32 size, the document. */
enum { TOLD_HEAD_BYTES = 15, TOLD_BYTES_MAX = KEPT_ANSWER_BYTES_MAX * 3 / 4 };
/* TOLD_NOT: the answer was large. TOLD_LOST: so was one within a transaction. TOLD_WRITE: the place of the write that
 * it all is kept for, if its key has 0 or there is nothing else. */
enum { TOLD_GOES_ON, TOLD_ENDED, TOLD_NOT, TOLD_WRITE, TOLD_LOST };

/* The known writes, each: u64 place of the write, u32 size, what was kept for it (kept_answer.h). */
enum { KNOWN_HEAD_BYTES = 12 };

static const char too_large[] = "{\"results\":[],\"error\":\"" KEPT_TOO_LARGE_TEXT
                                "\",\"code\":\"RESULT_LOST\",\"extended_code\":\"RESULT_LOST\"";

void hrana_memory_done(hrana_memory *m) {
        rq_buf_done(&m->key);
        rq_buf_done(&m->write_key);
        rq_buf_done(&m->told);
        rq_buf_done(&m->known);
}

/* --- what an earlier attempt has left ------------------------------------------------ */

static rq_bytes fence_key(const hrana_memory *m, uint8_t room[static KEPT_KEY_BYTES_MAX]) {
        return kept_fence_key(room, rq_buf_bytes(&m->key), m->deadline_us, m->use.user);
}

rq_err hrana_memory_fence(hrana_memory *m, call *c) {
        uint8_t room[KEPT_KEY_BYTES_MAX];
        m->write_key.size = 0;
        const rq_err r = rq_buf_append_bytes(&m->write_key, fence_key(m, room));
        c->key = rq_buf_bytes(&m->write_key);
        c->fences = true;
        return r;
}

/* The store removes a fence before the records of its request. While the fence exists, none of them is missing. */
static rq_err ask_for_fence(const hrana_memory *m, rq_buf *statements) {
        uint8_t room[KEPT_KEY_BYTES_MAX];
        char digits[2 * KEPT_KEY_BYTES_MAX + 1], sql[sizeof digits + 64];
        const rq_bytes key = fence_key(m, room);
        rq_hex_write(key.data, key.size, digits);
        (void) snprintf(sql, sizeof sql, "SELECT 1 FROM sqlite_rq_answers WHERE key = x'%s'", digits);
        return statement_put(statements, rq_bytes_text(sql));
}

rq_err hrana_memory_question(const hrana_memory *m, const gateway *gw, rq_buf *statements) {
        RQ_CLEANUP(rq_buf_done) rq_buf sql = {0};
        char key[2 * HTTP_KEY_BYTES_MAX + 1];
        const uint64_t now_us = gateway_date_us(gw) - (uint64_t) gw->node.clock.lag_us,
                       as_of_us = m->deadline_us != 0 && m->deadline_us < now_us ? m->deadline_us : now_us;
        rq_assert(m->key.size <= HTTP_KEY_BYTES_MAX);
        rq_hex_write(m->key.data, m->key.size, key);
        rq_err r = rq_buf_printf(&sql,
                                 "SELECT hex(substr(key, %zu)), hex(answer) FROM sqlite_rq_answers "
                                 "WHERE key > x'%s0068' AND key < x'%s0069' AND at > %llu ORDER BY key",
                                 m->key.size + 3, key, key, (unsigned long long) (as_of_us - KEPT_ANSWER_US));
        if (r >= 0) /* the first write with a key creates the table */
                r = statement_put(statements,
                                  rq_bytes_text("SELECT 1 FROM main.sqlite_schema WHERE name = 'sqlite_rq_answers'"));
        if (r >= 0)
                r = statement_put(statements, rq_buf_bytes(&sql));
        return r < 0 || m->deadline_us == 0 ? r : ask_for_fence(m, statements);
}

/* The next text of a row, in hex digits. false: there is none. */
static bool next_digits(rq_bytes row, size_t *at, rq_bytes *ret_digits) {
        static const char before[] = "\"value\":\"";
        const uint8_t *found = memmem(row.data + *at, row.size - *at, before, sizeof before - 1);
        if (found == NULL)
                return false;
        const uint8_t *start = found + sizeof before - 1;
        const uint8_t *end = memchr(start, '"', row.size - (size_t) (start - row.data));
        if (end == NULL)
                return false;
        *ret_digits = rq_bytes_of(start, (size_t) (end - start));
        *at = (size_t) (end - row.data);
        return true;
}

static void read_hex(rq_bytes digits, uint8_t *to) {
        for (size_t i = 0; i + 1 < digits.size; i += 2)
                to[i / 2] = (uint8_t) (rq_hex_digit(digits.data[i]) << 4 | rq_hex_digit(digits.data[i + 1]));
}

typedef struct told {
        uint8_t kind;
        unsigned status;
        uint64_t place;
        rq_bytes document;
} told;

/* False: there is no more. */
static bool next_told(rq_bytes all, size_t *at, told *ret_told) {
        if (all.size - *at < TOLD_HEAD_BYTES)
                return false;
        const uint8_t *head = all.data + *at;
        const size_t left = all.size - *at - TOLD_HEAD_BYTES, size = rq_get_u32(head + 11);
        *ret_told = (told) { .kind = head[0], .status = rq_get_u16(head + 1), .place = rq_get_u64(head + 3),
                             .document = rq_bytes_of(head + TOLD_HEAD_BYTES, size < left ? size : left) };
        *at += TOLD_HEAD_BYTES + ret_told->document.size;
        return true;
}

/* *ret_place: stays if nothing names it. False: the transaction's answers aren't all known. */
static bool look_through(rq_bytes kept, uint64_t *ret_place) {
        rq_bytes all, answer;
        told one = {0};
        kept_answer_split(kept, &all, &answer);
        if (all.size == 0 && answer.size == 0)
                return false;
        for (size_t at = 0; next_told(all, &at, &one) && one.kind != TOLD_LOST;)
                if (one.kind == TOLD_WRITE && *ret_place == 0)
                        *ret_place = one.place;
        return one.kind != TOLD_LOST;
}

static rq_err learn_row(hrana_memory *m, rq_bytes row) {
        uint8_t number[PLACE_BYTES], head[KNOWN_HEAD_BYTES] = {0};
        rq_bytes digits, kept = {0};
        size_t at = 0;
        uint64_t place = 0;
        if (!next_digits(row, &at, &digits) || digits.size != sizeof number * 2)
                return RQ_OK; /* not ours */
        read_hex(digits, number);
        if (!next_digits(row, &at, &kept) || kept.size == 0)
                return RQ_ETOOBIG;
        for (size_t i = 0; i < sizeof number; i++)
                place = place << 8 | number[i];
        const size_t known = m->known.size;
        rq_err r = rq_buf_append(&m->known, head, sizeof head);
        if (r >= 0)
                r = rq_buf_reserve(&m->known, kept.size / 2);
        if (r < 0)
                return r;
        read_hex(kept, m->known.data + m->known.size);
        m->known.size += kept.size / 2;
        const rq_bytes record = rq_bytes_of(m->known.data + known + sizeof head, kept.size / 2);
        const key_use first = kept_answer_use(record);
        if (key_use_is_foreign(first, m->use))
                return RQ_EEXIST;
        if (key_use_requests_differ(first.request, m->use.request))
                m->other_request = first.request;
        if (!look_through(record, &place))
                return RQ_ETOOBIG;
        if (place == 0) /* an earlier attempt has only asked */
                m->known.size = known;
        else {
                rq_put_u64(m->known.data + known, place);
                rq_put_u32(m->known.data + known + 8, (uint32_t) (kept.size / 2));
        }
        return RQ_OK;
}

rq_err hrana_memory_learn(hrana_memory *m, rq_bytes document) {
        hrana_result table, result, fence;
        size_t at = 0;
        if (!hrana_results_next(document, &at, &table))
                return RQ_EPROTO;
        if (!table.failed && table.rows.size == 0)
                return RQ_OK;
        if (!hrana_results_next(document, &at, &result) || result.failed)
                return RQ_EIO;
        if (m->deadline_us != 0 && (!hrana_results_next(document, &at, &fence) || fence.failed))
                return RQ_EIO;
        if (m->deadline_us != 0 && fence.rows.size == 0)
                return RQ_ETIMEOUT;
        rq_err r = RQ_OK;
        for (size_t row = 0; row < result.rows.size && r >= 0;) {
                const uint8_t *start = result.rows.data + row,
                              *end = memchr(start, '\n', result.rows.size - row);
                const size_t size = end != NULL ? (size_t) (end - start) : result.rows.size - row;
                r = learn_row(m, rq_bytes_of(start, size));
                row += size + 1;
        }
        return r;
}

/* Finds the kept answer of the next write from this place on. False: none was done. */
static bool find_write(hrana_memory *m, uint64_t *ret_place, rq_bytes *ret_kept) {
        while (m->at < m->known.size) {
                const uint8_t *head = m->known.data + m->at;
                const size_t size = rq_get_u32(head + 8);
                *ret_place = rq_get_u64(head);
                *ret_kept = rq_bytes_of(head + KNOWN_HEAD_BYTES, size);
                if (*ret_place >= m->place)
                        return true;
                m->at += KNOWN_HEAD_BYTES + size;
                m->told_at = 0;
        }
        return false;
}

/* Any other 504 stops a request that keeps its order. */
static bool is_timeout(const hrana_memory *m, unsigned status) { return m->keeps_order && status == 504; }

/* The result that the next call had before. false: it had none. */
static bool find_result(hrana_memory *m, call_result *ret_result) {
        rq_bytes kept, all, answer;
        uint64_t place;
        told one;
        if (!find_write(m, &place, &kept))
                return false;
        kept_answer_split(kept, &all, &answer);
        if (place == m->place) { /* within a transaction its commit is the only write */
                *ret_result = (call_result) { .ended = m->in_transaction,
                                              .status = 200,
                                              .document = answer.size > 0 ? answer : rq_bytes_text(too_large) };
                return true;
        }
        for (size_t at = m->told_at; next_told(all, &at, &one) && one.place <= m->place; m->told_at = at) {
                if (one.place < m->place || one.kind == TOLD_WRITE)
                        continue;
                *ret_result = (call_result) { .status = one.status, .ended = one.kind == TOLD_ENDED,
                                              .document = one.kind == TOLD_NOT ? rq_bytes_text(too_large)
                                                                               : one.document };
                /* A statement that failed by itself, or had a large answer, wasn't a write, and runs now. Within a
                 * transaction that is over it can't be. After a timeout, another result could skip the write. */
                return m->in_transaction || is_timeout(m, one.status) || (one.status == 200 && one.kind != TOLD_NOT);
        }
        return false;
}

int hrana_memory_replay(hrana_memory *m, uint32_t step, bool in_transaction, call *c, call_result *ret_result) {
        m->in_transaction = in_transaction;
        m->place = (uint64_t) m->request << 32 | step;
        m->ends_inherited = c->kind == CALL_COMMIT && rq_uuid_equal(&c->transaction, &m->inherited);
        if (!find_result(m, ret_result))
                return hrana_memory_name(m, c);
        ret_result->fields = result_status_of_document(ret_result->document);
        if (!in_transaction && is_timeout(m, ret_result->status))
                ret_result->fields.error = ERROR_TIMEOUT;
        return 1;
}

bool hrana_memory_skips_write(const hrana_memory *m) {
        for (size_t at = m->at; at < m->known.size; at += KNOWN_HEAD_BYTES + rq_get_u32(m->known.data + at + 8)) {
                const uint64_t place = rq_get_u64(m->known.data + at);
                if (place > m->place && place >> 32 == m->request)
                        return true;
        }
        return false;
}

/* --- what this attempt leaves --------------------------------------------------------- */

static rq_err put_told(hrana_memory *m, uint8_t kind, unsigned status, rq_bytes document) {
        uint8_t head[TOLD_HEAD_BYTES] = { kind };
        rq_put_u16(head + 1, (uint16_t) status);
        rq_put_u64(head + 3, m->place);
        rq_put_u32(head + 11, (uint32_t) document.size);
        const rq_err r = rq_buf_append(&m->told, head, sizeof head);
        return r < 0 ? r : rq_buf_append_bytes(&m->told, document);
}

rq_err hrana_memory_name(hrana_memory *m, call *c) {
        const uint64_t number = m->ends_inherited ? 0 : m->place;
        uint8_t suffix[SUFFIX_BYTES] = { 0, 'h' };
        for (size_t i = 0; i < PLACE_BYTES; i++)
                suffix[2 + i] = (uint8_t) (number >> (8 * (PLACE_BYTES - 1 - i)));
        m->write_key.size = 0;
        m->told_before = m->told.size;
        rq_err r = rq_buf_append_bytes(&m->write_key, rq_buf_bytes(&m->key));
        if (r >= 0)
                r = rq_buf_append(&m->write_key, suffix, sizeof suffix);
        if (r >= 0 && (m->ends_inherited || m->told.size == 0))
                r = put_told(m, TOLD_WRITE, 0, (rq_bytes) {0});
        if (r < 0)
                return r;
        c->key = rq_buf_bytes(&m->write_key);
        c->before = rq_buf_bytes(&m->told);
        return RQ_OK;
}

rq_err hrana_memory_note(hrana_memory *m, const call_result *result) {
        RQ_CLEANUP(rq_buf_done) rq_buf old = {0};
        rq_bytes document = result->document;
        /* These leave no record of their own, so the next write records them. */
        const bool did_nothing = error_code_is_lost_race(result->fields.request_error) ||
                                 result->fields.error == ERROR_OVERLOADED ||
                                 result->fields.request_error == ERROR_DISK_FULL,
                   has_record = result->via_log && !(m->keeps_order && did_nothing);
        m->told.size = has_record ? 0 : m->told_before; /* without the word on the write that it wasn't */
        if (has_record)
                return RQ_OK;
        if (m->for_0_3 && result->status == 200 && result->fields.error != ERROR_NONE) {
                const rq_err r = compat_0_3_append_typed(&old, document);
                if (r < 0)
                        return r;
                document = rq_buf_bytes(&old);
        }
        if (m->told.size + document.size > TOLD_BYTES_MAX)
                return put_told(m, m->in_transaction ? TOLD_LOST : TOLD_NOT, 200, (rq_bytes) {0});
        return put_told(m, result->ended ? TOLD_ENDED : TOLD_GOES_ON, result->status, document);
}
