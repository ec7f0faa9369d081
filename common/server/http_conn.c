#include "server/http_conn.h"

#include <stdlib.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/cleanup.h"
#include "base/clock.h"
#include "server/http_encoding.h"
#include "server/http_requests.h"
#include "server/http_state.h"

const http_request *http_conn_request(const http_conn *conn) { return &conn->request; }
void http_conn_watch(http_conn *conn, rq_bytes what) { (void) rq_buf_append_bytes(&conn->watched, what); }
rq_bytes http_conn_watched(const http_conn *conn) { return rq_buf_bytes(&conn->watched); }
void http_conn_unwatch(http_conn *conn) { conn->watched.size = 0; }

void http_conn_add_warning(http_conn *conn, rq_bytes field) { (void) rq_buf_append_bytes(&conn->warnings, field); }
rq_bytes http_conn_warnings(const http_conn *conn) { return rq_buf_bytes(&conn->warnings); }
void http_conn_count_as(http_conn *conn, unsigned place) { conn->request.counted_as = place; }
void http_conn_omit_latency(http_conn *conn) { conn->request.omits_latency = true; }
void http_conn_set_data(http_conn *conn, void *data) { conn->data = data; }
void *http_conn_data(const http_conn *conn) { return conn->data; }
size_t http_conn_queued(const http_conn *conn) { return transport_queued(&conn->transport); }
void http_conn_keep_on_eof(http_conn *conn) {
        if (conn->eof && !conn->keep_on_eof && conn->state == CONN_WAIT && transport_queued(&conn->transport) == 0)
                wheel_cancel(&conn->server->deadlines, &conn->deadline); /* HTTP_EOF_GRACE_MS */
        conn->keep_on_eof = true;
}

static void on_reset(void *arg) { conn_lost(arg); }

/* A closed socket looks like a half-closed one until it gets data, which it answers with a reset. Every response begins
 * with the same byte, so that can be sent early. */
static void probe_for_close(http_conn *conn) {
        if (!conn->detects_close || !conn->eof || conn->state != CONN_WAIT || conn->answer != ANSWER_NONE ||
            conn->sent_first_byte || rq_buf_append_text(transport_out(&conn->transport), "H") < 0)
                return;
        conn->sent_first_byte = true;
        transport_watch_reset(&conn->transport, on_reset);
        server_dirty(conn->server, conn);
}

void http_conn_detect_close(http_conn *conn) {
        conn->detects_close = true;
        probe_for_close(conn);
}

void http_conn_take_any_size(http_conn *conn) {
        conn->any_size = true;
        encoding_leave_body(conn);
}

/* How long the client may be silent from now on. An upgraded connection is probed early, so that proxies keep it open,
 * and is closed after twice the idle timeout in all. */
static uint64_t silence_allowed_us(const http_conn *conn) {
        const uint64_t idle_us = conn->server->limits.idle_timeout_us;
        if (conn->probe == NULL)
                return idle_us;
        const uint64_t probe_us = idle_us < HTTP_PROBE_US ? idle_us : HTTP_PROBE_US;
        return conn->probed ? 2 * idle_us - probe_us : probe_us;
}

void http_conn_throttle(http_conn *conn, bool throttled) {
        if (throttled == conn->throttled || conn->state == CONN_DEAD)
                return;
        conn->throttled = throttled;
        if (throttled) {
                transport_want_read(&conn->transport, false);
                wheel_cancel(&conn->server->deadlines, &conn->deadline);
        } else if (conn->state == CONN_BODY && !conn->eof) {
                transport_want_read(&conn->transport, true);
                conn->progress_bytes = conn->body_bytes > 0 ? conn->body_bytes : 1;
                server_set_deadline(conn->server, conn, silence_allowed_us(conn));
        }
}

bool conn_is_lingering(const http_conn *conn) { return conn->linger_after && conn->answer == ANSWER_DONE; }

bool conn_wants_input(const http_conn *conn) {
        /* A client that doesn't read answers gets no further ones. */
        const bool takes_requests = (conn->state == CONN_IDLE || conn->state == CONN_HEADERS) &&
                                    transport_queued(&conn->transport) < HTTP_QUEUE_LOW_BYTES;
        return !conn->held && (takes_requests || conn->state == CONN_BODY);
}

void http_conn_upgrade(http_conn *conn, rq_bytes head, const char *probe) {
        conn->probe = probe;
        conn->probed = conn->chunked = conn->no_body = false;
        conn->close_after = conn->linger_after = true; /* the client may be sending when it is told why it ends */
        conn->state = CONN_BODY;
        conn->answer = ANSWER_STREAMING;
        server_set_deadline(conn->server, conn, silence_allowed_us(conn));
        http_answer_piece(conn, head);
}

