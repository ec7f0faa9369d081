#include "hrana/socket_state.h"

#include "base/cleanup.h"
#include "catalog.h"
#include "core/header_lines.h"
#include "hrana/node_response.h"
#include "hrana/results.h"
#include "server/fields.h"
#include "server/websocket_conn.h"

void socket_enter(client_socket *s) { s->depth++; }

void socket_leave(client_socket *s) {
        if (s->depth > 1)
                s->depth--;
        else
                s->on_leave(s);
}

bool socket_charge(const client_socket *s, quota_hold *hold, size_t size) {
        return budget_take(&s->hrana->proxy->buffers.memory, hold, s->scope.account, size);
}

bool socket_is_blocked(client_socket *s) {
        if (s->conn == NULL)
                return true;
        s->is_held |= http_conn_queued(s->conn) > HRANA_SOCKET_QUEUED_BYTES_MAX;
        return s->is_held;
}

void socket_end(client_socket *s, unsigned code, const char *why) {
        http_conn *conn = RQ_TAKE(s->conn, NULL);
        if (conn == NULL)
                return;
        http_conn_set_data(conn, NULL);
        http_conn_throttle(conn, false);
        websocket_close(conn, code, why);
        if (s->is_greeted) {
                const holder by = scope_holder(&s->scope, s->hrana->proxy);
                exchange_hold_output(conn, &by);
        }
}

void socket_end_refused(client_socket *s, const holding_loss *loss) {
        if (s->conn != NULL && http_conn_queued(s->conn) > HRANA_SOCKET_QUEUED_BYTES_MAX) {
                http_conn_set_data(s->conn, NULL);
                http_answer_cut(RQ_TAKE(s->conn, NULL));
        } else if (loss->error == ERROR_NO_DATABASE) {
                socket_end(s, WEBSOCKET_NORMAL, "the database was dropped");
        } else if (loss->status != 401 || !s->is_of_catalog) {
                socket_end(s, WEBSOCKET_NORMAL, "the users have changed: say hello again");
        } else {
                socket_end(s, WEBSOCKET_NORMAL,
                           loss->is_expired ? "the token has expired" : "these credentials were revoked");
        }
}

void socket_end_overloaded(client_socket *s, const char *why) {
        char name[TRAFFIC_NAME_BYTES], text[REFUSAL_BYTES];
        traffic_database_name(rq_buf_bytes(&s->scope.prefix),
                              header_value(rq_buf_bytes(&s->scope.fields), "x-namespace"), name);
        (void) snprintf(text, sizeof text, "%s (database %s %s)", why, name,
                        quota_is_neighbor(&s->hrana->proxy->buffers.memory.quota, s->scope.account)
                                ? "has only a reserve while others use up the memory"
                                : "has used up its share of memory; send less");
        socket_end(s, WEBSOCKET_TRY_LATER, strcmp(name, DEFAULT_DATABASE_NAME) == 0 ? why : text);
}

void socket_send(client_socket *s, rq_err r, rq_buf *message) {
        if (r < 0)
                socket_end(s, WEBSOCKET_TRY_LATER,
                           "a response could not be encoded: the request may have taken effect");
        else if (s->conn != NULL)
                websocket_send_buffer(s->conn, s->encoding == HRANA_JSON ? WEBSOCKET_TEXT : WEBSOCKET_BINARY, message);
}

void socket_respond(client_socket *s, const hrana_request *request, rq_bytes result) {
        RQ_CLEANUP(rq_buf_done) rq_buf message = {0};
        socket_send(s, hrana_message_response(&message, s->encoding, request, result), &message);
}

void socket_fail(client_socket *s, const hrana_request *request, rq_bytes error) {
        RQ_CLEANUP(rq_buf_done) rq_buf message = {0};
        socket_send(s, hrana_message_response_error(&message, s->encoding, request->id, error), &message);
}

void socket_refuse(client_socket *s, const hrana_request *request, const char *text) {
        RQ_CLEANUP(rq_buf_done) rq_buf error = {0};
        const rq_err r = hrana_error_append_text(&error, rq_bytes_text(text), "HRANA_PROTO_ERROR",
                                                 ERROR_INVALID_REQUEST);
        if (r >= 0)
                socket_fail(s, request, rq_buf_bytes(&error));
        else
                socket_send(s, r, &error);
}

rq_err socket_put_error(rq_buf *out, const call_response *response, const stream_failure *failure) {
        if (failure != NULL)
                return hrana_error_append_text(out, rq_bytes_text(failure->text), failure->code, failure->error);
        if (node_response_is_error(response->body))
                return rq_buf_append_bytes(out, response->body);
        rq_bytes rest = response->body;
        const rq_bytes line = field_take(&rest, '\n');
        const bool is_transient = response->status == 503 || response->status == 429;
        const char *code = response->error == ERROR_SQLITE_AUTH ? "SQLITE_AUTH" : "SQLITE_ERROR";
        return hrana_error_append_text(out, line.size > 0 ? line : rq_bytes_text("the node refused the request"),
                                       is_transient ? "SQLITE_BUSY" : code, response->error);
}
