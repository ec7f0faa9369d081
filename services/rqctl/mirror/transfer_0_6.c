/* Transfers from nodes before version 0.7 (common/database/page_stream.h). The mirror compares all its pages with the
 * node's first. Then it follows: that node tells which have changed since, as long as it knows. */
#include <inttypes.h>

#include "base/checksum.h"
#include "base/cleanup.h"
#include "mirror/session.h"

enum { WAIT_US_MAX = 5 * 60 * 1000 * 1000 }; /* such a node forgets a mirror after ten minutes */

typedef struct reader {
        mirror *mirror;
        bool follows;
        page_answer answer;
        rq_buf rest; /* what has come and wasn't taken yet */
        bool has_head, is_complete;
        uint32_t last_page, pages, cookie;
} reader;

static void reader_done(reader *r) { rq_buf_done(&r->rest); }

static rq_err take_head(reader *r) {
        if (!page_answer_decode(r->rest.data, &r->answer))
                return mirror_reject_damage(r->mirror);
        r->has_head = true;
        return mirror_accept(r->mirror, &r->answer.database_id, r->answer.page_size);
}

static rq_err take_page(reader *r, uint32_t number, uint32_t crc, const uint8_t *page) {
        const bool in_order = number > r->last_page && (r->follows || r->last_page > 0 || number == 1);
        if (!in_order || rq_crc32c(0, page, r->answer.page_size) != crc)
                return mirror_reject_damage(r->mirror);
        r->last_page = number;
        if (number == 1)
                r->cookie = page_cookie(page);
        return mirror_put(r->mirror, number, page);
}

static rq_err take_end(reader *r, uint32_t pages) {
        r->is_complete = true;
        r->pages = pages;
        const bool is_valid = r->last_page > 0 ? pages >= r->last_page && r->answer.index > 0
                                               : r->follows && (pages > 0 || r->answer.index == 0);
        return is_valid ? RQ_OK : mirror_reject_damage(r->mirror);
}

static rq_err take_piece(void *arg, rq_bytes piece) {
        reader *r = arg;
        size_t at = 0;
        rq_err e = rq_buf_append_bytes(&r->rest, piece);
        if (e >= 0 && !r->has_head && r->rest.size >= PAGE_ANSWER_BYTES) {
                e = take_head(r);
                at = PAGE_ANSWER_BYTES;
        }
        while (e >= 0 && r->has_head && !r->is_complete && r->rest.size - at >= PAGE_HEAD_BYTES) {
                const uint8_t *head = r->rest.data + at;
                const uint32_t number = rq_get_u32(head), value = rq_get_u32(head + 4);
                const size_t size = PAGE_HEAD_BYTES + (number != 0 ? r->answer.page_size : 0);
                if (r->rest.size - at < size)
                        break;
                e = number != 0 ? take_page(r, number, value, head + PAGE_HEAD_BYTES) : take_end(r, value);
                at += size;
        }
        rq_buf_consume(&r->rest, at);
        return e;
}

/* Commits what comes, unless the node has no notes for this mirror: old.follows is false then. */
static mirror_result ask(mirror *m, const char *parameters, rq_bytes question, uint64_t wait_us) {
        RQ_CLEANUP(reader_done) reader r = { .mirror = m, .follows = m->old.follows, .cookie = m->schema.cookie };
        m->transfer.pass = (pass_position) { .since = UINT64_MAX, .next = 1 };
        mirror_result result =
                mirror_send(m, &(mirror_call) { parameters, question, wait_us, take_piece, &r, &r.is_complete });
        if (result == MIRROR_NO_NEWS)
                return result;
        if (result == MIRROR_DONE && r.answer.index > 0)
                result = mirror_commit(m, &(mirror_head) { .index = r.answer.index, .database_id = r.answer.database_id,
                                                           .source = rq_get_u64(r.answer.notes.bytes) | 1,
                                                           .pages = r.pages, .cookie = r.cookie });
        m->old.follows = result == MIRROR_DONE && r.answer.index > 0;
        if (m->old.follows)
                m->old.last = r.answer;
        return result;
}

/* Staged pages count, so an interrupted copy resumes. */
static mirror_result compare(mirror *m) {
        RQ_CLEANUP(rq_buf_done) rq_buf question = {0};
        page_question q = { .page_size = staging_page_size(m->staging) };
        uint8_t bytes[PAGE_FOLLOW_BYTES];
        rq_random_bytes(&q.key, sizeof q.key);
        rq_err e = q.page_size != 0 ? rq_buf_append(&question, bytes, page_question_encode(bytes, &q)) : RQ_OK;
        for (uint32_t number = 1; e >= 0 && number <= staging_last_page(m->staging) && number <= PAGE_SUMS_MAX;
             number++) {
                const uint8_t *page;
                if (!staging_read(m->staging, number, &page))
                        return mirror_fail(m, MIRROR_FAILED_HERE, staging_problem(m->staging));
                rq_put_u64(bytes, page_keyed_hash(&q.key, number, page, q.page_size));
                e = rq_buf_append(&question, bytes, PAGE_SUM_BYTES);
        }
        if (e < 0)
                return mirror_fail(m, MIRROR_FAILED_HERE, "out of memory");
        m->schema.source = 0;
        const mirror_result r = ask(m, "", rq_buf_bytes(&question), 0);
        memcpy(m->old.node, m->served_by, sizeof m->old.node);
        return r;
}

static mirror_result follow(mirror *m, bool waits) {
        const page_answer *last = &m->old.last;
        const page_question q = { .page_size = last->page_size, .follows = true, .index = last->index,
                                  .notes = last->notes };
        const uint64_t wait_us = m->c->mirror.heartbeat_us < WAIT_US_MAX ? m->c->mirror.heartbeat_us : WAIT_US_MAX;
        uint8_t question[PAGE_FOLLOW_BYTES];
        char parameters[64];
        (void) snprintf(parameters, sizeof parameters, "timeout=%" PRIu64 "s&min_index=%" PRIu64, wait_us / 1000000,
                        waits ? last->index + 1 : 0);
        m->old.follows = true;
        return ask(m, parameters, rq_bytes_of(question, page_question_encode(question, &q)), wait_us);
}

/* Such a node lets a mirror wait even if it is cut off, so a request that doesn't wait follows each silent wait. If a
 * load balancer picks another node, asking again is much cheaper than comparing the whole file. */
mirror_result transfer_run_0_6(mirror *m, bool waits) {
        if (!m->old.follows)
                return compare(m);
        for (unsigned detours = 0;; waits = false) {
                const mirror_result r = follow(m, waits);
                if (r == MIRROR_NO_NEWS && waits && m->old.follows)
                        continue;
                if (r == MIRROR_DONE && m->old.follows && detours > 0)
                        mirror_tell_balancer(m);
                if (r != MIRROR_DONE || m->old.follows)
                        return r;
                if (strcmp(m->served_by, m->old.node) == 0 || ++detours > MIRROR_DETOURS_MAX)
                        return MIRROR_OTHER_PROTOCOL; /* it was restarted, and may have been upgraded */
        }
}
