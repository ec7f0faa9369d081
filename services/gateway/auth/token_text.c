#include "auth/token_text.h"

#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <string.h>

#include "base/hex.h"
#include "base/rng.h"

#define PREFIX "rq_"

enum { ID_AT = sizeof PREFIX - 1, SECRET_AT = ID_AT + TOKEN_ID_DIGITS + 1 };

rq_err token_text_new(char ret_text[static TOKEN_TEXT_SIZE + 1], token_digest *ret_digest) {
        uint8_t id[TOKEN_ID_DIGITS / 2], secret[TOKEN_SECRET_DIGITS / 2];
        rq_random_bytes(id, sizeof id);
        rq_random_bytes(secret, sizeof secret);
        memcpy(ret_text, PREFIX, ID_AT);
        rq_hex_write(id, sizeof id, ret_text + ID_AT);
        ret_text[SECRET_AT - 1] = '_';
        rq_hex_write(secret, sizeof secret, ret_text + SECRET_AT);
        explicit_bzero(secret, sizeof secret);
        return token_text_read(rq_bytes_of(ret_text, TOKEN_TEXT_SIZE), ret_digest);
}

bool token_text_is_valid(rq_bytes text) {
        if (text.size != TOKEN_TEXT_SIZE || memcmp(text.data, PREFIX, ID_AT) != 0)
                return false;
        for (size_t i = ID_AT; i < text.size; i++) {
                const uint8_t c = text.data[i];
                if (i == SECRET_AT - 1 ? c != '_' : !(c >= '0' && c <= '9') && !(c >= 'a' && c <= 'f'))
                        return false;
        }
        return true;
}

rq_err token_text_read(rq_bytes text, token_digest *ret_digest) {
        token_digest digest = {0};
        if (!token_text_is_valid(text))
                return RQ_EINVAL;
        if (EVP_Digest(text.data + SECRET_AT, TOKEN_SECRET_DIGITS, digest.sha256, NULL, EVP_sha256(), NULL) != 1)
                return RQ_ENOMEM;
        memcpy(digest.id, text.data + ID_AT, TOKEN_ID_DIGITS);
        *ret_digest = digest;
        return RQ_OK;
}

bool token_digest_matches(const token_digest *digest, const Rq__AccessToken *token) {
        return token != NULL && token->sha256.len == sizeof digest->sha256 &&
               CRYPTO_memcmp(token->sha256.data, digest->sha256, sizeof digest->sha256) == 0;
}