void http_conn_peer(const http_conn *conn, http_peer *ret_peer) {
        *ret_peer = (http_peer) {0};
        transport_peer(&conn->transport, ret_peer->key, ret_peer->text);
}

rq_bytes http_peer_host(const http_peer *peer) {
        const char *colon = strrchr(peer->text, ':');
        const size_t brackets = peer->text[0] == '[';
        return colon != NULL ? rq_bytes_of(peer->text + brackets, (size_t) (colon - peer->text) - 2 * brackets)
                             : rq_bytes_text(peer->text);
}

uint64_t http_conn_silence_us(const http_conn *conn) { return transport_silence_us(&conn->transport); }

void http_peer_of(const char *address, http_peer *ret_peer) {
        *ret_peer = (http_peer) {0};
        transport_peer_of(address, ret_peer->key, ret_peer->text);
}

/* --- states ----------------------------------------------------------------- */

void conn_set_idle(http_conn *conn, bool idle) {
        if (idle == conn->is_idle)
                return;
        conn->is_idle = idle;
        if (idle)
                rq_list_append(&conn->server->idle, &conn->idle_node);
        else
                rq_list_remove(&conn->idle_node);
}

/* Tells the handlers, once, that there is nobody to answer to. */
void conn_tell_gone(http_conn *conn) {
        if (!conn->told || conn->answer == ANSWER_DONE)
                return;
        conn->told = false;
        conn->server->metrics->clients_gone++;
        conn->server->handlers.on_gone(conn->server->handlers.arg, conn);
        conn->data = NULL;
}

void conn_lost(http_conn *conn) {
        if (conn->state == CONN_DEAD)
                return;
        /* Without chunks the end of the connection is the end of the answer, and half of one would look whole. */
        if (!conn->chunked && conn->probe == NULL &&
            (conn->answer == ANSWER_STREAMING || transport_queued(&conn->transport) > 0))
                transport_cut(&conn->transport);
        conn_tell_gone(conn);
        if (conn->watched.size > 0) {
                conn->server->handlers.on_answer(conn->server->handlers.arg, conn, 0);
                rq_buf_done(&conn->watched);
        }
        conn->state = CONN_DEAD;
        claims_remove(conn);
        conn_set_idle(conn, false);
        transport_want_read(&conn->transport, false);
        server_dirty(conn->server, conn);
}

void conn_become_idle(http_conn *conn) {
        conn->state = CONN_IDLE;
        conn->answer = ANSWER_NONE;
        conn->told = false;
        conn->data = NULL;
        requests_forget(conn);
        conn_set_idle(conn, true);
        server_set_deadline(conn->server, conn,
                            conn->server->stopping ? HTTP_STOP_GRACE_US : silence_allowed_us(conn));
        /* More may wait in pending, or the end of the stream was seen. */
        if (conn->pending.size > conn->pending_at || conn->eof)
                server_dirty(conn->server, conn);
        else if (!conn->transport.reading)
                transport_want_read(&conn->transport, true);
}

/* Decides whether the connection must end because of a body that nobody wants. A client that waits
 * for "100 Continue" may send its body or not, and the next request could not be told from it. A
 * long body is not waited for either. */
void conn_before_answer(http_conn *conn) {
        const http_request *request = &conn->request;
        http_conn_throttle(conn, false);
        bool rest_comes = conn->state == CONN_BODY && request->has_body;
        if (rest_comes &&
            (conn->expects_continue ||
             (request->has_length && request->content_length - conn->body_bytes > HTTP_DISCARD_BYTES_MAX)))
                conn->close_after = true;
        if (rest_comes && conn->close_after)
                conn->linger_after = true;
        conn->expects_continue = false;
}

/* The answer is complete, as far as the handlers are concerned. */
void conn_answered(http_conn *conn) {
        const http_request *request = &conn->request;
        rq_assert(conn->answer != ANSWER_DONE);
        if (request->counted_as != 0 && !request->omits_latency && conn->probe == NULL)
                rq_histogram_add(&conn->server->metrics->endpoints[request->counted_as].took,
                                 rq_clock_mono_ns() - request->started_ns);
        conn->answer = ANSWER_DONE;
        conn->warnings.size = 0;
        conn->told = false;
        conn->data = NULL;
        if (encoding_done(conn)) /* held for what is left of the body, which nobody wants */
                http_conn_release(conn);
        server_dirty(conn->server, conn);
        if (!conn->close_after && conn->state == CONN_WAIT)
                conn_become_idle(conn);
}

