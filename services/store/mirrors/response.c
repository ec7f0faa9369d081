/* Selects the pages that a mirror asks for, and compresses them against their old versions from the history. */
#include "mirrors/responses.h"

#include <stdlib.h>
#include <zstd.h>

#include "base/cleanup.h"
#include "history/past.h"
#include "wire.h"

enum {
        UPDATE_BYTES      = 96 * 1024,        /* a whole fleet may get this at once */
        UPDATE_PAGE_BYTES = 1024 * 1024,      /* of pages, before compression */
        CHUNK_PAGE_BYTES  = 16 * 1024 * 1024,
        BLOCKS_MIN        = 4,
        ROUGH_DELTA_PAGES = 64,
        QUICK_LEVEL       = 3,
        CATCH_UP_LEVEL    = 7,
        WINDOW_LOG_MIN    = 12,
        WINDOW_LOG_MAX    = 20,
        HASH_LOG_MAX      = 18,
};

typedef struct response {
        mirror_job *job;
        const mirror_request *request;
        rq_buf selected; /* uint32_t page numbers, or the encoded sums */
        uint32_t next;   /* the first page that was left out; 0: none was */
        past *base;      /* NULL: no deltas */
        ZSTD_CCtx *zstd;
        rq_buf prefix;   /* of the frame at hand */
        uint8_t *page;
} response;

static void response_done(response *r) {
        rq_buf_done(&r->selected);
        (void) past_close(r->base);
        (void) ZSTD_freeCCtx(r->zstd);
        free(r->page);
        rq_buf_done(&r->prefix);
}

static size_t selected_count(const response *r) { return r->selected.size / sizeof(uint32_t); }

static uint32_t selected_at(const response *r, size_t at) {
        return ((const uint32_t *) (const void *) r->selected.data)[at];
}

/* --- selecting, under the table's lock --------------------------------------------------------- */

static rq_err select_sums(response *r, const page_table *table) {
        const mirror_request *q = r->request;
        rq_err e = RQ_OK;
        for (size_t i = 0; i < page_ranges_count(q->ranges); i++) {
                for (page_range rest = page_ranges_at(q->ranges, i); e >= 0 && rest.count > 0;) {
                        uint8_t sum[sizeof(uint64_t)];
                        rq_put_u64(sum, page_table_sum(table, page_range_take(&rest, q->size)));
                        e = rq_buf_append(&r->selected, sum, sizeof sum);
                }
        }
        return e;
}

/* The lowest page above `after` in a range, or UINT32_MAX. *at: the first range that may have it. */
static uint32_t next_in_ranges(rq_bytes ranges, size_t *at, uint32_t after) {
        for (; *at < page_ranges_count(ranges); ++*at) {
                const page_range range = page_ranges_at(ranges, *at);
                if (range.first + range.count - 1 > after)
                        return range.first > after ? range.first : after + 1;
        }
        return UINT32_MAX;
}

static rq_err select_pages(response *r, const page_table *table) {
        const mirror_request *q = r->request;
        const mirror_head *head = &r->job->head;
        const size_t most = q->kind == MIRROR_WHOLE    ? SIZE_MAX
                            : q->kind == MIRROR_UPDATE ? UPDATE_PAGE_BYTES / head->page_size
                                                       : CHUNK_PAGE_BYTES / head->page_size;
        const uint32_t last = q->end != 0 && q->end <= head->pages ? q->end - 1 : head->pages;
        size_t range = 0;
        rq_err e = RQ_OK;
        for (uint32_t page = q->first - 1, changed = 0; e >= 0 && r->next == 0;) {
                if (changed <= page)
                        changed = q->since == 0 ? page + 1
                                                : page_table_next_changed(table, q->since, page) ?: UINT32_MAX;
                const uint32_t wanted = next_in_ranges(q->ranges, &range, page);
                page = changed < wanted ? changed : wanted;
                if (page > last) {
                        r->next = last < head->pages ? last + 1 : 0;
                        break;
                }
                if (selected_count(r) == most)
                        r->next = page;
                else if (!page_is_lock(page, head->page_size))
                        e = rq_buf_append(&r->selected, &page, sizeof page);
        }
        return e;
}

static rq_err select_content(mirror_job *j, const page_table *table, void *arg) {
        response *r = arg;
        if (r->request->source != 0 && r->request->source != j->head.source) {
                j->head.pages = 0;
                return RQ_OK;
        }
        return r->request->kind == MIRROR_SUMS ? select_sums(r, table) : select_pages(r, table);
}

