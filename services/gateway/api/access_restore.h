/* POST /access/restore: the users, roles, tokens and JWT keys of an archive. */
#ifndef RQ_GATEWAY_ACCESS_RESTORE_H
#define RQ_GATEWAY_ACCESS_RESTORE_H

#include "api/access_bodies.h"
#include "catalog.h"

/* Adds the operation to the order. Returns the caller's array of warnings; NULL if the order has failed, or memory is
 * short. */
json_t *access_restore_plan(access_order *o, const json_t *body, const Rq__AccessCatalog *access,
                            const database_catalog *databases);

/* For the diff of such an order: if its one database doesn't exist yet, adds it to this copy of the catalog. */
void access_restore_assume_database(access_order *o, database_catalog *databases);

#endif
