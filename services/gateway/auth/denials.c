#include "auth/denials.h"

#include <stdio.h>
#include <string.h>

#include "auth/jwt.h"
#include "auth/token_text.h"
#include "base/assert.h"
#include "core/basic_auth.h"

/* The part of the reason that goes into the body. Clients match the empty body and the bare causes. */
typedef enum body_kind { BODY_EMPTY, BODY_CAUSE, BODY_ALL } body_kind;

static const struct { body_kind body; const char *cause, *remedy; } denials[] = {
        [DENIAL_NO_CREDENTIALS] = { BODY_EMPTY, "the request has no credentials",
                                    "Send a token, or a user name and password" },
        [DENIAL_PASSWORD]       = { BODY_EMPTY, "wrong user name or password", "Check both" },
        [DENIAL_BASIC_FORM]     = { BODY_EMPTY, "the Basic credentials are not USER:PASSWORD in base64",
                                    "To send a token, write Authorization: Bearer TOKEN" },
        [DENIAL_BASIC_TOKEN]    = { BODY_EMPTY, "the token given as the password is unknown, revoked or another user's",
                                    "Give the name of its user or an empty name, and check rqctl token list" },
        [DENIAL_BASIC_JWT]      = { BODY_EMPTY, "wrong user name or password: a JWT cannot be a password",
                                    "Write Authorization: Bearer JWT" },
        [DENIAL_SCHEME]         = { BODY_ALL, "the Authorization header begins with neither Bearer nor Basic",
                                    "Write Authorization: Bearer TOKEN" },
        [DENIAL_EMPTY_TOKEN]    = { BODY_ALL, "the token is empty", "Check the setting or variable that holds it" },
        [DENIAL_NO_TOKEN]       = { BODY_ALL, "this is neither a token (rq_...) nor a JWT",
                                    "Send the text that rqctl token create has printed, with nothing around it" },
        [DENIAL_TOKEN_FORM]     = { BODY_ALL, "the token is truncated or mistyped",
                                    "Copy it again: it has 42 characters, or 84 if it is from version 0.5" },
        [DENIAL_TOKEN]          = { BODY_ALL, "the token is unknown, mistyped or revoked",
                                    "An administrator can look for its id in rqctl token list, or create one" },
        [DENIAL_DISABLED]       = { BODY_ALL, "access control is disabled, so no token or JWT is valid",
                                    "Run rqctl access enable, or log in as a user of the -auth file" },
        [DENIAL_JWT_SIZE]       = { BODY_ALL, "the JWT is longer than 4000 bytes", "Issue it with fewer claims" },
        [DENIAL_JWT_FORM]       = { BODY_ALL, "the JWT is truncated or damaged", "Copy all three parts again" },
        [DENIAL_JWT_ALGORITHM]  = { BODY_ALL, "the JWT's header must have \"alg\":\"EdDSA\", and no \"crit\"",
                                    "Sign it with an Ed25519 key" },
        [DENIAL_JWT_SIGNER]     = { BODY_ALL, "no registered key has signed the JWT",
                                    "Register its public key with rqctl jwt-key add" },
        [DENIAL_JWT_CLAIM]      = { BODY_CAUSE, NULL /* access_answer.problem, with its remedy */, NULL },
        [DENIAL_NOT_YET_VALID]  = { BODY_CAUSE, "the token is not valid yet (nbf)",
                                    "It begins in more than 60 s: check the clocks of its issuer and of this node" },
        [DENIAL_EXPIRED]        = { BODY_CAUSE, "the token has expired", "Get a new one" },
        [DENIAL_REVOKED]        = { BODY_CAUSE, "these credentials were revoked", "Get new ones" },
};

_Static_assert(JWT_BYTES_MAX == 4000 && JWT_SKEW_S == 60 && TOKEN_SHORT_SIZE == 42 && TOKEN_TEXT_SIZE == 84,
               "the texts name them");

const char *denial_cause(denial_id why) { return denials[why].cause; }

static bool begins_with(rq_bytes text, const char *prefix) {
        return text.size >= strlen(prefix) && memcmp(text.data, prefix, strlen(prefix)) == 0;
}

