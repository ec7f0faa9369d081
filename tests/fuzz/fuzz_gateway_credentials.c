/* The input as a token, as a JWT, and as the payload of a JWT whose signature is good. */
#include <stdlib.h>
#include <string.h>

#include "auth/jwt.h"
#include "auth/token_text.h"
#include "base/assert.h"
#include "base/base64.h"

static void read_claims(rq_bytes text, const Rq__AccessKey *key) {
        char problem[JWT_PROBLEM_BYTES];
        jwt_claims claims;
        const rq_err r = jwt_read_claims(text, key, &claims, problem);
        rq_assert(r == RQ_OK || r == RQ_EINVAL);
        if (r == RQ_EINVAL) {
                for (const char *c = problem; *c != '\0'; c++)
                        rq_assert(*c >= ' ' && *c <= '~');
                return;
        }
        rq_assert(claims.listed.size == 0 || claims.everywhere == JWT_NOTHING);
        rq_assert(jwt_reach_in(&claims, rq_bytes_text("shop")) <= JWT_WRITES);
        jwt_claims_done(&claims);
}

static void read_as_payload(rq_bytes payload, const Rq__AccessKey *key) {
        uint8_t *text = malloc(BASE64_SIZE(payload.size) + 2);
        rq_assert(text != NULL);
        text[0] = '.';
        size_t size = 1 + base64_encode(payload, text + 1);
        while (text[size - 1] == '=')
                size--;
        for (size_t i = 1; i < size; i++)
                text[i] = text[i] == '+' ? '-' : text[i] == '/' ? '_' : text[i];
        text[size++] = '.';
        read_claims(rq_bytes_of(text, size), key);
        free(text);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
        /* The public key of the first test vector in RFC 8032. */
        uint8_t public_key[] = "\xd7\x5a\x98\x01\x82\xb1\x0a\xb7\xd5\x4b\xfe\xd3\xc9\x64\x07\x3a"
                               "\x0e\xe1\x72\xf3\xda\xa6\x23\x25\xaf\x02\x1a\x68\xf7\x07\x51\x1a";
        char email[] = "email", *listed[] = { email };
        Rq__AccessKey key = RQ__ACCESS_KEY__INIT, *keys[] = { &key };
        Rq__AccessCatalog catalog = RQ__ACCESS_CATALOG__INIT;
        const rq_bytes text = rq_bytes_of(data, size);
        const Rq__AccessKey *signer;
        token_digest digest;
        key.public_key = (ProtobufCBinaryData) { ACCESS_PUBLIC_KEY_BYTES, public_key };
        key.claims = listed;
        key.n_claims = 1;
        catalog.keys = keys;
        catalog.n_keys = 1;
        rq_assert((token_text_read(text, &digest) == RQ_OK) == token_text_is_valid(text));
        rq_assert(jwt_find_signer(text, &catalog, &signer) == RQ_ENOENT);
        read_claims(text, &key);
        read_as_payload(text, &key);
        return 0;
}
