/* The text of a token: "rq_", its id in 16 hex digits, "_", and its secret. The secret is 22 letters and digits
 * (130 bits), or 64 hex digits in the long form, which is the only one that version 0.5 accepts. The catalog keeps the
 * id and the SHA-256 of the secret's text. */
#ifndef RQ_GATEWAY_TOKEN_TEXT_H
#define RQ_GATEWAY_TOKEN_TEXT_H

#include <access.h> /* of proto/, not of this directory */

#include "feature_levels.h"

#define TOKEN_PREFIX "rq_"

enum {
        TOKEN_ID_DIGITS  = 16,
        TOKEN_SHORT_SIZE = 4 + TOKEN_ID_DIGITS + 22,
        TOKEN_TEXT_SIZE  = 4 + TOKEN_ID_DIGITS + 64, /* of the long form */
};

typedef struct token_digest {
        char id[TOKEN_ID_DIGITS + 1];
        uint8_t sha256[ACCESS_SHA256_BYTES];
} token_digest;

/* Makes a random token that all members at this feature level accept. The caller wipes ret_text. Errors: RQ_ENOMEM. */
rq_err token_text_new(uint32_t feature_level, char ret_text[static TOKEN_TEXT_SIZE + 1], token_digest *ret_digest);

bool token_text_is_valid(rq_bytes text);
/* Errors: RQ_EINVAL (the text is not valid), RQ_ENOMEM. */
rq_err token_text_read(rq_bytes text, token_digest *ret_digest);

/* Compares in constant time. Accepts NULL for the token. */
bool token_digest_matches(const token_digest *digest, const Rq__AccessToken *token);

#endif