void conn_ask_for_body(http_conn *conn) {
        if (conn->answer == ANSWER_NONE && conn->expects_continue && conn->state == CONN_BODY) {
                (void) rq_buf_append_text(transport_out(&conn->transport), "HTTP/1.1 100 Continue\r\n\r\n");
                server_dirty(conn->server, conn);
        }
        conn->expects_continue = false;
}

void http_conn_hold(http_conn *conn) { conn->held = true; }

void http_conn_release(http_conn *conn) {
        if (!conn->held)
                return;
        conn->held = false;
        conn->released = true;
        conn_ask_for_body(conn);
        if (conn->state != CONN_DEAD)
                server_set_deadline(conn->server, conn, silence_allowed_us(conn));
        server_dirty(conn->server, conn);
}

/* --- reading ---------------------------------------------------------------- */

/* Watches for slow clients: headers have one time limit, and a body must go on. */
static void watch_progress(http_conn *conn) {
        if (conn->probe != NULL && !conn->throttled && !conn->server->stopping) {
                conn->probed = false;
                server_set_deadline(conn->server, conn, silence_allowed_us(conn));
                return;
        }
        if (conn->state == CONN_BODY && !conn->throttled) {
                if (conn->deadline.set && conn->body_bytes - conn->progress_bytes < HTTP_PROGRESS_BYTES &&
                    conn->progress_bytes > 0)
                        return;
                conn->progress_bytes = conn->body_bytes > 0 ? conn->body_bytes : 1;
                server_set_deadline(conn->server, conn, silence_allowed_us(conn));
        }
}

static void receive(http_conn *conn, const uint8_t *data, size_t size) {
        size_t used = 0;
        conn_state before = conn->state;
        if (conn->pending.size == conn->pending_at)
                used = requests_parse(conn, data, size);
        if (conn->state == CONN_DEAD || conn->state == CONN_LINGER)
                return;
        if (used < size) {
                if (rq_buf_append(&conn->pending, data + used, size - used) < 0) {
                        conn_lost(conn);
                        return;
                }
                if (conn->pending.size - conn->pending_at >= HTTP_PENDING_BYTES_MAX)
                        transport_want_read(&conn->transport, false);
        }
        if (conn->state == CONN_HEADERS && before != CONN_HEADERS)
                server_set_deadline(conn->server, conn, silence_allowed_us(conn));
        else if (conn->state == CONN_WAIT || conn->held)
                wheel_cancel(&conn->server->deadlines, &conn->deadline);
        else
                watch_progress(conn);
}

/* The client has ended its side. Requests that it sent before are answered. */
static void on_eof(http_conn *conn) {
        conn->eof = true;
        transport_want_read(&conn->transport, false);
        if (conn->held)
                return; /* what it sent before counts, once it is looked at */
        if (conn->state == CONN_IDLE)
                server_dirty(conn->server, conn); /* answers may still be on their way out */
        else if (conn->state != CONN_WAIT)
                conn_lost(conn);
        else if (!conn->keep_on_eof && !conn->deadline.set)
                server_set_deadline(conn->server, conn, HTTP_EOF_GRACE_MS * 1000);
        probe_for_close(conn);
}

static void on_readable(void *arg) {
        http_conn *conn = arg;
        http_server *server = conn->server;
        size_t size;
        rq_err r = transport_read(&conn->transport, server->buffer, sizeof server->buffer, &size);
        if (conn->state == CONN_DEAD)
                return;
        if (!conn->opened && transport_is_open(&conn->transport)) {
                conn->opened = true;
                server->metrics->tls_handshakes += !conn->transport.met_plain;
                server->now_ns = rq_clock_mono_ns();
                server_set_deadline(server, conn, server->limits.idle_timeout_us);
        }
        if (r == RQ_EAGAIN)
                return;
        server->now_ns = rq_clock_mono_ns();
        if (r < 0)
                conn_lost(conn);
        else if (size == 0)
                on_eof(conn);
        else if (conn->state != CONN_LINGER)
                receive(conn, server->buffer, size);
        conn_charge(conn);
        if (conn->has_overdrawn && conn->state == CONN_HEADERS) /* before it keeps another request out */
                conn_enforce_budget(conn);
}

static void on_writable(void *arg) {
        http_conn *conn = arg;
        server_dirty(conn->server, conn);
}

/* --- end of a turn ---------------------------------------------------------- */

