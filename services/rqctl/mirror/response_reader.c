#include "mirror/response_reader.h"

#include <zstd.h>

#include "wire.h"

enum { STEP_BYTES = 128 * 1024, WINDOW_LOG_MAX = 23 };

void response_reader_done(response_reader *r) {
        (void) ZSTD_freeDCtx(r->zstd);
        rq_buf_done(&r->packed);
        rq_buf_done(&r->plain);
        rq_buf_done(&r->prefix);
}

/* These three set *ret_used only if `in` has the whole part. */

static rq_err take_head(response_reader *r, rq_bytes in, size_t *ret_used) {
        if (in.size < MIRROR_HEAD_BYTES)
                return RQ_OK;
        if (!mirror_head_decode(in.data, &r->head))
                return RQ_EPROTO;
        *ret_used = MIRROR_HEAD_BYTES;
        r->has_head = true;
        r->is_complete = r->head.pages == 0;
        return r->on_head(r->arg, &r->head);
}

static rq_err take_sum(response_reader *r, rq_bytes in, size_t *ret_used) {
        const rq_bytes ranges = r->request->ranges;
        if (in.size < sizeof(uint64_t))
                return RQ_OK;
        if (r->rest.count == 0)
                r->rest = page_ranges_at(ranges, r->range++);
        const page_range group = page_range_take(&r->rest, r->request->size);
        *ret_used = sizeof(uint64_t);
        r->is_complete = r->rest.count == 0 && r->range == page_ranges_count(ranges);
        return r->on_sum(r->arg, group, rq_get_u64(in.data));
}

static rq_err take_record(response_reader *r, rq_bytes in, size_t *ret_used) {
        if (in.size < MIRROR_END_BYTES)
                return RQ_OK;
        const uint32_t number = rq_get_u32(in.data);
        if (number == 0) {
                r->next = rq_get_u32(in.data + 4);
                if (r->next != 0 && (r->next <= r->last_page || r->next <= r->request->first))
                        return RQ_EPROTO;
                *ret_used = MIRROR_END_BYTES;
                r->is_complete = true;
                return RQ_OK;
        }
        if (number <= r->last_page || number < r->request->first || number > r->head.pages)
                return RQ_EPROTO;
        if (in.size < MIRROR_RECORD_BYTES + r->head.page_size)
                return RQ_OK;
        *ret_used = MIRROR_RECORD_BYTES + r->head.page_size;
        r->last_page = number;
        return r->on_page(r->arg, number, in.data + MIRROR_RECORD_BYTES);
}

static rq_err take_parts(response_reader *r) {
        size_t at = 0;
        rq_err e = RQ_OK;
        for (size_t used = 1; e >= 0 && used > 0 && at < r->plain.size; at += used) {
                const rq_bytes in = rq_bytes_of(r->plain.data + at, r->plain.size - at);
                used = 0;
                e = r->is_complete                    ? RQ_EPROTO
                    : !r->has_head                    ? take_head(r, in, &used)
                    : r->request->kind == MIRROR_SUMS ? take_sum(r, in, &used)
                                                      : take_record(r, in, &used);
        }
        rq_buf_consume(&r->plain, at);
        return e;
}

/* --- frames. RQ_EAGAIN: more input is needed. -------------------------------------------------- */

static rq_err take_prefix(response_reader *r, rq_bytes list) {
        uint64_t number = 0, distance;
        rq_err e = RQ_OK;
        r->prefix.size = 0;
        for (size_t at = 0; e >= 0 && at < list.size; number += distance) {
                if (!wire_get_varint(list, &at, &distance) || distance > UINT32_MAX - number ||
                    r->prefix.size >= MIRROR_PREFIX_MAX)
                        return RQ_EPROTO;
                e = r->get_base(r->arg, (uint32_t) (number + distance), &r->prefix);
        }
        return e >= 0 && ZSTD_isError(ZSTD_DCtx_refPrefix(r->zstd, r->prefix.data, r->prefix.size)) ? RQ_ENOMEM : e;
}

static rq_err begin_frame(response_reader *r, ZSTD_inBuffer *in) {
        const uint8_t *p = (const uint8_t *) in->src + in->pos;
        if (in->size - in->pos < MIRROR_LIST_BYTES)
                return RQ_EAGAIN;
        if (rq_get_u32(p) == ZSTD_MAGIC_SKIPPABLE_START) {
                const size_t size = rq_get_u32(p + 4);
                if (size > MIRROR_PREFIX_MAX)
                        return RQ_EPROTO;
                if (in->size - in->pos < MIRROR_LIST_BYTES + size)
                        return RQ_EAGAIN;
                in->pos += MIRROR_LIST_BYTES + size;
                return take_prefix(r, rq_bytes_of(p + MIRROR_LIST_BYTES, size));
        }
        r->is_in_frame = true;
        return RQ_OK;
}

static rq_err continue_frame(response_reader *r, ZSTD_inBuffer *in) {
        if (rq_buf_reserve(&r->plain, STEP_BYTES) < 0)
                return RQ_ENOMEM;
        ZSTD_outBuffer out = { r->plain.data + r->plain.size, STEP_BYTES, 0 };
        const size_t left = ZSTD_decompressStream(r->zstd, &out, in);
        if (ZSTD_isError(left))
                return RQ_EPROTO;
        r->plain.size += out.pos;
        r->is_in_frame = left > 0;
        return take_parts(r) ?: in->pos == in->size && out.pos < out.size ? RQ_EAGAIN : RQ_OK;
}

rq_err response_reader_take(response_reader *r, rq_bytes piece) {
        if (r->zstd == NULL) {
                r->zstd = ZSTD_createDCtx();
                if (r->zstd == NULL)
                        return RQ_ENOMEM;
                (void) ZSTD_DCtx_setParameter(r->zstd, ZSTD_d_windowLogMax, WINDOW_LOG_MAX);
        }
        r->wire_bytes += piece.size;
        rq_err e = rq_buf_append_bytes(&r->packed, piece);
        ZSTD_inBuffer in = { r->packed.data, r->packed.size, 0 };
        while (e >= 0)
                e = r->is_in_frame ? continue_frame(r, &in) : begin_frame(r, &in);
        rq_buf_consume(&r->packed, in.pos);
        return e == RQ_EAGAIN ? RQ_OK : e;
}
