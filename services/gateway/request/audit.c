#include "request/audit.h"

#include <stdio.h>
#include <strings.h>

#include "core/basic_auth.h"
#include "log/log.h"
#include "log/log_fields.h"
#include "request/endpoint.h"

enum {
        BODY_BYTES_SHOWN = 200,
        ADMINISTERS = RQ_MAY_ALL | RQ_MAY_REMOVE | RQ_MAY_LOAD | RQ_MAY_SNAPSHOT | RQ_MAY_LEADER_OPS |
                      RQ_MAY_JOIN,
};

static const char *method_of(const http_conn *conn) {
        switch (http_conn_request(conn)->method) {
        case METHOD_GET: return "GET ";
        case METHOD_POST: return "POST ";
        case METHOD_PUT: return "PUT ";
        case METHOD_DELETE: return "DELETE ";
        default: return "";
        }
}

/* A request that only reads isn't logged, unless it copies the whole database. */
static bool is_told(const http_conn *conn, const route *r) {
        const unsigned method = http_conn_request(conn)->method;
        if (r->needs == ROUTE_OPEN || (r->methods & method) == 0)
                return false;
        return r->needs == RQ_MAY_BACKUP ||
               ((method & (METHOD_GET | METHOD_HEAD)) == 0 && (r->needs & ADMINISTERS) != 0);
}

void audit_begin(http_conn *conn, const endpoint *e, rq_bytes database, rq_bytes path) {
        if (!is_told(conn, &e->route))
                return;
        http_conn_watch(conn, rq_bytes_text(method_of(conn)));
        if (database.size > 0) {
                http_conn_watch(conn, rq_bytes_text(DATABASES_PATH));
                http_conn_watch(conn, database);
        }
        http_conn_watch(conn, path.size > BODY_BYTES_SHOWN ? rq_bytes_of(path.data, BODY_BYTES_SHOWN) : path);
}

void audit_body(const exchange *ex) {
        /* The body of a request for pages has sums, which nobody can read. */
        if (ex->body.size == 0 || http_conn_watched(ex->conn).size == 0 ||
            ex->endpoint->route.needs == RQ_MAY_BACKUP)
                return;
        http_conn_watch(ex->conn, rq_bytes_text(" "));
        http_conn_watch(ex->conn, rq_bytes_of(ex->body.data, ex->body.size < BODY_BYTES_SHOWN ? ex->body.size
                                                                                             : BODY_BYTES_SHOWN));
}

void audit_on_answer(void *arg, http_conn *conn, unsigned status) {
        const http_request *request = http_conn_request(conn);
        const rq_bytes what = http_conn_watched(conn);
        char user[sizeof RQ_FIELD_USER + 64], client[sizeof RQ_FIELD_CLIENT + HTTP_PEER_BYTES],
                id[sizeof RQ_FIELD_REQUEST_ID + HTTP_REQUEST_ID_BYTES_MAX + 1],
                outcome[48] = "who asked has hung up before the answer";
        basic_auth who;
        http_peer peer;
        (void) arg;
        const bool named = basic_auth_parse(request->authorization, &who);
        (void) snprintf(user, sizeof user, RQ_FIELD_USER "=%.*s", named ? (int) who.user.size : 0,
                        named ? (const char *) who.user.data : "");
        explicit_bzero(&who, sizeof who);
        http_conn_peer(conn, &peer);
        (void) snprintf(id, sizeof id, RQ_FIELD_REQUEST_ID "=%.*s", (int) request->request_id.size,
                        request->request_id.size > 0 ? (const char *) request->request_id.data : "");
        const char *fields[] = {
                RQ_MSG_ADMINISTERED, rq_log_field_text(client, sizeof client, RQ_FIELD_CLIENT, peer.text),
                NULL, NULL, NULL,
        };
        if (named)
                fields[2] = user;
        if (request->request_id.size > 0)
                fields[named ? 3 : 2] = id;
        if (status != 0)
                (void) snprintf(outcome, sizeof outcome, "answered with %u", status);
        rq_log_always(LOG_NOTICE, fields, "%s%s%.*s: %s", named ? user + sizeof RQ_FIELD_USER : "",
                      named ? " asked for " : "Somebody asked for ", (int) what.size, (const char *) what.data,
                      outcome);
}
