#include "hrana/socket.h"

#include "base/cleanup.h"
#include "base/clock.h"
#include "catalog.h"
#include "cluster/recheck.h"
#include "core/header_lines.h"
#include "core/query.h"
#include "database_mark.h"
#include "hrana/node_response.h"
#include "hrana/results.h"
#include "hrana/socket_streams.h"
#include "server/namespace.h"
#include "server/websocket_conn.h"

enum { TOKEN_BYTES_MAX = 4004 }; /* a little more than a node accepts, so that it names the limit */
enum { WAITING_BYTES_MAX = 16 * 1024 * 1024 }; /* of requests in the queues; then nothing more is read */

static const char no_memory[] = "rq-proxy could not buffer this message, try again";

/* Sends a pipeline without requests. Its status tells whether the node accepts the header lines and the URL. */
static rq_err start_check(client_socket *s, stream_call_done *done) {
        rq_buf members = {0};
        s->check.done = done;
        const rq_err r = rq_buf_append_text(&members, "\"requests\":[]");
        return r < 0 ? r : stream_call_start(&s->check, &(stream_position) {0}, false, REQUEST_READS, &members);
}

/* --- hello ------------------------------------------------------------------------------ */

/* Nodes before version 0.6 give no reason. */
static void explain_denial(const call_response *response, char text[static REFUSAL_BYTES]) {
        const rq_bytes reason = response->error == ERROR_FORBIDDEN
                                        ? rq_bytes_text("the user lacks that permission. Add it in the -auth file")
                                        : header_value(response->fields, "x-rq-reason");
        (void) snprintf(text, REFUSAL_BYTES, "no user with the permission query has this token%s%.*s",
                        reason.size > 0 ? ": " : "", (int) reason.size,
                        reason.size > 0 ? (const char *) reason.data : "");
}

static void refuse_hello(client_socket *s, const call_response *response, const stream_failure *failure) {
        char text[REFUSAL_BYTES];
        const stream_failure unauthorized = { 401, ERROR_UNAUTHORIZED, "AUTH_JWT_INVALID", text };
        static const stream_failure slowed = {
                429, ERROR_RATE_LIMITED, "SQLITE_BUSY",
                "too many wrong passwords for this user from this address, wait, and try again",
        };
        RQ_CLEANUP(rq_buf_done) rq_buf error = {0};
        RQ_CLEANUP(rq_buf_done) rq_buf message = {0};
        const bool is_transient = failure != NULL || response->status == 503 || response->status == 429;
        if (failure == NULL && response->status == 401) {
                explain_denial(response, text);
                failure = &unauthorized;
        } else if (failure == NULL && response->status == 429) {
                failure = &slowed;
        }
        rq_err r = socket_put_error(&error, response, failure);
        if (r >= 0)
                r = hrana_message_hello_error(&message, s->encoding, rq_buf_bytes(&error));
        socket_send(s, r, &message);
        socket_end(s, is_transient ? WEBSOCKET_TRY_LATER : WEBSOCKET_NORMAL, "");
}

/* As on a node, a socket never follows a name to a newer database. */
static void bind_database(client_socket *s, const call_response *response) {
        stream_position start = {0};
        if (s->start.baton[0] == '\0' && !s->scope.is_session_url && node_response_baton(response->body, start.baton) &&
            database_mark_of(rq_bytes_text(start.baton)) != 0 && baton_is_portable(start.baton))
                s->start = start;
}

static void on_client_lost(holding *h, const holding_loss *loss) {
        client_socket *s = h->arg;
        socket_enter(s);
        socket_end_refused(s, loss);
        socket_leave(s);
}

/* An idle socket has no connection to a node that could close it. */
static void hold(client_socket *s, const call_response *response) {
        static const holding_kind of_socket = { .end = on_client_lost, .needs_query = true };
        const holder by = scope_holder(&s->scope, s->hrana->proxy);
        holding_take(&s->ex.holding, &of_socket, s, &by);
        s->ex.holding.database = database_mark_of(rq_bytes_text(s->start.baton));
        s->is_of_catalog = recheck_note_expiry(s->ex.holding.of, response);
}