/* --- deltas ------------------------------------------------------------------------------------ */

/* The history may only have an earlier commit than the mirror's (docs/internals/history.md#gaps). The pages that
 * changed in between then arrive wrong, and the mirror has to find those. That pays only in a large response. */
static void open_base(response *r) {
        const mirror_request *q = r->request;
        if (!q->takes_deltas || q->index == 0 || q->index > r->job->head.index || selected_count(r) == 0 ||
            past_open(database_history(r->job->database), &(history_moment) { .index = q->index }, &r->base) < 0)
                return;
        if (past_commit(r->base)->last_index < q->index && selected_count(r) < ROUGH_DELTA_PAGES)
                r->base = past_close(r->base);
}

/* A page of zeros is no help, and the mirror may have it as it was before a wipe. A history that fails only costs
 * traffic. */
static const uint8_t *old_version(response *r, uint32_t number) {
        const uint8_t *old;
        if (r->base == NULL || number > past_commit(r->base)->pages)
                return NULL;
        if (past_read(r->base, number, &old) < 0) {
                r->base = past_close(r->base);
                return NULL;
        }
        return page_is_zero(old, r->job->head.page_size) ? NULL : old;
}

/* Between two frames: makes the old versions of these selected pages the prefix of the next one. zstd then finds rows
 * that have moved within a page or to a neighbor, which an XOR would not. */
static rq_err put_prefix(response *r, size_t first, size_t end) {
        enum { VARINT_BYTES = 5 };
        uint8_t list[MIRROR_LIST_BYTES + MIRROR_PREFIX_MAX / PAGE_SIZE_MIN * VARINT_BYTES];
        uint8_t *p = list + MIRROR_LIST_BYTES;
        uint32_t before = 0;
        r->prefix.size = 0;
        for (size_t i = first; i < end; i++) {
                const uint32_t number = selected_at(r, i);
                const uint8_t *old = old_version(r, number);
                if (old == NULL)
                        continue;
                if (rq_buf_append(&r->prefix, old, r->job->head.page_size) < 0)
                        return RQ_ENOMEM;
                if (number == 1)
                        page_blank_header(r->prefix.data);
                p = wire_put_varint(p, number - before);
                before = number;
        }
        (void) ZSTD_CCtx_setParameter(r->zstd, ZSTD_c_checksumFlag, 0); /* wrong pages need no new connection */
        if (r->prefix.size == 0)
                return RQ_OK;
        rq_put_u32(list, ZSTD_MAGIC_SKIPPABLE_START);
        rq_put_u32(list + 4, (uint32_t) (p - list) - MIRROR_LIST_BYTES);
        return ZSTD_isError(ZSTD_CCtx_refPrefix(r->zstd, r->prefix.data, r->prefix.size))
                       ? RQ_ENOMEM
                       : rq_buf_append(&r->job->out, list, (size_t) (p - list));
}

/* --- writing ----------------------------------------------------------------------------------- */

/* zstd clears its tables first, which would take most of the time of a small response. A higher level would delay
 * updates and first copies near the cluster. */
static rq_err open_zstd(response *r, size_t bytes) {
        const int level = r->request->kind == MIRROR_CHUNK && r->request->since != 0 ? CATCH_UP_LEVEL : QUICK_LEVEL;
        int window_log = WINDOW_LOG_MIN;
        while (window_log < WINDOW_LOG_MAX && (size_t) 1 << window_log < bytes)
                window_log++;
        const int hash_log = window_log < HASH_LOG_MAX ? window_log : HASH_LOG_MAX;
        r->zstd = ZSTD_createCCtx();
        if (r->zstd == NULL)
                return RQ_ENOMEM;
        (void) ZSTD_CCtx_setParameter(r->zstd, ZSTD_c_compressionLevel, level);
        (void) ZSTD_CCtx_setParameter(r->zstd, ZSTD_c_checksumFlag, 1); /* the digest doesn't cover the head */
        (void) ZSTD_CCtx_setParameter(r->zstd, ZSTD_c_windowLog, window_log);
        (void) ZSTD_CCtx_setParameter(r->zstd, ZSTD_c_hashLog, hash_log);
        (void) ZSTD_CCtx_setParameter(r->zstd, ZSTD_c_chainLog, hash_log - 1);
        return RQ_OK;
}

