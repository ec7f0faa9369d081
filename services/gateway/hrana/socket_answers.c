#include "hrana/socket_answers.h"

#include "base/cleanup.h"
#include "hrana/results.h"
#include "request/exchange.h"
#include "request/shares.h"
#include "server/websocket_conn.h"

enum { WAITING_BYTES_MAX = 128 * 1024 * 1024 }; /* so that one socket never uses up RESOURCE_BODY_BYTES */

void hrana_socket_pace(const hrana_socket *s) {
        http_conn_throttle(s->ex->conn, s->held || s->check != 0 || s->waiting >= HRANA_SOCKET_REQUESTS_MAX ||
                                                s->waiting_bytes >= WAITING_BYTES_MAX || s->ex->parsing != NULL);
}

bool hrana_socket_must_read(hrana_socket *s) {
        s->held |= http_conn_queued(s->ex->conn) > HRANA_SOCKET_QUEUED_BYTES_MAX;
        return s->held;
}

void hrana_socket_end(hrana_socket *s, unsigned code, const char *why) {
        http_conn *conn = s->ex->conn;
        exchange_free(s->ex);
        websocket_close(conn, code, why);
}

bool hrana_socket_take_input(hrana_socket *s) {
        return share_take_body(s->ex, s->frames.in.size - s->frames.at + s->frames.fragments.size + s->waiting_bytes +
                                              s->parsed_bytes + s->texts.bytes);
}

void hrana_socket_say(hrana_socket *s, rq_err r, rq_buf *message) {
        if (r >= 0)
                websocket_send_buffer(s->ex->conn, s->encoding == HRANA_JSON ? WEBSOCKET_TEXT : WEBSOCKET_BINARY,
                                      message);
        else
                hrana_socket_end(s, WEBSOCKET_TRY_LATER, "an answer can't be told: what the request did is not known");
}

void hrana_socket_respond(hrana_socket *s, const hrana_request *request, rq_bytes answer) {
        RQ_CLEANUP(rq_buf_done) rq_buf message = {0};
        hrana_socket_say(s, hrana_message_response(&message, s->encoding, request, answer), &message);
}

void hrana_socket_refuse(hrana_socket *s, const hrana_request *request, const char *text) {
        RQ_CLEANUP(rq_buf_done) rq_buf error = {0}, message = {0};
        rq_err r = hrana_error_append_text(&error, rq_bytes_text(text), "HRANA_PROTO_ERROR", ERROR_INVALID_REQUEST);
        if (r >= 0)
                r = hrana_message_response_error(&message, s->encoding, request->id, rq_buf_bytes(&error));
        hrana_socket_say(s, r, &message);
}
