#include "load_chunk.h"

enum { FLAG_LAST = 1, FLAG_TEXT = 2, FLAG_ONLY_NEW = 4, FLAG_KEY = 8, FLAG_USE = 16, FLAG_RIGHTS = 32,
       FLAG_IGNORES_READ_ONLY = 64, FLAG_AS_IS = 128, FLAGS = 255 };
enum { RIGHTS_SIZE_BYTES = 4 };

static bool has_use(const load_chunk *chunk) { return chunk->key.size > 0 && !key_use_is_empty(chunk->use); }

static size_t rights_offset(const load_chunk *chunk) {
        return LOAD_CHUNK_HEADER_BYTES + chunk->key.size + (has_use(chunk) ? KEY_USE_BYTES : 0);
}

size_t load_chunk_head_bytes(const load_chunk *chunk) {
        return rights_offset(chunk) + (chunk->principal.size > 0 ? RIGHTS_SIZE_BYTES + chunk->principal.size : 0);
}

static uint32_t flags_of(const load_chunk *chunk) {
        return (chunk->last ? (uint32_t) FLAG_LAST : 0) | (chunk->text ? (uint32_t) FLAG_TEXT : 0) |
               (chunk->only_new ? (uint32_t) FLAG_ONLY_NEW : 0) | (chunk->key.size > 0 ? (uint32_t) FLAG_KEY : 0) |
               (has_use(chunk) ? (uint32_t) FLAG_USE : 0) | (chunk->principal.size > 0 ? (uint32_t) FLAG_RIGHTS : 0) |
               (chunk->ignores_read_only ? (uint32_t) FLAG_IGNORES_READ_ONLY : 0) |
               (chunk->as_is ? (uint32_t) FLAG_AS_IS : 0);
}

void load_chunk_encode(uint8_t *out, const load_chunk *chunk) {
        rq_put_u64(out, chunk->group);
        rq_put_u32(out + 8, chunk->number);
        rq_put_u32(out + 12, flags_of(chunk));
        rq_put_u64(out + 16, chunk->hash);
        rq_put_u64(out + 24, chunk->bytes);
        memcpy(out + 32, chunk->incarnation.bytes, RQ_UUID_BYTES);
        rq_put_u64(out + 48, chunk->request_id);
        rq_put_u64(out + 56, chunk->key.size);
        if (chunk->key.size > 0)
                memcpy(out + LOAD_CHUNK_HEADER_BYTES, chunk->key.data, chunk->key.size);
        if (has_use(chunk))
                key_use_encode(out + LOAD_CHUNK_HEADER_BYTES + chunk->key.size, chunk->use);
        if (chunk->principal.size == 0)
                return;
        rq_put_u32(out + rights_offset(chunk), (uint32_t) chunk->principal.size);
        memcpy(out + rights_offset(chunk) + RIGHTS_SIZE_BYTES, chunk->principal.data, chunk->principal.size);
}

rq_err load_chunk_decode(rq_bytes body, load_chunk *ret_chunk, rq_bytes *ret_data) {
        if (body.size < LOAD_CHUNK_HEADER_BYTES)
                return RQ_EPROTO;
        const uint8_t *p = body.data;
        uint32_t flags = rq_get_u32(p + 12);
        if ((flags & ~(uint32_t) FLAGS) != 0)
                return RQ_EVERSION;
        const uint64_t key_bytes = (flags & FLAG_KEY) != 0 ? rq_get_u64(p + 56) : 0;
        const size_t use_at = LOAD_CHUNK_HEADER_BYTES + (size_t) key_bytes,
                     use_end = use_at + ((flags & FLAG_USE) != 0 ? KEY_USE_BYTES : 0),
                     rights_at = use_end + ((flags & FLAG_RIGHTS) != 0 ? RIGHTS_SIZE_BYTES : 0);
        if (key_bytes > LOAD_CHUNK_KEY_BYTES_MAX || rights_at > body.size)
                return RQ_EPROTO;
        const size_t rights_bytes = rights_at > use_end ? rq_get_u32(p + use_end) : 0;
        if (rights_bytes > body.size - rights_at)
                return RQ_EPROTO;
        const size_t data_at = rights_at + rights_bytes;
        *ret_chunk = (load_chunk) {
                .group = rq_get_u64(p), .number = rq_get_u32(p + 8),
                .last = (flags & FLAG_LAST) != 0, .text = (flags & FLAG_TEXT) != 0,
                .only_new = (flags & FLAG_ONLY_NEW) != 0, .ignores_read_only = (flags & FLAG_IGNORES_READ_ONLY) != 0,
                .as_is = (flags & FLAG_AS_IS) != 0,
                .hash = rq_get_u64(p + 16), .bytes = rq_get_u64(p + 24), .request_id = rq_get_u64(p + 48),
                .key = rq_bytes_of(p + LOAD_CHUNK_HEADER_BYTES, (size_t) key_bytes),
                .use = use_end > use_at ? key_use_decode(p + use_at) : (key_use) {0},
                .principal = rq_bytes_of(p + rights_at, rights_bytes),
        };
        memcpy(ret_chunk->incarnation.bytes, p + 32, RQ_UUID_BYTES);
        *ret_data = rq_bytes_of(p + data_at, body.size - data_at);
        return RQ_OK;
}
