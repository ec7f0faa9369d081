/* Which paths and methods are answered, and who may ask. Knows nothing of bodies and parameters.
 * The table of all routes is in proto/http_routes.h. Matching is literal and case-sensitive, and no
 * path is cleaned. Most paths match as prefixes (docs/reference/http-api.md#paths). */
#ifndef RQ_GATEWAY_ROUTE_H
#define RQ_GATEWAY_ROUTE_H

#include <stdbool.h>

#include "base/bytes.h"
#include "server/http_method.h"
#include "users/permissions.h"

#define ROUTE_OPEN     (UINT32_C(1) << 31) /* everybody may ask */
#define ROUTE_ANY_USER (UINT32_C(1) << 30) /* a permission that every user has, "*" too */
#define ROUTE_NAMED    (UINT32_C(1) << 29) /* one that every user of the file has, except "*" */

typedef enum rule_kind {
        RULE_NOBODY,
        RULE_ANYBODY,
        RULE_CLUSTER,         /* the permissions */
        RULE_DATABASE,        /* the permissions, some grant in the database, and the privileges on all of it */
} rule_kind;

/* What a user of the access catalog needs. The store checks statements against its rights. */
typedef struct route_rule {
        uint8_t kind;
        /* With RULE_CLUSTER: a grant replaces the permissions. It must be in the database that the request names, if it
         * names one. The endpoint must check permit_is_tenant(), and show such a user nothing of other databases. */
        bool admits_tenants;
        uint16_t privileges;  /* proto/rights.h */
        rq_permissions permissions;
} route_rule;

typedef enum route_match { MATCH_EXACT, MATCH_PREFIX } route_match;

typedef struct route {
        const char *path;
        route_match match;
        unsigned methods;     /* allowed */
        rq_permissions needs; /* of a user of the -auth file: all of these, or ROUTE_OPEN; 0: nobody may ask */
        route_rule rule;
} route;

/* path: percent-decoded. */
bool route_matches(const route *r, rq_bytes path);

/* The methods as the Allow header of a 405 names them. Returns text. */
enum { ROUTE_ALLOW_BYTES = 40 };
const char *route_allow(unsigned methods, char text[static ROUTE_ALLOW_BYTES]);

/* Decodes a path in place; '+' stays. Errors: RQ_EINVAL (an escape is invalid). */
rq_err route_decode_path(char *path, size_t *size);

#endif
