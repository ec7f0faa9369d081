/* The requests that this node works on, for an administrator: statements are shown as they were sent.
 *
 *   GET    /requests       all requests in work
 *   DELETE /requests/ID    ends one
 */
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/clock.h"
#include "cluster/backend.h"
#include "messages/statement.h"
#include "request/endpoint.h"
#include "session/calls.h"

#define ENDED_TEXT "an administrator has ended this request, nothing was changed"

enum { SHOWN_BYTES = 1000, REQUESTS_MAX = 1000, NAME_BYTES = 24 };

static const char *state_of(const exchange *ex) {
        switch (ex->state) {
        case EX_RECEIVING: return "receiving";
        case EX_WAITING:
        case EX_HELD: return "waiting";
        case EX_SENT: return "running";
        case EX_STREAMING: return "answering";
        }
        return "";
}

/* A step of a transaction, or of libSQL's protocol, has an exchange of its own, which works for the client's. */
static json_t *describe(const exchange *ex, uint64_t now_ns) {
        const exchange *step = ex->state == EX_HELD ? call_of(ex) : NULL, *worker = step != NULL ? step : ex;
        http_peer peer;
        char id[NAME_BYTES];
        size_t at = 0;
        rq_bytes sql = {0};
        json_t *o = json_object();
        http_conn_peer(ex->conn, &peer);
        (void) snprintf(id, sizeof id, "%llu", (unsigned long long) ex->id);
        (void) json_object_set_new(o, "id", json_string(id));
        (void) json_object_set_new(o, "path", json_string(ex->endpoint->route.path));
        if (ex->params.database_name.size > 0)
                (void) json_object_set_new(o, "database", json_stringn((const char *) ex->params.database_name.data,
                                                                       ex->params.database_name.size));
        (void) json_object_set_new(o, "client", json_string(peer.text));
        (void) json_object_set_new(o, "seconds", json_real((double) (now_ns - ex->started_ns) / 1e9));
        (void) json_object_set_new(o, "state", json_string(state_of(worker)));
        (void) json_object_set_new(o, "writes", json_boolean(worker->op->way == WAY_PROPOSE));
        (void) json_object_set_new(o, "statements", json_integer(ex->op->statement_count));
        /* While the body comes, its last statement has no length yet. */
        if (worker->state != EX_RECEIVING && statements_next(rq_buf_bytes(&worker->op->statements), &at, &sql)) {
                size_t size = sql.size < SHOWN_BYTES ? sql.size : SHOWN_BYTES;
                while (size < sql.size && size > 0 && (sql.data[size] & 0xC0) == 0x80)
                        size--; /* no half character */
                (void) json_object_set_new(o, "sql", json_stringn((const char *) sql.data, size));
        }
        return o;
}

static void list(exchange *own) {
        const uint64_t now_ns = rq_clock_mono_ns();
        json_auto_t *root = json_object();
        json_t *all = json_array();
        exchange *ex;
        for (uint32_t cursor = 0; (ex = exchange_next(&own->gw->exchanges, &cursor)) != NULL;)
                if (ex != own && ex->conn != NULL && ex->endpoint != NULL && json_array_size(all) < REQUESTS_MAX)
                        (void) json_array_append_new(all, describe(ex, now_ns));
        (void) json_object_set_new(root, "requests", all);
        api_answer_tree(own, root, JSON_REAL_PRECISION(6));
}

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

static void complete(exchange *own) {
        const http_request *request = http_conn_request(own->conn);
        if (request->method == METHOD_GET) {
                list(own);
                return;
        }
        exchange *ex = exchange_find(&own->gw->exchanges, asked_for(own));
        if (ex == NULL || ex == own || ex->conn == NULL || ex->endpoint == NULL)
                api_refuse(own, 404, ERROR_NOT_FOUND, "no such request: it has ended, or GET /requests never named it");
        else if (backend_end(ex, ENDED_TEXT) || call_end(ex, ENDED_TEXT))
                api_answer_empty(own, 200);
        else
                api_refuse(own, 409, ERROR_CONFLICT,
                           "this request can't be ended: it is a write that may be in the log already, or no "
                           "statement; its own time limit ends it");
}

const endpoint_functions requests_endpoint = { .complete = complete };