static void parse_pending(http_conn *conn) {
        while (conn_wants_input(conn) && !conn_is_lingering(conn) &&
               (requests_is_due(conn) || conn->pending.size > conn->pending_at)) {
                conn->server->now_ns = rq_clock_mono_ns();
                const uint8_t *data = conn->pending.size > 0 ? conn->pending.data + conn->pending_at : NULL;
                conn->pending_at += requests_parse(conn, data, conn->pending.size - conn->pending_at);
                if (conn->state == CONN_HEADERS || conn->state == CONN_BODY)
                        server_set_deadline(conn->server, conn, silence_allowed_us(conn));
                else if (conn->state == CONN_WAIT)
                        wheel_cancel(&conn->server->deadlines, &conn->deadline);
                if (conn->held)
                        wheel_cancel(&conn->server->deadlines, &conn->deadline);
        }
        if (conn->pending_at >= conn->pending.size) {
                conn->pending.size = conn->pending_at = 0;
                if (conn->pending.capacity > HTTP_KEEP_BYTES_MAX)
                        rq_buf_done(&conn->pending);
        } else if (conn->pending_at > HTTP_PENDING_BYTES_MAX / 2) {
                rq_buf_consume(&conn->pending, conn->pending_at);
                conn->pending_at = 0;
        }
        if (conn->state != CONN_DEAD && !conn->eof && !conn->held && !conn->throttled &&
            conn->pending.size - conn->pending_at < HTTP_PENDING_BYTES_MAX)
                transport_want_read(&conn->transport, true);
}

static void return_note(http_conn *conn) {
        if (conn->sent_note != NULL)
                conn->server->handlers.on_sent(conn->server->handlers.arg, RQ_TAKE(conn->sent_note, NULL));
}

void http_conn_await_sent(http_conn *conn, void *note) {
        return_note(conn);
        conn->sent_note = note;
        if (transport_queued(&conn->transport) == 0)
                return_note(conn);
}

void conn_sent(http_conn *conn, size_t bytes) {
        conn->server->metrics->result_bytes_sent += bytes;
        if (conn->sent_note != NULL && transport_queued(&conn->transport) == 0)
                return_note(conn);
        if (transport_queued(&conn->transport) > 0) {
                conn->has_progressed |= bytes > 0;
                if (bytes > 0 || !conn->deadline.set)
                        server_set_deadline(conn->server, conn, silence_allowed_us(conn));
        } else if (conn->state == CONN_WAIT && conn->answer != ANSWER_DONE) {
                wheel_cancel(&conn->server->deadlines, &conn->deadline);
                if (conn->eof && !conn->keep_on_eof)
                        server_set_deadline(conn->server, conn, HTTP_EOF_GRACE_MS * 1000);
        }
}

static bool send_queued(http_conn *conn) {
        size_t sent;
        if (transport_queued(&conn->transport) == 0)
                return true;
        if (transport_flush(&conn->transport, &sent) < 0) {
                conn_lost(conn);
                return false;
        }
        if (conn->long_body != NULL && transport_queued(&conn->transport) < HTTP_QUEUE_LOW_BYTES) {
                conn_queue_slice(conn);
                if (conn->state == CONN_DEAD)
                        return false;
        }
        conn_sent(conn, sent);
        return true;
}

/* Linux reports a socket as writable only when a third of its buffer is free, which can be more than 1 MiB. A slow
 * client takes minutes to read that much, and would count as silent meanwhile. */
void conn_retry_send(http_conn *conn) {
        const http_handlers *handlers = &conn->server->handlers;
        if (conn->state == CONN_DEAD || transport_queued(&conn->transport) == 0)
                return;
        server_dirty(conn->server, conn);
        if (RQ_TAKE(conn->has_progressed, false) && conn->answer == ANSWER_STREAMING && conn->told &&
            handlers->on_progress != NULL)
                handlers->on_progress(handlers->arg, conn);
}

static void close_answered(http_conn *conn) {
        if (!conn->linger_after || conn->eof) {
                conn_lost(conn);
                return;
        }
        /* Closing with unread input would reset the connection and take the
         * answer back from the client's buffer. */
        conn->state = CONN_LINGER;
        rq_buf_done(&conn->pending);
        conn->pending_at = 0;
        transport_shutdown(&conn->transport);
        transport_want_read(&conn->transport, true);
        server_set_deadline(conn->server, conn, HTTP_LINGER_MS * 1000);
}