/* The credentials come with the hello, so only now does the socket count for its database. */
static void greet(client_socket *s, const call_response *response) {
        RQ_CLEANUP(rq_buf_done) rq_buf message = {0};
        char text[REFUSAL_BYTES];
        const quota *full = http_conn_claim(s->conn, response->owner);
        s->scope.account = response->owner;
        s->is_greeted = full == NULL;
        if (full != NULL) {
                (void) scope_refusal(&s->scope, resource_table[full->resource].refusal, full, text);
                refuse_hello(s, NULL, &(stream_failure) { 503, ERROR_OVERLOADED, "SQLITE_BUSY", text });
                return;
        }
        (void) socket_charge(s, &s->own_bytes, s->own_bytes.amount);
        bind_database(s, response);
        hold(s, response);
        socket_send(s, hrana_message_hello_ok(&message, s->encoding), &message);
}

static void on_hello_checked(void *arg, const call_response *response, const stream_failure *failure) {
        client_socket *s = arg;
        socket_enter(s);
        s->is_greeted = false;
        if (failure == NULL && response->status == 200)
                greet(s, response);
        else
                refuse_hello(s, response, failure);
        socket_leave(s);
}

/* A token must not add header lines. The replacements mean the same to a node: it ignores whitespace around a token,
 * and refuses any other such byte. */
static rq_err put_authorization(rq_buf *fields, rq_bytes token) {
        char text[TOKEN_BYTES_MAX];
        const size_t size = token.size < sizeof text ? token.size : sizeof text;
        for (size_t i = 0; i < size; i++) {
                const uint8_t c = token.data[i];
                text[i] = (char) (c == '\t' || c == '\r' || c == '\n' ? ' ' : c < ' ' || c > '~' ? '?' : c);
        }
        return size > 0 ? rq_buf_printf(fields, "Authorization: Bearer %.*s\r\n", (int) size, text) : RQ_OK;
}

static void take_hello(client_socket *s, rq_bytes token) {
        holding_release(&s->ex.holding);
        s->scope.accepted_us = rq_clock_mono_us();
        header_remove(&s->scope.fields, "authorization");
        const rq_err r = put_authorization(&s->scope.fields, token);
        if (r < 0 || start_check(s, on_hello_checked) < 0)
                socket_end_overloaded(s, no_memory);
}

/* --- messages --------------------------------------------------------------------------- */

/* Owns what the thread reads, because the socket may end first. */
typedef struct large_input {
        socket_input in;
        client_socket *socket; /* not valid once the workspace is abandoned; the stored SQL then belongs to this */
        client_budget *budget;
        rq_buf frames;
        quota_hold memory;
} large_input;

static void take_input(client_socket *s, socket_input *in) {
        const hrana_message *message = &in->message;
        if (!in->is_parsed && in->space.err == RQ_ETOOBIG)
                socket_end(s, WEBSOCKET_TOO_BIG, "a message has too many values: send fewer at a time");
        else if (!in->is_parsed || (message->kind == HRANA_HELLO && in->space.err < 0))
                socket_end_overloaded(s, no_memory);
        else if (!in->is_readable)
                socket_end(s, WEBSOCKET_AGAINST_PROTOCOL,
                           s->encoding == HRANA_JSON ? "a message isn't JSON" : "a message isn't Protobuf");
        else if (message->kind == HRANA_HELLO)
                take_hello(s, message->token);
        else if (message->kind == HRANA_UNKNOWN || !s->is_greeted)
                socket_end(s, WEBSOCKET_AGAINST_PROTOCOL,
                           s->is_greeted ? "a message is a hello or a request" : "the first message is a hello");
        else
                socket_streams_take(s, in);
        rq_buf_done(&in->content);
}

static void on_converted(workspace *w) {
        RQ_CLEANUP(rq_freep) large_input *large = RQ_LIST_ENTRY(w, large_input, in.space);
        client_socket *s = large->socket;
        rq_buf_done(&large->frames);
        budget_release(large->budget, &large->memory);
        if (w->is_abandoned) {
                hrana_texts_done(&large->in.texts);
                rq_buf_done(&large->in.content);
                return;
        }
        socket_enter(s);
        s->converting = NULL;
        take_input(s, &large->in);
        socket_leave(s);
}

static void queue_input(client_socket *s, const socket_input *in) {
        large_input *large = malloc(sizeof *large);
        rq_buf frames;
        if (large == NULL || websocket_detach(&s->frames, in->text, &frames) < 0) {
                free(large);
                socket_end_overloaded(s, no_memory);
                return;
        }
        *large = (large_input) { .in = *in, .socket = s, .budget = &s->hrana->proxy->buffers.memory, .frames = frames };
        (void) socket_charge(s, &s->frame_bytes, websocket_shrink(&s->frames));
        budget_charge(large->budget, &large->memory, s->scope.account, sizeof *large + frames.size);
        s->converting = large;
        workspace_queue(&large->in.space, &s->hrana->converter, s->scope.account);
}

