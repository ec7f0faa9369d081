/* A request that names a database, by its base URL or by X-Namespace: the checks before its endpoint begins. */
#ifndef RQ_GATEWAY_DATABASE_REQUEST_H
#define RQ_GATEWAY_DATABASE_REQUEST_H

#include "cluster/database_names.h"
#include "request/endpoint.h"

/* Whether the request may name a database at all. */
static inline bool database_request_is_possible(const http_request *request, const char *path, size_t size) {
        return request->namespaces.size > 0 || request->websocket_key.size > 0 ||
               (size > 2 && path[1] == 'd' && path[2] == 'a');
}

/* Sets p->database_name, and removes the base URL from the decoded path. location: the target as sent, or empty; it
 * gets the base URL if only the header names the database. False: the request was refused. */
bool database_request_take(http_conn *conn, char **path, size_t *size, params *p, rq_buf *location);

/* For a request with p->database_name: whether the endpoint serves it. False: it was refused. */
bool database_request_check(http_conn *conn, const endpoint *e, const params *p);

/* Responds with 404 to a path that no endpoint has. path: what follows the base URL, if there is one. */
void database_request_refuse_path(http_conn *conn, const params *p, rq_bytes path);

/* The name of params.database, once that is set. */
const char *database_request_name(const exchange *ex);

/* Sets params.database, in the way that the endpoint and the parameters need. */
void database_request_resolve(exchange *ex, database_resolved *done);

#endif
