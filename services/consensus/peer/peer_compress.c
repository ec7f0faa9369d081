#include "peer/peer_compress.h"

#include <string.h>
#include <zstd.h>

enum { LEVEL = 1, KEPT_BYTES_MAX = 2 * 1024 * 1024 };

void peer_compressor_done(peer_compressor *c) {
        (void) ZSTD_freeCCtx(c->context);
        rq_buf_done(&c->packed);
        *c = (peer_compressor) {0};
}

static bool begin(peer_compressor *c, size_t size) {
        if (c->context == NULL)
                c->context = ZSTD_createCCtx();
        if (c->packed.capacity > KEPT_BYTES_MAX)
                rq_buf_done(&c->packed);
        return c->context != NULL && rq_buf_reserve(&c->packed, size) >= 0 &&
               !ZSTD_isError(ZSTD_CCtx_reset(c->context, ZSTD_reset_session_only)) &&
               !ZSTD_isError(ZSTD_CCtx_setParameter(c->context, ZSTD_c_compressionLevel, LEVEL)) &&
               !ZSTD_isError(ZSTD_CCtx_setPledgedSrcSize(c->context, size));
}

/* Returns the size of the result, or 0 if it isn't smaller than the pieces. */
static size_t pack(peer_compressor *c, const rq_bytes *pieces, size_t piece_count) {
        size_t size = 0;
        for (size_t i = 0; i < piece_count; i++)
                size += pieces[i].size;
        if (size == 0 || !begin(c, size))
                return 0;
        ZSTD_outBuffer out = { .dst = c->packed.data, .size = size - 1 };
        for (size_t i = 0; i < piece_count; i++) {
                const bool is_last = i + 1 == piece_count;
                ZSTD_inBuffer in = { .src = pieces[i].data, .size = pieces[i].size };
                const size_t left = ZSTD_compressStream2(c->context, &out, &in, is_last ? ZSTD_e_end : ZSTD_e_continue);
                if (ZSTD_isError(left) || in.pos < in.size || (is_last && left > 0))
                        return 0;
        }
        return out.pos;
}

bool peer_compress(peer_compressor *c, const peer_compress_key *key, const rq_bytes *pieces, size_t piece_count,
                   rq_bytes *ret_packed) {
        if (key == NULL || c->key.term == 0 || memcmp(key, &c->key, sizeof *key) != 0) {
                c->key = key != NULL ? *key : (peer_compress_key) {0};
                c->packed.size = 0;
                const size_t size = pack(c, pieces, piece_count);
                c->packed.size = size;
        }
        *ret_packed = rq_buf_bytes(&c->packed);
        return c->packed.size > 0;
}

rq_err peer_expand(rq_bytes packed, size_t size_max, rq_buf *out) {
        const unsigned long long size = ZSTD_getFrameContentSize(packed.data, packed.size);
        if (size == ZSTD_CONTENTSIZE_ERROR || size == ZSTD_CONTENTSIZE_UNKNOWN || size == 0)
                return RQ_EPROTO;
        if (size > size_max || size > PEER_COMPRESS_BYTES_MAX)
                return RQ_ETOOBIG;
        const rq_err r = rq_buf_reserve(out, (size_t) size);
        if (r < 0)
                return r;
        if (ZSTD_decompress(out->data, (size_t) size, packed.data, packed.size) != size)
                return RQ_EPROTO;
        out->size = (size_t) size;
        return RQ_OK;
}
