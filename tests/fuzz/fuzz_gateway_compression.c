/* Bodies in gzip and zstd. Content that is complete doesn't depend on how the bytes arrive, the output never exceeds
 * the caller's limit, and the input survives a round trip through gzip. */
#include "base/cleanup.h"
#include "fuzz.h"
#include "gzip/gzip.h"
#include "load/zstd_stream.h"

enum { CONTENT_BYTES_MAX = 256 * 1024 };

typedef enum codec { DEFLATE_GZIP, INFLATE_GZIP, INFLATE_ZSTD } codec;

/* Returns whether the output is complete. */
static bool convert(codec which, rq_bytes rest, size_t chunk_max, rq_buf *out) {
        rq_rng rng = rq_rng_seeded(rest.size);
        gzip *g = NULL;
        zstd_stream *z = NULL;
        rq_bytes chunk = rq_bytes_of(rest.data, 0);
        rq_err r = which == INFLATE_ZSTD ? zstd_stream_new(&z)
                                         : gzip_new(which == DEFLATE_GZIP ? GZIP_DEFLATE : GZIP_INFLATE, &g);
        bool is_done = false, has_moved = true;
        rq_assert(r == RQ_OK);
        while (r == RQ_OK && has_moved && out->size < CONTENT_BYTES_MAX && !(is_done && rest.size + chunk.size == 0)) {
                if (chunk.size == 0)
                        chunk = fuzz_take_chunk(&rest, chunk_max, &rng);
                const size_t had = out->size, given = chunk.size, limit = had + (chunk_max > 0 ? 997 : 65536);
                r = z != NULL ? zstd_stream_run(z, &chunk, out, limit, &is_done)
                              : gzip_run(g, &chunk, rest.size == 0, out, limit, &is_done);
                rq_assert(out->size <= limit && (r == RQ_OK || r == RQ_ECORRUPT || r == RQ_ETOOBIG));
                has_moved = out->size > had || chunk.size < given;
        }
        (void) gzip_free(g);
        (void) zstd_stream_free(z);
        return r == RQ_OK && is_done && rest.size + chunk.size == 0 && out->size < CONTENT_BYTES_MAX;
}

static void check_inflation(codec which, rq_bytes input) {
        RQ_CLEANUP(rq_buf_done) rq_buf whole = {0}, cut = {0};
        const bool is_complete = convert(which, input, 0, &whole), is_complete_if_cut = convert(which, input, 9, &cut);
        /* libzstd checks the window of a frame only if it cannot decode that frame in one call. */
        rq_assert(is_complete == is_complete_if_cut || which == INFLATE_ZSTD);
        rq_assert(!is_complete || !is_complete_if_cut || fuzz_same_content(&whole, &cut));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
        RQ_CLEANUP(rq_buf_done) rq_buf packed = {0}, unpacked = {0};
        const rq_bytes input = rq_bytes_of(data, size);
        check_inflation(INFLATE_GZIP, input);
        check_inflation(INFLATE_ZSTD, input);
        rq_assert(convert(DEFLATE_GZIP, input, 300, &packed));
        rq_assert(convert(INFLATE_GZIP, rq_buf_bytes(&packed), 9, &unpacked));
        rq_assert(rq_bytes_equal(rq_buf_bytes(&unpacked), input));
        return 0;
}
