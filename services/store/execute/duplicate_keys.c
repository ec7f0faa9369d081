#include "execute/duplicate_keys.h"

#include <string.h>

enum { WRITES_MAX = 64 * 1024 }; /* of a step. A duplicate key in a later one is a conflict */

duplicate_keys duplicate_keys_of_step(const Rq__TransactionStep *step, const id_floors *floors) {
        return (duplicate_keys) { .expected = step->before_writes, .expected_count = step->n_before_writes,
                                  .floors = floors };
}

rq_err duplicate_keys_record(duplicate_keys *d, uint64_t digest) {
        if (d->recorded == NULL || d->recorded->size >= WRITES_MAX * sizeof digest)
                return RQ_OK;
        return rq_buf_append(d->recorded, &digest, sizeof digest);
}

bool duplicate_keys_expect_success(duplicate_keys *d, uint64_t digest) {
        if (d->is_found || d->expected_count == 0 || d->expected[0] != digest)
                return false;
        d->expected++;
        d->expected_count--;
        return true;
}

rq_err duplicate_keys_keep_error(duplicate_keys *d, rq_arena *arena, error_code code, const char *message) {
        const size_t size = strlen(message) + 1;
        char *copy = rq_arena_alloc(arena, size);
        if (copy == NULL)
                return RQ_ENOMEM;
        d->message = memcpy(copy, message, size);
        d->code = code;
        return RQ_OK;
}