/* A JWT begins with {" in base64. */
static bool resembles_jwt(rq_bytes text) { return begins_with(text, "eyJ") && memchr(text.data, '.', text.size); }

static denial_id judge_password(rq_bytes password, bool is_enabled) {
        if (token_text_is_valid(password))
                return is_enabled ? DENIAL_BASIC_TOKEN : DENIAL_DISABLED;
        if (is_enabled && begins_with(password, TOKEN_PREFIX))
                return DENIAL_TOKEN_FORM;
        return is_enabled && resembles_jwt(password) ? DENIAL_BASIC_JWT : DENIAL_PASSWORD;
}

/* token: what follows Bearer. */
static denial_id judge_token(rq_bytes token, bool is_enabled) {
        basic_auth auth;
        if (token.size == 0)
                return DENIAL_EMPTY_TOKEN;
        if (begins_with(token, TOKEN_PREFIX))
                return !token_text_is_valid(token) ? DENIAL_TOKEN_FORM : is_enabled ? DENIAL_TOKEN : DENIAL_DISABLED;
        if (token.size > JWT_BYTES_MAX)
                return DENIAL_JWT_SIZE;
        if (resembles_jwt(token) || jwt_is_well_formed(token)) {
                const jwt_fault fault = jwt_find_fault(token);
                return !is_enabled                    ? DENIAL_DISABLED
                       : fault == JWT_OTHER_ALGORITHM ? DENIAL_JWT_ALGORITHM
                       : fault == JWT_DAMAGED         ? DENIAL_JWT_FORM
                                                      : DENIAL_JWT_SIGNER;
        }
        const denial_id why = basic_auth_decode(token, &auth) ? judge_password(auth.password, is_enabled)
                                                              : DENIAL_NO_TOKEN;
        explicit_bzero(&auth, sizeof auth);
        return why;
}

static denial_id judge_header(rq_bytes header, bool is_enabled) {
        const auth_scheme scheme = basic_auth_scheme(header);
        basic_auth auth;
        if (scheme == SCHEME_BEARER)
                return judge_token(basic_auth_bearer_token(header), is_enabled);
        if (scheme == SCHEME_OTHER)
                return header.size == 0 ? DENIAL_NO_CREDENTIALS : DENIAL_SCHEME;
        if (memmem(header.data, header.size, " " TOKEN_PREFIX, sizeof TOKEN_PREFIX) != NULL)
                return DENIAL_BASIC_FORM; /* some tokens are base64 of a text with a colon */
        const denial_id why = basic_auth_parse(header, &auth) ? judge_password(auth.password, is_enabled)
                                                              : DENIAL_BASIC_FORM;
        explicit_bzero(&auth, sizeof auth);
        return why;
}

static denial_text describe(denial_id why, const char *problem) {
        const char *cause = denials[why].cause != NULL ? denials[why].cause : problem, *remedy = denials[why].remedy;
        denial_text text;
        rq_assert(cause != NULL);
        (void) snprintf(text.reason, sizeof text.reason, "%s%s%s", cause, remedy != NULL ? ". " : "",
                        remedy != NULL ? remedy : "");
        const body_kind body = denials[why].body;
        text.body_size = body == BODY_EMPTY ? 0 : (int) strlen(body == BODY_CAUSE ? cause : text.reason);
        return text;
}

denial_text denial_of_header(const access_answer *answer, rq_bytes authorization, bool is_enabled) {
        if (answer->why != DENIAL_UNTOLD)
                return describe(answer->why, answer->problem);
        denial_text text = describe(judge_header(authorization, is_enabled), NULL);
        if (basic_auth_scheme(authorization) == SCHEME_BASIC)
                text.body_size = 0;
        return text;
}

denial_text denial_of_token(const access_answer *answer, rq_bytes token, bool is_enabled) {
        if (answer->why != DENIAL_UNTOLD)
                return describe(answer->why, answer->problem);
        return describe(token.size == 0 ? DENIAL_NO_CREDENTIALS : judge_token(token, is_enabled), NULL);
}
