/* Brings the staged pages to a state of the database (docs/internals/mirrors.md#transfers).
 *
 * A pass asks for the pages that have changed since an index. The next pass asks for those that changed meanwhile. The
 * transfer ends whenever the digest of the staged pages is that of a response. If a pass saw only one state, and the
 * digests still differ, a comparison finds the pages that are wrong, and the next pass also asks for those.
 *
 * Each step leaves `transfer` valid, so a failed request is simply followed by the next one. */
#include <inttypes.h>

#include "base/cleanup.h"
#include "base/clock.h"
#include "mirror/response_reader.h"
#include "mirror/session.h"

enum {
        TURN_US          = 60 * 1000 * 1000, /* how long a request may queue at the node */
        REPORT_US        = 20 * 1000,
        CHUNK_US         = 4 * 1000 * 1000,
        CHUNK_BYTES      = 128 * 1024,       /* at first, and on a slow link */
        CHUNK_GROWTH     = 8,
        CHUNK_RANGES_MAX = 256,
        FIRST_GROUPS_MAX = 256,
        FAN_OUT          = 32,
        COMPARISONS_MAX  = 5,
};

/* --- requests ---------------------------------------------------------------------------------- */

static rq_err on_head(void *arg, const mirror_head *head) {
        mirror *m = arg;
        pass_position *pass = &m->transfer.pass;
        if (head->pages > 0 && m->transfer.span == 0 && (pass->began == 0 || head->index < pass->began))
                pass->began = head->index;
        m->transfer.pages = head->pages;
        return mirror_accept(m, &head->database_id, head->page_size);
}

static rq_err on_page(void *arg, uint32_t number, const uint8_t *data) {
        mirror *m = arg;
        m->transfer.pass.next = number; /* if the page is saved right away, only it is sent again */
        const rq_err r = mirror_put(m, number, data);
        m->transfer.pass.next += r >= 0;
        m->transfer.pass_pages++;
        return r;
}

static rq_err get_base(void *arg, uint32_t number, rq_buf *out) {
        mirror *m = arg;
        page_file *file = staging_file(m->staging);
        if (file == NULL || number == 0)
                return RQ_EPROTO;
        const size_t at = out->size;
        if (rq_buf_extend(out, at + page_file_page_size(file)) < 0)
                return RQ_ENOMEM;
        return page_file_read(file, number, out->data + at)
                       ? RQ_OK
                       : mirror_reject(m, MIRROR_FAILED_HERE, page_file_problem(file));
}

static rq_err on_sum(void *arg, page_range group, uint64_t sum) {
        mirror *m = arg;
        const uint32_t pages = m->transfer.pages, there = group.first > pages ? 0 : pages - group.first + 1;
        if (sum == staging_sum(m->staging, (page_range) { group.first, group.count < there ? group.count : there }))
                for (uint32_t i = 0; i < group.count; i++)
                        page_set_remove(&m->transfer.wanted, group.first + i);
        m->transfer.compared = group.first + group.count - 1;
        return RQ_OK;
}

static rq_err take_piece(void *arg, rq_bytes piece) {
        response_reader *reader = arg;
        mirror *m = reader->arg;
        const rq_err r = response_reader_take(reader, piece);
        if (r >= 0 || m->verdict != MIRROR_DONE)
                return r;
        /* A prefix that differs from the node's can garble page numbers, too, and would do so at each attempt. */
        m->transfer.pass.is_repair |= r == RQ_EPROTO;
        return r == RQ_EPROTO ? mirror_reject_damage(m) : mirror_reject(m, MIRROR_FAILED_HERE, rq_err_text(r));
}

/* A chunk should outlast a round trip by far, and yet not tie up the node's memory for long. If a response broke off
 * before its first page, the next one is as small as possible. */
static void adapt_chunk(mirror *m, const response_reader *reader, uint64_t took_us) {
        const uint64_t bytes = reader->wire_bytes, fitting = bytes * CHUNK_US / (took_us + 1),
                       most = bytes < MIRROR_CHUNK_MAX / CHUNK_GROWTH ? CHUNK_GROWTH * bytes : MIRROR_CHUNK_MAX;
        if (!reader->is_complete && bytes > 0 && reader->last_page == 0) {
                m->chunk_bytes = MIRROR_CHUNK_MIN;
                m->transfer.is_underway = true;
        } else if (reader->request->kind == MIRROR_CHUNK && bytes >= reader->request->size / 2) {
                m->chunk_bytes = (uint32_t) (fitting < CHUNK_BYTES ? CHUNK_BYTES : fitting < most ? fitting : most);
        }
}

