/* What the fuzz targets share. */
#ifndef RQ_TESTS_FUZZ_H
#define RQ_TESTS_FUZZ_H

#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "base/bytes.h"
#include "base/rng.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* The caller's copy with a NUL, in memory of exactly that size, so that the sanitizer sees a read past its end. */
static inline char *fuzz_string(rq_bytes text) {
        char *copy = calloc(text.size + 1, 1);
        rq_assert(copy != NULL);
        if (text.size > 0)
                memcpy(copy, text.data, text.size);
        return copy;
}

static inline bool fuzz_is_inside(rq_bytes part, rq_bytes whole) {
        return part.size == 0 || (part.data >= whole.data && part.data + part.size <= whole.data + whole.size);
}

/* Removes the next chunk from *rest: 1 to size_max bytes, or all of it if size_max is 0. */
static inline rq_bytes fuzz_take_chunk(rq_bytes *rest, size_t size_max, rq_rng *rng) {
        const size_t wanted = size_max > 0 ? 1 + (size_t) rq_rng_below(rng, size_max) : rest->size;
        const rq_bytes chunk = rq_bytes_of(rest->data, wanted < rest->size ? wanted : rest->size);
        *rest = rq_bytes_of(rest->data + chunk.size, rest->size - chunk.size);
        return chunk;
}

static inline bool fuzz_same_content(const rq_buf *a, const rq_buf *b) {
        return rq_bytes_equal(rq_buf_bytes(a), rq_buf_bytes(b));
}

#endif
