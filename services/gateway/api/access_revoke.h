/* A revocation removes exactly the privileges that it names from exactly one grant, and succeeds if they are not there.
 * These warnings tell when that is probably less than was meant. */
#ifndef RQ_GATEWAY_ACCESS_REVOKE_H
#define RQ_GATEWAY_ACCESS_REVOKE_H

#include <jansson.h>

#include "access.h"
#include "catalog.h"

/* change: REVOKE operations for one role. access: the catalog before it. Returns an array of strings; NULL: out of
 * memory. */
json_t *access_revoke_warnings(const Rq__AccessChange *change, const Rq__AccessCatalog *access,
                               const database_catalog *databases);

#endif
