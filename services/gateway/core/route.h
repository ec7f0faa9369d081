/* Which paths and methods are answered, and who may ask. Knows nothing of bodies and parameters.
 * The table of all routes is in api/endpoints.c. Matching is literal and case-sensitive, and no
 * path is cleaned. Most paths match as prefixes (docs/http-api.md, Paths). */
#ifndef RQ_GATEWAY_ROUTE_H
#define RQ_GATEWAY_ROUTE_H

#include <stdbool.h>

#include "base/bytes.h"
#include "server/http_method.h"
#include "users/permissions.h"

#define ROUTE_OPEN (UINT32_C(1) << 31) /* everybody may ask */

typedef enum route_match { MATCH_EXACT, MATCH_PREFIX } route_match;

typedef struct route {
        const char *path;
        route_match match;
        unsigned methods;     /* allowed */
        rq_permissions needs; /* all of these permissions, or ROUTE_OPEN; 0: nobody may ask */
} route;

/* path: percent-decoded. */
bool route_matches(const route *r, rq_bytes path);

/* The methods as the Allow header of a 405 names them. Returns text. */
enum { ROUTE_ALLOW_BYTES = 40 };
const char *route_allow(unsigned methods, char text[static ROUTE_ALLOW_BYTES]);

/* Decodes a path in place; '+' stays. Errors: RQ_EINVAL (an escape is invalid). */
rq_err route_decode_path(char *path, size_t *size);

#endif
