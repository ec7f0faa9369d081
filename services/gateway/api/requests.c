/* The requests that this node works on, for an administrator: statements are shown as they were sent.
 *
 *   GET    /requests       all requests in work. A WebSocket is one, and so is each stream's current request
 *   DELETE /requests/ID    ends one
 */
#include <inttypes.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>

#include "api/hrana_socket.h"
#include "api/recheck.h"
#include "base/cleanup.h"
#include "base/clock.h"
#include "base/utf8.h"
#include "messages/statement.h"
#include "request/audit.h"
#include "request/endpoint.h"
#include "session/calls.h"

enum { SHOWN_BYTES = 1000, REQUESTS_MAX = 1000, NAME_BYTES = 24 };

/* The exchange with the connection that the request came on. NULL: ex is no client's request. */
static const exchange *connected(const exchange *ex) {
        if (ex->conn != NULL)
                return ex->endpoint != NULL ? ex : NULL;
        const bool is_of_stream = ex->op->request.kind == EXCHANGE_ANSWERS && ex->tally.requests > 0;
        return is_of_stream ? exchange_find(&ex->gw->exchanges, ex->admitted_id) : NULL;
}

/* Empty: it concerns none. */
static rq_bytes database_of(const exchange *client) {
        if (client->params.database_name.size > 0)
                return client->params.database_name;
        return rq_bytes_text(client->rule.kind == RULE_DATABASE ? DEFAULT_DATABASE_NAME : "");
}

static rq_bytes user_of(const exchange *ex) {
        return ex->identity != NULL ? rq_bytes_text(ex->identity->label) : rq_buf_bytes(&ex->user);
}

static const char *state_of(const exchange *ex) {
        switch (ex->state) {
        case EX_ACTIVE: return "receiving";
        case EX_HELD: return "waiting";
        default: return operation_phase_of(ex) == OP_STREAMING ? "answering" : "running";
        }
}

static void put_text(json_t *o, const char *name, rq_bytes text) {
        if (text.size == 0)
                return;
        text.size = text.size < SHOWN_BYTES ? text.size : SHOWN_BYTES;
        (void) json_object_set_new(o, name, json_stringn((const char *) text.data, utf8_valid_prefix(text)));
}

static void put_id(json_t *o, const char *name, uint64_t id) {
        (void) json_object_set_new(o, name, json_sprintf("%" PRIu64, id));
}

/* A step of a transaction, or of libSQL's protocol, has an exchange of its own, which works for the client's. */
static json_t *describe(const exchange *ex, uint64_t now_ns) {
        const exchange *client = connected(ex), *step = ex->state == EX_HELD ? call_of(ex) : NULL,
                       *worker = step != NULL ? step : ex;
        uint32_t streams;
        const bool is_socket = ex == client && hrana_socket_count_streams(ex, &streams);
        http_peer peer;
        size_t at = 0;
        rq_bytes sql = {0};
        json_t *o = json_object();
        http_conn_peer(client->conn, &peer);
        put_id(o, "id", ex->id);
        (void) json_object_set_new(o, "path", json_string(client->endpoint->route.path));
        put_text(o, "database", database_of(client));
        put_text(o, "branch", client->params.branch);
        put_text(o, "user", user_of(ex));
        put_text(o, "token_id", rq_bytes_text(ex->identity != NULL ? ex->identity->token.id : ""));
        put_text(o, "client", rq_bytes_text(peer.text));
        put_text(o, "request_id", http_conn_request(client->conn)->request_id);
        if (ex != client)
                put_id(o, "socket", client->id);
        if (is_socket)
                (void) json_object_set_new(o, "streams", json_integer(streams));
        (void) json_object_set_new(o, "seconds", json_real((double) (now_ns - ex->started_ns) / 1e9));
        (void) json_object_set_new(o, "state", json_string(is_socket ? "connected" : state_of(worker)));
        (void) json_object_set_new(o, "writes", json_boolean(worker->op->request.way == WAY_PROPOSE));
        (void) json_object_set_new(o, "statements", json_integer((json_int_t) ex->tally.statements));
        /* While the body comes, its last statement has no length yet. */
        if (worker->state != EX_ACTIVE && !worker->op->request.has_own_sql &&
            statements_next(rq_buf_bytes(&worker->op->request.statements), &at, &sql))
                put_text(o, "sql", sql);
        return o;
}

