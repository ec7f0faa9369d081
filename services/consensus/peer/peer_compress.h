/* Compresses the payload of a frame with zstd, and expands it. */
#ifndef RQ_CONSENSUS_PEER_COMPRESS_H
#define RQ_CONSENSUS_PEER_COMPRESS_H

#include <stdbool.h>
#include <stdint.h>

#include "base/bytes.h"
#include "base/err.h"

enum {
        PEER_COMPRESS_BYTES_MIN = 256,
        PEER_COMPRESS_BYTES_MAX = 16 * 1024 * 1024, /* more would delay heartbeats */
};

/* Names the records of an append: a leader never changes its log within a term. */
typedef struct peer_compress_key { uint64_t term, previous_index, count; } peer_compress_key;

/* Keeps the last result. {0} is ready for use. */
typedef struct peer_compressor {
        struct ZSTD_CCtx_s *context;
        peer_compress_key key; /* term 0: none */
        rq_buf packed;         /* empty: those records don't shrink */
} peer_compressor;

void peer_compressor_done(peer_compressor *c);

static inline bool peer_compress_accepts(size_t size) {
        return size >= PEER_COMPRESS_BYTES_MIN && size <= PEER_COMPRESS_BYTES_MAX;
}

/* False: the pieces don't shrink, or there is no memory. ret_packed lasts until the next call. key may be NULL. */
bool peer_compress(peer_compressor *c, const peer_compress_key *key, const rq_bytes *pieces, size_t piece_count,
                   rq_bytes *ret_packed);

/* out must be empty. Errors: RQ_EPROTO, RQ_ETOOBIG (before any memory is taken), RQ_ENOMEM. */
rq_err peer_expand(rq_bytes packed, size_t size_max, rq_buf *out);

#endif
