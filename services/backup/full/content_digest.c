#include "full/content_digest.h"

#include <sodium.h>
#include <stdlib.h>

struct content_digest {
        crypto_generichash_state state;
};

content_digest *content_digest_new(void) {
        content_digest *d = sodium_init() < 0 ? NULL : aligned_alloc(_Alignof(content_digest), sizeof *d);
        if (d != NULL)
                (void) crypto_generichash_init(&d->state, NULL, 0, CONTENT_DIGEST_BYTES);
        return d;
}

content_digest *content_digest_free(content_digest *d) {
        free(d);
        return NULL;
}

void content_digest_add(content_digest *d, rq_bytes bytes) {
        (void) crypto_generichash_update(&d->state, bytes.data, bytes.size);
}

void content_digest_end(content_digest *d, uint8_t ret_digest[static CONTENT_DIGEST_BYTES]) {
        (void) crypto_generichash_final(&d->state, ret_digest, CONTENT_DIGEST_BYTES);
}