static void take_message(client_socket *s, rq_bytes text) {
        socket_input in = { .space = { .run = socket_input_convert, .done = on_converted, .source_bytes = text.size },
                            .encoding = s->encoding, .text = text, .texts = s->texts };
        if (workspace_try(&in.space))
                take_input(s, &in);
        else
                queue_input(s, &in);
}

static void take_frame(client_socket *s, websocket_kind kind, rq_bytes text) {
        if (kind == WEBSOCKET_PING)
                websocket_send(s->conn, WEBSOCKET_PONG, text);
        else if (kind == WEBSOCKET_CLOSE)
                socket_end(s, WEBSOCKET_NORMAL, "");
        else if (kind == (s->encoding == HRANA_JSON ? WEBSOCKET_TEXT : WEBSOCKET_BINARY))
                take_message(s, text);
        else if (kind != WEBSOCKET_PONG)
                socket_end(s, WEBSOCKET_AGAINST_PROTOCOL,
                           s->encoding == HRANA_JSON ? "messages are text" : "messages are binary");
}

static bool takes_messages(client_socket *s) {
        return !socket_is_blocked(s) && s->check.call == NULL && s->converting == NULL &&
               s->waiting_count < HRANA_SOCKET_REQUESTS_MAX && s->waiting_bytes.amount < WAITING_BYTES_MAX;
}

static size_t unread_bytes(const client_socket *s) {
        return s->frames.in.size - s->frames.at + s->frames.fragments.size;
}

static void take_frames(client_socket *s) {
        websocket_kind kind;
        rq_bytes text;
        int r = 0;
        while (takes_messages(s) &&
               (r = websocket_next(&s->frames, s->is_greeted ? SPOOL_BYTES_MAX : HRANA_HELLO_BYTES_MAX, &kind,
                                   &text)) > 0)
                take_frame(s, kind, text);
        if (r == RQ_ETOOBIG)
                socket_end(s, WEBSOCKET_TOO_BIG,
                           s->is_greeted ? "a message is larger than 64 MiB"
                                         : "the first message is larger than 4 KiB");
        else if (r < 0 && r != RQ_ENOMEM)
                socket_end(s, WEBSOCKET_AGAINST_PROTOCOL, "a frame is malformed");
        else if (r < 0 || !socket_charge(s, &s->frame_bytes, websocket_shrink(&s->frames)))
                socket_end_overloaded(s, no_memory);
}

/* --- the connection --------------------------------------------------------------------- */

static void free_socket(client_socket *s) {
        socket_streams_end(s);
        stream_call_cancel(&s->check);
        holding_release(&s->ex.holding);
        (void) socket_charge(s, &s->frame_bytes, 0);
        (void) socket_charge(s, &s->text_bytes, 0);
        (void) socket_charge(s, &s->own_bytes, 0);
        rq_list_remove(&s->node);
        if (s->converting != NULL)
                workspace_abandon(&s->converting->in.space);
        else
                hrana_texts_done(&s->texts);
        websocket_done(&s->frames);
        scope_done(&s->scope);
        free(s);
}

static bool is_idle(const client_socket *s) {
        return s->check.call == NULL && s->converting == NULL && unread_bytes(s) == 0 && socket_streams_are_idle(s);
}

static void on_leave(client_socket *s) {
        if (s->is_upgraded) {
                take_frames(s);
                if (s->hrana->is_closed || (s->hrana->stopping && is_idle(s)))
                        socket_end(s, WEBSOCKET_GOING_AWAY, "rq-proxy is stopping");
                if (s->conn != NULL)
                        http_conn_throttle(s->conn, !takes_messages(s));
        }
        s->depth = 0;
        if (s->conn == NULL)
                free_socket(s);
}

static void upgrade(client_socket *s) {
        s->is_upgraded = true;
        websocket_upgrade(s->conn, s->protocol);
}

static http_conn *detach(client_socket *s) {
        http_conn_set_data(s->conn, NULL);
        return RQ_TAKE(s->conn, NULL);
}

