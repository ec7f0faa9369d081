/* Who sent an Idempotency-Key, and with which request. From SQL_RULES_0_4 on, the idempotency record keeps this for the
 * first request, and later ones are compared with it (docs/internals/retries.md#keys). */
#ifndef RQ_PROTO_KEY_USE_H
#define RQ_PROTO_KEY_USE_H

#include <stdbool.h>
#include <stdint.h>

#include "base/bytes.h"

typedef struct key_use {
        uint64_t user;    /* hash of the authenticated user's name; 0: anonymous, or not known */
        uint64_t request; /* fingerprint of the statements or of the file; 0: not known */
} key_use;

enum { KEY_USE_BYTES = 16 };

static inline bool key_use_is_empty(key_use use) { return use.user == 0 && use.request == 0; }

static inline void key_use_encode(uint8_t out[static KEY_USE_BYTES], key_use use) {
        rq_put_u64(out, use.user);
        rq_put_u64(out + 8, use.request);
}

static inline key_use key_use_decode(const uint8_t bytes[static KEY_USE_BYTES]) {
        return (key_use) { .user = rq_get_u64(bytes), .request = rq_get_u64(bytes + 8) };
}

/* Whether the first request's response must be withheld from a later one. */
static inline bool key_use_is_foreign(key_use first, key_use later) {
        return first.user != 0 && first.user != later.user;
}

/* Whether two fingerprints are known, and differ. */
static inline bool key_use_requests_differ(uint64_t first, uint64_t later) {
        return first != 0 && later != 0 && first != later;
}

#endif
