#include "api/database_request.h"

#include "api/endpoints.h"
#include "api/hrana_socket.h"
#include "base/cleanup.h"
#include "cluster/operation.h"
#include "database_mark.h"
#include "request/reasons.h"
#include "session/named.h"

/* A client need not send the header again when it follows a redirect. */
static rq_err put_base_first(rq_buf *location, rq_bytes name) {
        RQ_CLEANUP(rq_buf_done) rq_buf target = RQ_TAKE(*location, (rq_buf) {0});
        const rq_err r = rq_buf_printf(location, DATABASES_PATH "%.*s", (int) name.size, (const char *) name.data);
        return r < 0 ? r : rq_buf_append_bytes(location, rq_buf_bytes(&target));
}

bool database_request_take(http_conn *conn, char **path, size_t *size, params *p, rq_buf *location) {
        const http_request *request = http_conn_request(conn);
        database_path found;
        const char *problem = database_path_read(rq_bytes_of(*path, *size), request->namespaces,
                                                 hrana_socket_is_offered(request), &found);
        if (problem != NULL) {
                http_refuse(conn, 400, ERROR_INVALID_REQUEST, problem);
                return false;
        }
        const bool is_default = database_name_is_default(found.name);
        if (found.is_catalog || (found.base_bytes == 0 && (found.name.size == 0 || is_default)))
                return true;
        if (found.base_bytes == 0 && location->size > 0 && put_base_first(location, found.name) < 0) {
                http_refuse(conn, 503, ERROR_OVERLOADED, FAILURE_BUSY_TEXT);
                return false;
        }
        *path += found.base_bytes;
        *size -= found.base_bytes;
        p->database_name = found.name;
        p->base_bytes = found.base_bytes > 0 ? (uint32_t) (*path - request->target) : 0;
        return true;
}

bool database_request_check(http_conn *conn, const endpoint *e, const params *p) {
        if (e->scope != SCOPE_CLUSTER && (e->scope != SCOPE_CATALOG || p->base_bytes == 0))
                return true;
        http_refuse(conn, 404, ERROR_NOT_FOUND,
                    "this path is not about one database: send it without /databases/NAME and X-Namespace, to an "
                    "address that selects no database. An rq-proxy with -database always selects one: use a node's "
                    "address instead");
        return false;
}

void database_request_refuse_path(http_conn *conn, const params *p, rq_bytes path) {
        const bool has_prefix = path.size > 1 && memmem(path.data + 1, path.size - 1, "/db/", 4) != NULL;
        reason_add(conn, has_prefix && p->base_bytes == 0
                                 ? "no such path. A database's base URL is /databases/NAME/, as in "
                                   "/databases/NAME/db/query"
                                 : "no such path. SQL goes to /db/query, /db/execute or /db/request, after "
                                   "/databases/NAME for a named database");
        if (p->base_bytes == 0)
                http_refuse(conn, 404, ERROR_NOT_FOUND, "");
        else /* without the final slash, a client replaces or extends the name: /databases/v2/pipeline */
                http_refuse_with(conn,
                                 (http_head) { .status = 404, .error = ERROR_NOT_FOUND, .content_type = LIBSQL_TEXT },
                                 "no such path below a database's base URL. A base URL is /databases/NAME/, with the "
                                 "final slash");
}

const char *database_request_name(const exchange *ex) {
        return ex->params.database == DEFAULT_DATABASE ? DEFAULT_DATABASE_NAME : ex->database_name.text;
}

void database_request_resolve(exchange *ex, database_resolved *done) {
        const params *p = &ex->params;
        const endpoint_scope scope = ex->endpoint->scope;
        const bool has_state = p->session.size > 0 || p->named.size > 0;
        if (scope == SCOPE_CATALOG || database_name_is_default(p->database_name))
                done(ex, NULL);
        else if (scope == SCOPE_NODE)
                database_resolve(ex, LOOKUP_LOCAL, done);
        else if (scope == SCOPE_DATABASE || p->queue) /* a queued write is acknowledged before the store sees it */
                database_resolve(ex, LOOKUP_CONFIRMED, done);
        else if (has_state)
                database_resolve_for(ex, p->named.size > 0 ? named_database(ex->gw, p->named)
                                                           : database_mark_of(p->session), done);
        else
                database_resolve(ex, LOOKUP_CACHED, done);
}