static mirror_result ask(mirror *m, const mirror_request *request, uint64_t wait_us, mirror_head *ret_head,
                         uint32_t *ret_next) {
        RQ_CLEANUP(response_reader_done) response_reader reader = {
                .request = request, .on_head = on_head, .on_page = on_page, .on_sum = on_sum, .get_base = get_base,
                .arg = m };
        RQ_CLEANUP(rq_buf_done) rq_buf body = {0};
        RQ_CLEANUP(rq_buf_done) rq_buf parameters = {0};
        const uint64_t began_us = rq_clock_mono_us();
        if (mirror_request_encode(request, &body) < 0 ||
            rq_buf_printf(&parameters, "timeout=%" PRIu64 "ms&mirror=%s", wait_us / 1000,
                          (const char *) m->name.data) < 0)
                return mirror_fail(m, MIRROR_FAILED_HERE, "out of memory");
        const mirror_result r = mirror_send(m, &(mirror_call) { (const char *) parameters.data, rq_buf_bytes(&body),
                                                                wait_us, take_piece, &reader, &reader.is_complete });
        adapt_chunk(m, &reader, rq_clock_mono_us() - began_us);
        *ret_head = reader.head;
        *ret_next = reader.next;
        return r;
}

/* Lists the wanted pages above `after`, in so many ranges and groups at most. *ret_end: the first page that is left
 * out; 0: none is. */
static rq_err list_wanted(const transfer *t, uint32_t after, size_t ranges_max, rq_buf *ranges, uint32_t *ret_end) {
        const uint64_t pages_max = t->span > 0 ? (uint64_t) t->span * (MIRROR_GROUPS_MAX - ranges_max) : UINT64_MAX;
        uint32_t page = page_set_next(&t->wanted, after);
        for (uint64_t count = 0; page != 0 && count < pages_max; count++) {
                if (page != after + 1 && page_ranges_count(rq_buf_bytes(ranges)) == ranges_max)
                        break;
                if (page_ranges_add(ranges, (page_range) { page, 1 }) < 0)
                        return RQ_ENOMEM;
                after = page;
                page = page_set_next(&t->wanted, page);
        }
        *ret_end = page;
        return RQ_OK;
}

static mirror_kind next_kind(const transfer *t) {
        if (t->span > 0)
                return MIRROR_SUMS;
        return t->needs_whole ? MIRROR_WHOLE : t->is_underway ? MIRROR_CHUNK : MIRROR_UPDATE;
}

/* The updates of mirrors at one index are equal byte for byte, which lets the node compute one response for all. */
static mirror_result ask_next(mirror *m, bool waits, mirror_head *ret_head, uint32_t *ret_next) {
        RQ_CLEANUP(rq_buf_done) rq_buf ranges = {0};
        const transfer *t = &m->transfer;
        mirror_request request = { .kind = next_kind(t), .index = m->state.index, .since = t->pass.since,
                                   .takes_deltas = !t->pass.is_repair, .source = m->source, .first = t->pass.next };
        request.waits = waits && request.kind == MIRROR_UPDATE;
        if (request.kind == MIRROR_CHUNK)
                request.size = m->chunk_bytes ?: CHUNK_BYTES;
        if (request.kind == MIRROR_SUMS)
                request.size = t->span;
        if (list_wanted(t, t->span > 0 ? t->compared : t->pass.next - 1,
                        request.kind == MIRROR_CHUNK ? CHUNK_RANGES_MAX : MIRROR_RANGES_MAX, &ranges, &request.end) < 0)
                return mirror_fail(m, MIRROR_FAILED_HERE, "out of memory");
        request.ranges = rq_buf_bytes(&ranges);
        if (m->has_rejected)
                request.source = MIRROR_NO_SOURCE;
        return ask(m, &request, request.waits ? m->c->mirror.heartbeat_us : TURN_US, ret_head, ret_next);
}

