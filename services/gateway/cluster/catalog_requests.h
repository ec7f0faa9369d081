/* Reads and changes the catalog of databases (proto/catalog.proto) on behalf of a request. Each step has an exchange of
 * its own. The request's exchange is held meanwhile, and the callback is not called if it ends first. */
#ifndef RQ_GATEWAY_CATALOG_REQUESTS_H
#define RQ_GATEWAY_CATALOG_REQUESTS_H

#include "catalog.h"
#include "cluster/operation.h"

/* refusal: NULL on success. The other argument is NULL on failure. Both are borrowed for the call, which may come
 * before the starting function returns. */
typedef void catalog_read_done(exchange *ex, const failure_answer *refusal, const database_catalog *catalog);
typedef void catalog_change_done(exchange *ex, const failure_answer *refusal, const Rq__CatalogResult *result);

/* name: only the live database of this name; "": all, in any state. The request's min_index applies. */
void catalog_read(exchange *client, const char *name, read_level level, catalog_read_done *done);
/* The same, but "" may omit the databases in which the client's user has no grant, so a tenant's listing is cheap. */
void catalog_read_granted(exchange *client, const char *name, read_level level, catalog_read_done *done);

void catalog_change(exchange *client, const Rq__CatalogChange *change, catalog_change_done *done);

/* Responds to the client with the refusal, or with {"index":N}. */
catalog_change_done catalog_respond_with_index;

/* Proposes an operation without arguments, and responds likewise. It needs this feature level, of this version. */
void catalog_operate(exchange *ex, Rq__CatalogChange__Operation what, uint32_t level, const char *version);

/* Proposes a change whose outcome nobody waits for. */
void catalog_change_detached(gateway *gw, const Rq__CatalogChange *change);

bool catalog_is_waited_for(const exchange *ex);

/* The 404 for a name that no live database has. */
failure_answer catalog_refuse_missing(const char *name);

#endif
