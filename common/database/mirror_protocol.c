#include "database/mirror_protocol.h"

#include <string.h>

#include "database/page_hash.h"

enum { WAITS = 1, TAKES_DELTAS = 2 };

static const uint8_t request_mark[4] = { 'r', 'q', 'M', 'Q' }, head_mark[4] = { 'r', 'q', 'M', 'R' };

static bool has_valid_ranges(const mirror_request *request) {
        const size_t count = page_ranges_count(request->ranges);
        uint64_t end = 1, groups = 0;
        if (request->ranges.size % MIRROR_RANGE_BYTES != 0 || count > MIRROR_RANGES_MAX)
                return false;
        for (size_t i = 0; i < count; i++) {
                const page_range range = page_ranges_at(request->ranges, i);
                if (range.first < end || range.count == 0)
                        return false;
                end = (uint64_t) range.first + range.count;
                groups += request->kind == MIRROR_SUMS ? page_range_groups(range, request->size) : 0;
        }
        return end <= UINT32_MAX && groups <= MIRROR_GROUPS_MAX;
}

bool mirror_request_decode(rq_bytes from, mirror_request *ret_request) {
        const uint8_t *p = from.data;
        if (from.size < MIRROR_REQUEST_BYTES || memcmp(p, request_mark, sizeof request_mark) != 0 ||
            p[4] >= MIRROR_KINDS)
                return false;
        *ret_request = (mirror_request) {
                .kind = (mirror_kind) p[4], .waits = (p[5] & WAITS) != 0, .takes_deltas = (p[5] & TAKES_DELTAS) != 0,
                .index = rq_get_u64(p + 8), .since = rq_get_u64(p + 16), .source = rq_get_u64(p + 24),
                .first = rq_get_u32(p + 32), .end = rq_get_u32(p + 36), .size = rq_get_u32(p + 40),
                .ranges = rq_bytes_of(p + MIRROR_REQUEST_BYTES, from.size - MIRROR_REQUEST_BYTES),
        };
        return (ret_request->kind == MIRROR_SUMS ? ret_request->size : ret_request->first) > 0 &&
               has_valid_ranges(ret_request);
}

rq_err mirror_request_encode(const mirror_request *request, rq_buf *out) {
        uint8_t p[MIRROR_REQUEST_BYTES] = {0};
        memcpy(p, request_mark, sizeof request_mark);
        p[4] = (uint8_t) request->kind;
        p[5] = (request->waits ? WAITS : 0) | (request->takes_deltas ? TAKES_DELTAS : 0);
        rq_put_u64(p + 8, request->index);
        rq_put_u64(p + 16, request->since);
        rq_put_u64(p + 24, request->source);
        rq_put_u32(p + 32, request->first);
        rq_put_u32(p + 36, request->end);
        rq_put_u32(p + 40, request->size);
        const rq_err r = rq_buf_append(out, p, sizeof p);
        return r < 0 ? r : rq_buf_append_bytes(out, request->ranges);
}

bool mirror_head_decode(const uint8_t in[static MIRROR_HEAD_BYTES], mirror_head *ret_head) {
        *ret_head = (mirror_head) {
                .page_size = rq_get_u32(in + 4), .index = rq_get_u64(in + 8), .source = rq_get_u64(in + 32),
                .digest = rq_get_u64(in + 40), .pages = rq_get_u32(in + 48), .cookie = rq_get_u32(in + 52),
        };
        memcpy(ret_head->database_id.bytes, in + 16, RQ_UUID_BYTES);
        return memcmp(in, head_mark, sizeof head_mark) == 0 && page_size_is_valid(ret_head->page_size) &&
               ret_head->pages < UINT32_MAX;
}

void mirror_head_encode(uint8_t out[static MIRROR_HEAD_BYTES], const mirror_head *head) {
        memcpy(out, head_mark, sizeof head_mark);
        rq_put_u32(out + 4, head->page_size);
        rq_put_u64(out + 8, head->index);
        memcpy(out + 16, head->database_id.bytes, RQ_UUID_BYTES);
        rq_put_u64(out + 32, head->source);
        rq_put_u64(out + 40, head->digest);
        rq_put_u32(out + 48, head->pages);
        rq_put_u32(out + 52, head->cookie);
}

rq_err page_ranges_add(rq_buf *ranges, page_range range) {
        const size_t count = page_ranges_count(rq_buf_bytes(ranges));
        const page_range last = count > 0 ? page_ranges_at(rq_buf_bytes(ranges), count - 1) : (page_range) {0};
        if (count > 0 && last.first + last.count == range.first) {
                rq_put_u32(ranges->data + ranges->size - 4, last.count + range.count);
                return RQ_OK;
        }
        uint8_t p[MIRROR_RANGE_BYTES];
        rq_put_u32(p, range.first);
        rq_put_u32(p + 4, range.count);
        return rq_buf_append(ranges, p, sizeof p);
}