static rq_err put(response *r, const void *data, size_t size, ZSTD_EndDirective how) {
        rq_buf *out = &r->job->out;
        ZSTD_inBuffer in = { data, size, 0 };
        size_t left;
        do {
                if (rq_buf_reserve(out, r->job->head.page_size) < 0)
                        return RQ_ENOMEM;
                ZSTD_outBuffer to = { out->data, out->capacity, out->size };
                left = ZSTD_compressStream2(r->zstd, &to, &in, how);
                if (ZSTD_isError(left))
                        return RQ_ENOMEM;
                out->size = to.pos;
        } while (in.pos < in.size || (how != ZSTD_e_continue && left > 0));
        return RQ_OK;
}

static rq_err put_head(response *r) {
        uint8_t head[MIRROR_HEAD_BYTES];
        mirror_head_encode(head, &r->job->head);
        return put(r, head, sizeof head, ZSTD_e_continue);
}

static rq_err put_page(response *r, uint32_t number) {
        uint8_t record[MIRROR_RECORD_BYTES];
        const rq_err e = mirror_job_read(r->job, number, r->page);
        if (e < 0)
                return e;
        if (number == 1)
                page_blank_header(r->page);
        rq_put_u32(record, number);
        return put(r, record, sizeof record, ZSTD_e_continue)
                       ?: put(r, r->page, r->job->head.page_size, ZSTD_e_continue);
}

/* A response may exceed this by one block. */
static size_t byte_limit(const mirror_request *q) {
        if (q->kind != MIRROR_CHUNK)
                return q->kind == MIRROR_UPDATE ? UPDATE_BYTES : SIZE_MAX;
        return q->size < MIRROR_CHUNK_MIN ? MIRROR_CHUNK_MIN : q->size < MIRROR_CHUNK_MAX ? q->size : MIRROR_CHUNK_MAX;
}

/* Starts a frame with the selected page at this position. *ret_end: the position at which the next one starts.
 * The head is never in a frame with a prefix, because the mirror's pages may differ. */
static rq_err begin_frame(response *r, size_t first, size_t *ret_end) {
        const size_t count = selected_count(r), most = MIRROR_PREFIX_MAX / r->job->head.page_size;
        *ret_end = r->base != NULL && count - first > most ? first + most : count;
        return r->base == NULL && first == 0 ? RQ_OK : put(r, NULL, 0, ZSTD_e_end) ?: put_prefix(r, first, *ret_end);
}

/* A mirror whose connection breaks loses the block at hand, so small responses have small blocks. */
static rq_err put_pages(response *r) {
        const size_t limit = byte_limit(r->request), size = r->job->head.page_size,
                     block_pages = limit / BLOCKS_MIN / size ?: 1;
        uint8_t end[MIRROR_END_BYTES] = {0};
        size_t frame_end = 0;
        r->page = malloc(size);
        open_base(r);
        rq_err e = r->page == NULL ? RQ_ENOMEM : open_zstd(r, 2 * (selected_count(r) + 1) * size) ?: put_head(r);
        for (size_t i = 0; e >= 0 && i < selected_count(r); i++) {
                if (r->job->out.size >= limit) {
                        r->next = selected_at(r, i);
                        break;
                }
                e = (i == frame_end ? begin_frame(r, i, &frame_end) : RQ_OK) ?: put_page(r, selected_at(r, i));
                if (e >= 0 && (i + 1) % block_pages == 0 && i + 1 < frame_end)
                        e = put(r, NULL, 0, ZSTD_e_flush);
                /* Deltas may give few bytes for a long time, and the client must not take that for silence. */
                const bool is_due = (i + 1) % (CHUNK_PAGE_BYTES / size) == 0;
                if (e >= 0 && r->request->kind == MIRROR_WHOLE)
                        e = mirror_job_send(r->job, is_due ? 1 : MIRROR_SEND_BYTES);
        }
        rq_put_u32(end + 4, r->next);
        return e < 0 ? e : put(r, end, sizeof end, ZSTD_e_end);
}

rq_err mirror_respond(mirror_job *j, const mirror_request *request) {
        RQ_CLEANUP(response_done) response r = { .job = j, .request = request };
        const rq_err e = mirror_job_begin(j, true, select_content, &r);
        if (e < 0)
                return e;
        if (j->head.pages > 0 && request->kind != MIRROR_SUMS)
                return put_pages(&r);
        return open_zstd(&r, 0) ?: put_head(&r) ?: put(&r, r.selected.data, r.selected.size, ZSTD_e_end);
}
