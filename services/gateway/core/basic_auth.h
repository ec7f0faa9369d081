/* The Authorization header. It is "Basic" and the base64 of "user:password" (RFC 7617), or "Bearer"
 * and the same, for clients that only know tokens (libSQL's). Anything else, such as another
 * scheme, counts as no credentials. */
#ifndef RQ_GATEWAY_BASIC_AUTH_H
#define RQ_GATEWAY_BASIC_AUTH_H

#include <stdbool.h>

#include "base/bytes.h"

/* Of the decoded text: two parts of 255 bytes, and some more; a longer one is no user's. */
enum { BASIC_AUTH_BYTES_MAX = 768 };

typedef struct basic_auth {
        rq_bytes user, password; /* they point into text */
        uint8_t text[BASIC_AUTH_BYTES_MAX];
} basic_auth;

/* False: there are no credentials, or none that can be understood. Wipe *ret_auth after use. */
bool basic_auth_parse(rq_bytes header, basic_auth *ret_auth);
/* The same for the base64 alone. */
bool basic_auth_decode(rq_bytes value, basic_auth *ret_auth);

typedef enum auth_scheme { SCHEME_BASIC, SCHEME_BEARER, SCHEME_OTHER } auth_scheme;
auth_scheme basic_auth_scheme(rq_bytes header);

/* The whitespace and quotes that configuration files leave around a value. No credentials contain any. */
#define CREDENTIALS_PADDING " \t\r\n\"'"

/* What follows "Bearer"; empty: the header has another scheme. */
rq_bytes basic_auth_bearer_token(rq_bytes header);

#endif