void conn_service(http_conn *conn) {
        if (conn->state == CONN_DEAD) {
                conn_free(conn);
                return;
        }
        if (conn->state == CONN_LINGER)
                return;
        if ((requests_is_due(conn) || conn->pending.size > conn->pending_at) && conn_wants_input(conn))
                parse_pending(conn);
        if (conn->released && !conn->held) {
                conn->released = false;
                if (conn->eof && conn->state != CONN_DEAD)
                        on_eof(conn);
                else if (conn_wants_input(conn)) /* what had come is used up: on with what comes */
                        transport_want_read(&conn->transport, true);
        }
        if (conn->state == CONN_DEAD || !send_queued(conn))
                return;
        if (conn->pending.size > conn->pending_at && conn_wants_input(conn))
                server_dirty(conn->server, conn); /* it had too many answers to read */

        size_t queued = transport_queued(&conn->transport);
        if (conn->answer == ANSWER_STREAMING && queued < HTTP_QUEUE_LOW_BYTES && conn->told) {
                conn->server->handlers.on_drained(conn->server->handlers.arg, conn);
                if (conn->state == CONN_DEAD)
                        return;
                queued = transport_queued(&conn->transport); /* the handler may have queued the end of the response */
        }
        if (queued > 0)
                return;
        if (conn->answer == ANSWER_DONE && conn->close_after)
                close_answered(conn);
        else if (conn->state == CONN_IDLE && conn->eof && conn->pending.size == conn->pending_at)
                conn_lost(conn);
}

/* Closes a connection that is idle, but not at once: a client that is at work may have sent its
 * next request already. That is answered, and the answer says that the connection ends. Another protocol
 * is ended by those who speak it. */
void conn_close_when_idle(http_conn *conn) {
        if (conn->state == CONN_IDLE)
                server_set_deadline(conn->server, conn, HTTP_STOP_GRACE_US);
}

void conn_expired(http_conn *conn) {
        if (conn->probe != NULL && !conn->probed && conn->answer == ANSWER_STREAMING && !conn->server->stopping) {
                conn->probed = true;
                server_set_deadline(conn->server, conn, silence_allowed_us(conn));
                http_answer_piece(conn, rq_bytes_text(conn->probe));
                return;
        }
        bool slow = conn->state == CONN_HEADERS || conn->state == CONN_BODY;
        if (slow && conn->answer == ANSWER_NONE) {
                conn->server->metrics->slow_clients++;
                conn_tell_gone(conn);
                conn->close_after = conn->linger_after = true;
                http_refuse(conn, 408, ERROR_TIMEOUT, "408 Request Timeout: the request did not arrive in time");
                return;
        }
        if (transport_queued(&conn->transport) > 0)
                conn->server->metrics->slow_clients++;
        conn_lost(conn);
}

/* --- life ------------------------------------------------------------------- */

rq_err conn_new(http_server *server, int take_fd, bool is_unix) {
        transport_tls *tls = server->limits.tls != NULL && !is_unix ? &server->tls : NULL;
        http_conn *conn = calloc(1, sizeof *conn);
        if (conn == NULL) {
                (void) close(take_fd);
                return RQ_ENOMEM;
        }
        conn->server = server;
        rq_err r = transport_init(&conn->transport, server->loop, take_fd, tls, on_readable, on_writable, conn);
        if (r < 0) {
                free(conn);
                return r;
        }
        claims_add(conn);
        http_requests_init(conn);
        rq_list_init(&conn->dirty_node);
        rq_list_init(&conn->idle_node);
        rq_list_append(&server->conns, &conn->node);
        server->conn_count++;
        server->metrics->connections_accepted++;
        server->metrics->connections_open++;
        conn_become_idle(conn);
        conn_charge(conn);
        conn->opened = tls == NULL;
        if (!conn->opened)
                server_set_deadline(server, conn, HTTP_HANDSHAKE_MS * 1000);
        return RQ_OK;
}

void conn_free(http_conn *conn) {
        http_server *server = conn->server;
        conn_tell_gone(conn);
        conn_set_idle(conn, false);
        wheel_cancel(&server->deadlines, &conn->deadline);
        rq_list_remove(&conn->node);
        claims_remove(conn);
        if (conn->is_dirty)
                rq_list_remove(&conn->dirty_node);
        return_note(conn);
        transport_done(&conn->transport);
        requests_done(conn);
        (void) encoding_done(conn);
        rq_buf_done(&conn->pending);
        conn_free_long_body(conn);
        rq_buf_done(&conn->watched);
        rq_buf_done(&conn->warnings);
        if (server->limits.budget != NULL)
                budget_release(server->limits.budget, &conn->memory);
        server->conn_count--;
        server->metrics->connections_open--;
        free(conn);
        server_conn_gone(server);
}
