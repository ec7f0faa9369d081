/* The sections of /status that describe one database. For a request that names a database they describe that one, or
 * are absent. */
#ifndef RQ_GATEWAY_DATABASE_STATUS_H
#define RQ_GATEWAY_DATABASE_STATUS_H

#include <jansson.h>

#include "request/exchange.h"

/* Asks all services for their documents. */
void database_status_ask(exchange *ex, void (*then)(exchange *ex));

/* The store describes only an open database. If the request's database is closed, this opens it and asks for the
 * documents again. Calls `then` once, also if the database does not open in time. */
void database_status_await(exchange *ex, void (*then)(exchange *ex));

/* store: the member of /status, with the store's document merged into it. Replaces the default database's sections.
 * False: they were removed instead. */
bool database_status_select(const exchange *ex, json_t *store);

#endif