/* A node refuses a foreign origin or a bad parameter before it looks at credentials. Other refusals are for hello. */
static void on_handshake_checked(void *arg, const call_response *response, const stream_failure *failure) {
        client_socket *s = arg;
        socket_enter(s);
        if (failure != NULL)
                http_refuse(detach(s), 503, ERROR_UNAVAILABLE, failure->text);
        else if (response->status == 400 || response->status == 403)
                (void) exchange_respond(s->hrana->proxy, detach(s), response, response->body, (rq_bytes) {0});
        else
                upgrade(s);
        socket_leave(s);
}

static void on_complete(exchange *ex) {
        client_socket *s = (client_socket *) ex;
        const origin_fields *page = &http_conn_request(s->conn)->page;
        socket_enter(s);
        if (page->origin.size == 0 && page->fetch_site.size == 0 && s->scope.query.size == 0)
                upgrade(s);
        else if (start_check(s, on_handshake_checked) < 0)
                exchange_refuse(s->hrana->proxy, detach(s), RQ_ENOMEM);
        socket_leave(s);
}

static void on_body(exchange *ex, rq_bytes piece) {
        client_socket *s = (client_socket *) ex;
        socket_enter(s);
        if (s->is_upgraded && websocket_take(&s->frames, piece) < 0)
                socket_end_overloaded(s, no_memory);
        socket_leave(s);
}

static void on_drained(exchange *ex) {
        client_socket *s = (client_socket *) ex;
        socket_enter(s);
        if (RQ_TAKE(s->is_held, false))
                socket_streams_resume(s);
        socket_leave(s);
}

static void on_gone(exchange *ex) {
        client_socket *s = (client_socket *) ex;
        socket_enter(s);
        s->conn = NULL;
        socket_leave(s);
}

/* A node takes a WebSocket's credentials from hello alone. It checks the origin of a POST, as of a handshake, only if
 * the request has no Content-Type. A key would make all requests of the socket count as one. */
static void remove_handshake_fields(client_socket *s) {
        static const char *const names[] = { "authorization", "content-type", "idempotency-key" };
        for (size_t i = 0; i < sizeof names / sizeof names[0]; i++)
                header_remove(&s->scope.fields, names[i]);
}

static bool has_known_path(const traffic *t) {
        char plain[32];
        rq_bytes path, query;
        query_split(t->target, &path, &query);
        path = rq_bytes_of(path.data + t->prefix.size, path.size - t->prefix.size);
        const rq_bytes decoded = query_decode(path, plain, sizeof plain);
        return (decoded.size > 0 || path.size == 0) && namespace_is_socket_path(decoded);
}

void socket_begin(hrana_proxy *h, http_conn *conn, const traffic *t) {
        static const exchange_events events = {
                .on_body = on_body, .on_complete = on_complete, .on_drained = on_drained, .on_gone = on_gone,
        };
        const char *protocol = hrana_socket_protocol(http_conn_request(conn)->websocket_protocols);
        if (protocol == NULL) {
                http_refuse(conn, 400, ERROR_INVALID_REQUEST,
                            "this path is for WebSockets that speak hrana3-protobuf, hrana3, hrana2 or hrana1");
                return;
        }
        if (!has_known_path(t)) {
                http_refuse(conn, 404, ERROR_NOT_FOUND, NAMESPACE_SOCKET_PATH_TEXT);
                return;
        }
        client_socket *s = malloc(sizeof *s);
        if (s == NULL) {
                exchange_refuse(h->proxy, conn, RQ_ENOMEM);
                return;
        }
        *s = (client_socket) {
                .ex = { .events = &events }, .hrana = h, .conn = conn, .on_leave = on_leave, .protocol = protocol,
                .encoding = hrana_socket_encoding(protocol), .check = { .hrana = h, .scope = &s->scope, .arg = s },
        };
        rq_list_init(&s->streams);
        rq_list_append(&h->sockets, &s->node);
        rq_err r = scope_init(&s->scope, conn, t);
        if (r >= 0 && !socket_charge(s, &s->own_bytes, sizeof *s + scope_size(&s->scope) + TOKEN_BYTES_MAX))
                r = RQ_EFULL;
        if (r < 0) {
                free_socket(s);
                exchange_refuse(h->proxy, conn, r);
                return;
        }
        remove_handshake_fields(s);
        http_conn_set_data(conn, &s->ex);
}

void socket_close_idle(hrana_proxy *h) {
        for (rq_list *node = h->sockets.next, *next; node != &h->sockets; node = next) {
                client_socket *s = RQ_LIST_ENTRY(node, client_socket, node);
                next = node->next;
                socket_enter(s);
                socket_leave(s);
        }
}
