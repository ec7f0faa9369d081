/* Reads the JSON bodies of /access into the operations of an order. Unknown members, wrong types and bad values become
 * the order's problem. No message quotes a password. */
#ifndef RQ_GATEWAY_ACCESS_BODIES_H
#define RQ_GATEWAY_ACCESS_BODIES_H

#include <jansson.h>

#include "cluster/access_order.h"

/* Returns the caller's object, an empty one for an empty body, or NULL. */
json_t *body_parse(access_order *o, rq_bytes text);
/* names: ends with NULL. */
void body_check_members(access_order *o, const json_t *object, const char *const *names);
/* what: "user", "role" or "key". */
void body_check_name(access_order *o, const char *what, const char *name);

/* A member of at most ACCESS_TEXT_BYTES_MAX. Returns "" if it is absent or wrong. */
const char *body_text(access_order *o, const json_t *object, const char *member, bool is_required);
/* NULL if it is absent or wrong. */
const json_t *body_array(access_order *o, const json_t *object, const char *member);
/* The member "expires", as microseconds since 1970; 0: never. */
uint64_t body_expiry(access_order *o, const json_t *object);

/* Each fills op from the members "roles"; "public_key", "role", "claims" and "revoked". A PEM text
 * may have several keys: op->public_key then has all of them, one after the other. */
void body_read_roles(access_order *o, const json_t *object, Rq__AccessOperation *op);
void body_read_key(access_order *o, const json_t *object, Rq__AccessOperation *op);

/* With two names for one public key, a JWT's role would be ambiguous, and a revocation would cover only one. */
void body_check_key_differs(access_order *o, const Rq__AccessOperation *op, const char *other, const uint8_t *its_key);

/* Adds the operations for the members "permissions", "audit" and "grants". kind: CREATE_ROLE, SET_ROLE, GRANT or
 * REVOKE. */
void body_read_role(access_order *o, const json_t *object, Rq__AccessOperation__Kind kind, const char *role);
/* Adds the operation for one grant. kind: GRANT or REVOKE. */
void body_read_grant(access_order *o, const json_t *object, Rq__AccessOperation__Kind kind, const char *role);

#endif