/* --- which are listed ------------------------------------------------------------------- */

typedef struct candidate {
        const exchange *ex;
        size_t rank; /* within its database */
} candidate;

static int compare(uint64_t x, uint64_t y) { return (x > y) - (x < y); }

/* Requests with statements come first, and among them the oldest. */
static int by_database(const void *a, const void *b) {
        const exchange *x = ((const candidate *) a)->ex, *y = ((const candidate *) b)->ex;
        return compare(x->params.database, y->params.database)
                       ?: compare(y->tally.statements > 0, x->tally.statements > 0)
                       ?: compare(x->started_ns, y->started_ns);
}

static int by_rank(const void *a, const void *b) {
        return compare(((const candidate *) a)->rank, ((const candidate *) b)->rank) ?: by_database(a, b);
}

/* Databases take turns, so that one with many requests hides no other's. */
static void list(exchange *own) {
        const exchange_pool *pool = &own->gw->exchanges;
        RQ_CLEANUP(rq_freep) candidate *found = calloc(pool->used_count, sizeof *found);
        const exchange *ex;
        size_t count = 0;
        if (found == NULL) {
                api_refuse_busy(own);
                return;
        }
        for (uint32_t cursor = 0; (ex = exchange_next(pool, &cursor)) != NULL;)
                if (ex != own && connected(ex) != NULL && !ex->op->request.waits_for_news) /* see GET /mirrors */
                        found[count++].ex = ex;
        qsort(found, count, sizeof *found, by_database);
        for (size_t i = 1; i < count; i++)
                if (found[i].ex->params.database == found[i - 1].ex->params.database)
                        found[i].rank = found[i - 1].rank + 1;
        qsort(found, count, sizeof *found, by_rank);

        const uint64_t now_ns = rq_clock_mono_ns();
        json_t *all = json_array();
        json_auto_t *root = json_pack("{s:o}", "requests", all);
        for (size_t i = 0; root != NULL && i < count && i < REQUESTS_MAX; i++)
                (void) json_array_append_new(all, describe(found[i].ex, now_ns));
        if (count > REQUESTS_MAX)
                (void) json_object_set_new(root, "omitted", json_integer((json_int_t) (count - REQUESTS_MAX)));
        api_answer_tree(own, root, JSON_REAL_PRECISION(6));
}

/* --- ending one ------------------------------------------------------------------------- */

/* The id at the end of the path; 0: there is none. */
static uint64_t asked_for(const exchange *ex) {
        const rq_bytes rest = exchange_path_after(ex, "/requests/");
        char text[NAME_BYTES] = "", *end;
        if (rest.size == 0 || rest.size >= sizeof text)
                return 0;
        memcpy(text, rest.data, rest.size);
        const uint64_t id = strtoull(text, &end, 10);
        return *end == '\0' ? id : 0;
}

static void audit_victim(const exchange *own, const exchange *ex) {
        const rq_bytes user = user_of(ex), database = database_of(connected(ex));
        char text[IDENTITY_LABEL_BYTES + DATABASE_NAME_BYTES_MAX + 96];
        (void) snprintf(text, sizeof text, "(%s of %.*s%s%.*s)", connected(ex)->endpoint->route.path,
                        user.size > 0 ? (int) user.size : -1,
                        user.size > 0 ? (const char *) user.data : "an anonymous client",
                        database.size > 0 ? " in the database " : "", (int) database.size,
                        (const char *) database.data);
        audit_detail(own, text);
}

static void complete(exchange *own) {
        static const failure_answer ended = { .status = 500, .error = ERROR_CANCELED,
                                              .text = "an administrator has ended this request, nothing was changed" };
        if (http_conn_request(own->conn)->method == METHOD_GET) {
                list(own);
                return;
        }
        exchange *ex = exchange_find(&own->gw->exchanges, asked_for(own));
        if (ex == NULL || ex == own || connected(ex) == NULL) {
                api_refuse(own, 404, ERROR_NOT_FOUND, "no such request: it has ended, or GET /requests never named it");
                return;
        }
        audit_victim(own, ex);
        if (request_end(ex, &ended))
                api_answer_empty(own, 200);
        else
                api_refuse(own, 409, ERROR_CONFLICT,
                           "this request can't be ended: it is a write that may be in the log already, or no "
                           "statement; its own time limit ends it");
}

const endpoint_functions requests_endpoint = { .complete = complete };
