#include "request/audit.h"

#include <stdio.h>
#include <strings.h>

#include "auth/denial_quota.h"
#include "base/sql_shape.h"
#include "core/basic_auth.h"
#include "log/log.h"
#include "log/log_fields.h"
#include "messages/statement.h"
#include "request/endpoint.h"

enum {
        BODY_BYTES_SHOWN = 200,
        NAME_BYTES_SHOWN = IDENTITY_LABEL_BYTES - 1,
        ADMINISTERS = RQ_MAY_ALL | RQ_MAY_REMOVE | RQ_MAY_LOAD | RQ_MAY_SNAPSHOT | RQ_MAY_LEADER_OPS |
                      RQ_MAY_PROMOTE | RQ_MAY_DEMOTE | RQ_MAY_ACCESS,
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

/* The watched text begins with the user's name, after its size in one byte. */
static void watch_name(http_conn *conn, rq_bytes name) {
        const uint8_t size = (uint8_t) (name.size < NAME_BYTES_SHOWN ? name.size : NAME_BYTES_SHOWN);
        http_conn_watch(conn, rq_bytes_of(&size, 1));
        if (size > 0)
                http_conn_watch(conn, rq_bytes_of(name.data, size));
}

static void watch_start_of(http_conn *conn, rq_bytes text) {
        http_conn_watch(conn, text.size > BODY_BYTES_SHOWN ? rq_bytes_of(text.data, BODY_BYTES_SHOWN) : text);
}

void audit_begin(const gateway *gw, http_conn *conn, const endpoint *e, const identity *who, const params *p,
                 rq_bytes path) {
        basic_auth auth;
        if (!is_told(conn, &e->route))
                return;
        if (who != NULL)
                watch_name(conn, rq_bytes_text(who->label));
        else if (access_has_file(gw->access) && basic_auth_parse(http_conn_request(conn)->authorization, &auth))
                watch_name(conn, auth.user);
        else
                watch_name(conn, (rq_bytes) {0});
        explicit_bzero(&auth, sizeof auth);
        http_conn_watch(conn, rq_bytes_text(method_of(conn)));
        if (p->database_name.size > 0) {
                http_conn_watch(conn, rq_bytes_text(DATABASES_PATH));
                http_conn_watch(conn, p->database_name);
        }
        watch_start_of(conn, path);
        if (p->table.size > 0) {
                http_conn_watch(conn, rq_bytes_text("?table="));
                watch_start_of(conn, p->table);
        }
}

void audit_body(const exchange *ex) {
        /* The body of a request for pages has sums, which nobody can read. That of /access may have a password. */
        if (ex->body.size == 0 || http_conn_watched(ex->conn).size == 0 ||
            ex->endpoint->route.needs == RQ_MAY_BACKUP || (ex->endpoint->route.needs & RQ_MAY_ACCESS) != 0)
                return;
        http_conn_watch(ex->conn, rq_bytes_text(" "));
        watch_start_of(ex->conn, rq_buf_bytes(&ex->body));
}

static void log_request(const http_conn *conn, const char *outcome) {
        const http_request *request = http_conn_request(conn);
        const rq_bytes watched = http_conn_watched(conn);
        const size_t name_size = watched.size > 0 && watched.data[0] < watched.size ? watched.data[0] : 0;
        const rq_bytes what = watched.size > 0 ? rq_bytes_of(watched.data + 1 + name_size, watched.size - 1 - name_size)
                                               : rq_bytes_text("");
        char user[sizeof RQ_FIELD_USER + IDENTITY_LABEL_BYTES], client[sizeof RQ_FIELD_CLIENT + HTTP_PEER_BYTES],
                id[sizeof RQ_FIELD_REQUEST_ID + HTTP_REQUEST_ID_BYTES_MAX + 1];
        http_peer peer;
        const bool named = name_size > 0;
        (void) snprintf(user, sizeof user, RQ_FIELD_USER "=%.*s", (int) name_size,
                        named ? (const char *) watched.data + 1 : "");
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
        rq_log_always(LOG_NOTICE, fields, "%s requested %.*s: %s",
                      named ? user + sizeof RQ_FIELD_USER : "An anonymous client", (int) what.size,
                      (const char *) what.data, outcome);
}

void audit_on_answer(void *arg, http_conn *conn, unsigned status) {
        char outcome[48] = "the client disconnected before the response";
        (void) arg;
        if (status != 0)
                (void) snprintf(outcome, sizeof outcome, "status %u", status);
        log_request(conn, outcome);
}

/* The error's text is left out, because it may quote the client's data. */
void audit_failure(http_conn *conn) {
        if (http_conn_watched(conn).size > 0)
                log_request(conn, "failed (status 200 with an error in the response)");
        http_conn_unwatch(conn);
}

/* --- users of the catalog --------------------------------------------------------------- */

typedef struct origin {
        char user[sizeof RQ_FIELD_USER + IDENTITY_LABEL_BYTES], client[sizeof RQ_FIELD_CLIENT + HTTP_PEER_BYTES];
        char text[IDENTITY_LABEL_BYTES + TOKEN_ID_DIGITS + HTTP_PEER_BYTES + 32]; /* "alice (token 9f…) from …" */
        const char *fields[5];   /* the first two are the caller's */
} origin;

/* A step of a session has no connection of its own. */
static void describe_origin(const identity *who, const http_conn *conn, origin *o) {
        http_peer peer = {0};
        if (conn != NULL)
                http_conn_peer(conn, &peer);
        o->fields[2] = rq_log_field_text(o->user, sizeof o->user, RQ_FIELD_USER, who->label);
        o->fields[3] = conn != NULL ? rq_log_field_text(o->client, sizeof o->client, RQ_FIELD_CLIENT, peer.text) : NULL;
        o->fields[4] = NULL;
        (void) snprintf(o->text, sizeof o->text, "%s (%s%s)%s%s", who->label,
                        who->kind == IDENTITY_TOKEN ? "token " : who->kind == IDENTITY_JWT ? "JWT" : "password",
                        who->token.id, conn != NULL ? " from " : "", peer.text);
}

void audit_denial_of(gateway *gw, const identity *who, const http_conn *conn, rq_bytes text) {
        char shown[FAILURE_TEXT_BYTES];
        origin o;
        gw->metrics.http.auth_fail++;
        if (!denial_quota_take(gw->denials, who->label, who->name))
                return;
        describe_origin(who, conn, &o);
        o.fields[1] = RQ_MSG_ACCESS_DENIED;
        const size_t size = text.size < sizeof shown ? text.size : sizeof shown;
        for (size_t i = 0; i < size; i++) /* a table's name is the client's text */
                shown[i] = text.data[i] >= ' ' ? (char) text.data[i] : '?';
        rq_log_always(LOG_WARNING, o.fields + 1, "Denied to %s: %.*s", o.text, (int) size, shown);
}

/* The statements of sessions run in exchanges without a connection. NULL: the client has left. */
static const http_conn *client_of(const exchange *ex) {
        const exchange *admitted = exchange_find(&ex->gw->exchanges, ex->admitted_id);
        return admitted != NULL ? admitted->conn : NULL;
}

void audit_denial(const exchange *ex, rq_bytes text) { audit_denial_of(ex->gw, ex->identity, client_of(ex), text); }

/* How the messages begin that refuse a pragma to every user. A session provokes one to learn the database's setting. */
static const char not_a_denial[] = "PRAGMA ";

/* The next message with the code SQLITE_AUTH; *rest moves past it. Empty: there is none. The store writes a statement's
 * message just before its code (proto/README.md, Results). */
static rq_bytes take_refusal(rq_bytes *rest) {
        const rq_bytes result = *rest;
        static const char code[] = "\"SQLITE_AUTH\"", member[] = "\"error\":";
        const uint8_t *end = result.size > 0 ? memmem(result.data, result.size, code, strlen(code)) : NULL;
        const uint8_t *text = NULL;
        if (end == NULL)
                return (rq_bytes) {0};
        *rest = rq_bytes_of(end + strlen(code), result.size - (size_t) (end - result.data) - strlen(code));
        for (const uint8_t *at = result.data; (at = memmem(at, (size_t) (end - at), member, strlen(member))) != NULL;)
                text = at += strlen(member);
        if (text == NULL || (text = memchr(text, '"', (size_t) (end - text))) == NULL)
                return rq_bytes_text(not_a_denial); /* a value, or the extended code of the message before */
        size_t size = 1;
        while (text + size < end && text[size] != '"')
                size += text[size] == '\\' ? 2 : 1;
        return rq_bytes_of(text + 1, size - 1);
}

void audit_denied_statement(const exchange *ex, rq_bytes result) {
        rq_bytes text;
        do
                text = take_refusal(&result);
        while (text.size >= strlen(not_a_denial) && memcmp(text.data, not_a_denial, strlen(not_a_denial)) == 0);
        if (text.size > 0)
                audit_denial(ex, text);
}

void audit_statements(const exchange *ex, rq_bytes run) {
        char shape[SQL_SHAPE_BYTES_MAX], field[sizeof RQ_FIELD_STATEMENT + SQL_SHAPE_BYTES_MAX];
        rq_bytes sql;
        origin o;
        describe_origin(ex->identity, client_of(ex), &o);
        o.fields[0] = RQ_MSG_STATEMENT_AUDITED;
        for (size_t at = 0; statements_next(run, &at, &sql);) {
                sql_shape(sql, shape);
                o.fields[1] = rq_log_field_text(field, sizeof field, RQ_FIELD_STATEMENT, shape);
                rq_log_always(LOG_NOTICE, o.fields, "Statement of %s in the database %s: %s", o.text,
                              ex->rights->name.text, shape);
        }
}
