/* Turns the document of GET /access/export into the operations that make the catalog equal to it. What an export lacks
 * is kept: the passwords and tokens of users that remain, revoked JWTs, and grants on dropped databases. */
#ifndef RQ_GATEWAY_ACCESS_IMPORT_H
#define RQ_GATEWAY_ACCESS_IMPORT_H

#include "api/access_bodies.h"
#include "catalog.h"

enum { ACCESS_EXPORT_FORMAT = 1 };

/* The order then applies only to this version of the catalog. */
void access_import_plan(access_order *o, const json_t *document, const Rq__AccessCatalog *access,
                        const database_catalog *databases);

#endif
