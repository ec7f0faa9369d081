#include "kept_answer.h"

#include <string.h>

enum { HAS_BEFORE = 1, HAS_USE = 2, HEAD_BYTES = 5, USE_BYTES = 1 + KEY_USE_BYTES };

static bool has_use(rq_bytes kept) { return kept.size >= USE_BYTES && kept.data[0] == HAS_USE; }

key_use kept_answer_use(rq_bytes kept) { return has_use(kept) ? key_use_decode(kept.data + 1) : (key_use) {0}; }

rq_bytes kept_fence_key(uint8_t room[static KEPT_KEY_BYTES_MAX], rq_bytes key, uint64_t deadline_us, uint64_t user) {
        const size_t most = KEPT_KEY_BYTES_MAX - KEPT_FENCE_SUFFIX_BYTES,
                     size = strnlen((const char *) key.data, key.size < most ? key.size : most);
        memcpy(room, key.data, size);
        room[size] = '\0';
        room[size + 1] = 'f';
        rq_put_u64(room + size + 2, deadline_us);
        rq_put_u64(room + size + 10, user);
        return rq_bytes_of(room, size + KEPT_FENCE_SUFFIX_BYTES);
}

static size_t size_of_before(rq_bytes before) { return before.size == 0 ? 0 : HEAD_BYTES + before.size; }

bool kept_answer_fits(rq_bytes before, rq_bytes answer) {
        return size_of_before(before) + answer.size <= KEPT_ANSWER_BYTES_MAX;
}

rq_err kept_answer_join(rq_buf *out, key_use use, rq_bytes before, rq_bytes answer) {
        uint8_t head[HEAD_BYTES] = { HAS_BEFORE }, used[USE_BYTES] = { HAS_USE };
        const size_t size = size_of_before(before);
        key_use_encode(used + 1, use);
        rq_err r = key_use_is_empty(use) ? RQ_OK : rq_buf_append(out, used, sizeof used);
        if (r < 0 || size > KEPT_ANSWER_BYTES_MAX)
                return r;
        if (size > 0) {
                rq_put_u32(head + 1, (uint32_t) before.size);
                r = rq_buf_append(out, head, sizeof head);
        }
        if (r >= 0 && size > 0)
                r = rq_buf_append_bytes(out, before);
        return r < 0 || !kept_answer_fits(before, answer) ? r : rq_buf_append_bytes(out, answer);
}

void kept_answer_split(rq_bytes kept, rq_bytes *ret_before, rq_bytes *ret_answer) {
        if (has_use(kept))
                kept = rq_bytes_of(kept.data + USE_BYTES, kept.size - USE_BYTES);
        *ret_before = (rq_bytes) {0};
        *ret_answer = kept;
        if (kept.size < HEAD_BYTES || kept.data[0] != HAS_BEFORE)
                return;
        const size_t size = rq_get_u32(kept.data + 1), left = kept.size - HEAD_BYTES;
        *ret_before = rq_bytes_of(kept.data + HEAD_BYTES, size < left ? size : left);
        *ret_answer = rq_bytes_of(kept.data + HEAD_BYTES + ret_before->size, left - ret_before->size);
}
