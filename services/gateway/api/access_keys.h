/* JWT keys that come from one file. sqld's key file may hold several public keys, but a key of the catalog has one. So
 * the first gets the requested name, and the others NAME.2, NAME.3 and so on. */
#ifndef RQ_GATEWAY_ACCESS_KEYS_H
#define RQ_GATEWAY_ACCESS_KEYS_H

#include "api/access_bodies.h"

/* The order has one CREATE_KEY from body_read_key(), and gets one for each public key that isn't registered yet.
 * Returns the caller's array of warnings, or NULL if memory is short. */
json_t *access_keys_plan(access_order *o, const Rq__AccessCatalog *access);

/* Warnings about the keys NAME.N, which a removal or revocation for NAME doesn't cover. access may be NULL. */
json_t *access_keys_not_covered(const Rq__AccessCatalog *access, const char *name);

#endif