void transfer_report(mirror *m) {
        const mirror_request request = { .waits = true, .index = m->state.index, .since = m->state.index,
                                         .source = MIRROR_NO_SOURCE, .first = 1 };
        mirror_head head;
        uint32_t next;
        if (!m->old.follows)
                (void) ask(m, &request, REPORT_US, &head, &next);
}

/* --- steps ------------------------------------------------------------------------------------- */

static void begin_pass(transfer *t, uint64_t since) {
        t->pass = (pass_position) { .since = since, .next = 1, .is_repair = t->pass.is_repair };
        t->earlier_pass_pages = RQ_TAKE(t->pass_pages, 0);
        page_set_clear(&t->wanted);
}

/* Nodes wipe free pages at different times, so the comparison and its repair must come from one source. */
static mirror_result begin_comparison(mirror *m, const mirror_head *head) {
        transfer *t = &m->transfer;
        if (++t->comparisons % COMPARISONS_MAX == 0)
                return mirror_fail(m, MIRROR_REFUSED, "the node's pages don't match their digest: check the disks of "
                                                      "both machines, and run rqctl consistency");
        if (page_set_reserve(&t->wanted, head->pages) < 0)
                return mirror_fail(m, MIRROR_FAILED_HERE, "out of memory");
        begin_pass(t, head->index);
        t->pass.is_repair = true;
        t->earlier_pass_pages = 0;
        for (uint32_t page = 1; page <= head->pages; page++)
                page_set_add(&t->wanted, page);
        for (t->span = 1; head->pages / t->span > FIRST_GROUPS_MAX;)
                t->span *= FAN_OUT;
        t->compared = 0;
        m->source = head->source;
        return MIRROR_DONE;
}

/* A step of a comparison ends when it has no more pages. The next one has smaller groups. */
static void narrow(transfer *t) {
        while (t->span > 0 && page_set_next(&t->wanted, t->compared) == 0) {
                t->span /= FAN_OUT;
                t->compared = 0;
        }
}

/* If the passes don't shrink, the database rewrites more than a chunk while one is on its way. */
static mirror_result continue_pass(mirror *m, const mirror_head *head, uint32_t next) {
        transfer *t = &m->transfer;
        t->is_underway = true;
        if (next != 0) {
                t->pass.next = next;
                return MIRROR_DONE;
        }
        if (head->index == t->pass.began)
                return begin_comparison(m, head);
        t->needs_whole |= t->earlier_pass_pages > 0 && t->pass_pages > t->earlier_pass_pages / 2;
        begin_pass(t, t->pass.began);
        return MIRROR_DONE;
}

/* Behind a load balancer, asking again is cheaper than comparing with each node in turn. */
static void note_source(mirror *m, const mirror_head *head, unsigned *detours) {
        if (m->source == 0 || head->source == m->source) {
                if (RQ_TAKE(*detours, 0) > 0)
                        mirror_tell_balancer(m);
        } else if (++*detours > MIRROR_DETOURS_MAX) {
                m->source = head->source;
                *detours = 0;
        }
}

mirror_result transfer_run(mirror *m, bool waits) {
        transfer *t = &m->transfer;
        mirror_result r = MIRROR_DONE;
        for (unsigned detours = 0; r == MIRROR_DONE; waits = false) {
                mirror_head head = {0};
                uint32_t next = 0;
                narrow(t);
                const bool is_probe = m->has_rejected;
                r = ask_next(m, waits, &head, &next);
                if (r != MIRROR_DONE)
                        break;
                if (!is_probe)
                        note_source(m, &head, &detours);
                if (head.pages == 0 || t->span > 0)
                        continue;
                r = staging_digest(m->staging, head.pages) == head.digest ? mirror_commit(m, &head) : MIRROR_NO_NEWS;
                if (r == MIRROR_DONE) {
                        m->source = m->has_balancer ? head.source : 0;
                        m->was_one_wait = waits;
                        return r;
                }
                if (r == MIRROR_NO_NEWS)
                        r = continue_pass(m, &head, next);
        }
        if (r != MIRROR_NO_NEWS) {
                m->source = 0;
                t->is_underway |= t->pass.next > 1;
        }
        return r;
}
