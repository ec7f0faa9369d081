#include "auth/token_text.h"

#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <string.h>

#include "base/rng.h"

enum { ID_AT = sizeof TOKEN_PREFIX - 1, SECRET_AT = ID_AT + TOKEN_ID_DIGITS + 1, HEX = 16, ALPHANUMERIC = 62 };

static const char digits[] = "0123456789abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ";

static unsigned base_of_secret(size_t token_size) { return token_size == TOKEN_SHORT_SIZE ? ALPHANUMERIC : HEX; }

static void put_random(char *text, size_t count, unsigned base) {
        uint8_t byte;
        for (size_t i = 0; i < count;) {
                rq_random_bytes(&byte, 1);
                if (byte < 256 - 256 % base) /* the others would favor some digits */
                        text[i++] = digits[byte % base];
        }
}

static bool are_digits(const uint8_t *text, size_t count, unsigned base) {
        for (size_t i = 0; i < count; i++)
                if (memchr(digits, text[i], base) == NULL)
                        return false;
        return true;
}

rq_err token_text_new(uint32_t feature_level, char ret_text[static TOKEN_TEXT_SIZE + 1], token_digest *ret_digest) {
        const size_t size = feature_level >= SHORT_TOKENS_LEVEL ? TOKEN_SHORT_SIZE : TOKEN_TEXT_SIZE;
        memcpy(ret_text, TOKEN_PREFIX, ID_AT);
        put_random(ret_text + ID_AT, TOKEN_ID_DIGITS, HEX);
        ret_text[SECRET_AT - 1] = '_';
        put_random(ret_text + SECRET_AT, size - SECRET_AT, base_of_secret(size));
        ret_text[size] = '\0';
        return token_text_read(rq_bytes_of(ret_text, size), ret_digest);
}

bool token_text_is_valid(rq_bytes text) {
        return (text.size == TOKEN_SHORT_SIZE || text.size == TOKEN_TEXT_SIZE) &&
               memcmp(text.data, TOKEN_PREFIX, ID_AT) == 0 && are_digits(text.data + ID_AT, TOKEN_ID_DIGITS, HEX) &&
               text.data[SECRET_AT - 1] == '_' &&
               are_digits(text.data + SECRET_AT, text.size - SECRET_AT, base_of_secret(text.size));
}

rq_err token_text_read(rq_bytes text, token_digest *ret_digest) {
        token_digest digest = {0};
        if (!token_text_is_valid(text))
                return RQ_EINVAL;
        if (EVP_Digest(text.data + SECRET_AT, text.size - SECRET_AT, digest.sha256, NULL, EVP_sha256(), NULL) != 1)
                return RQ_ENOMEM;
        memcpy(digest.id, text.data + ID_AT, TOKEN_ID_DIGITS);
        *ret_digest = digest;
        return RQ_OK;
}

bool token_digest_matches(const token_digest *digest, const Rq__AccessToken *token) {
        return token != NULL && token->sha256.len == sizeof digest->sha256 &&
               CRYPTO_memcmp(token->sha256.data, digest->sha256, sizeof digest->sha256) == 0;
}
