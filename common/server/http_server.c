#include "server/http_server.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/cleanup.h"
#include "base/clock.h"
#include "log/log.h"
#include "server/http_state.h"

enum { ACCEPTS_A_TURN = 64, FULL_PAUSE_US = 10 * 1000 };

/* --- turns and time --------------------------------------------------------- */

void server_dirty(http_server *server, http_conn *conn) {
        if (conn->is_dirty)
                return;
        conn->is_dirty = true;
        rq_list_append(&server->dirty, &conn->dirty_node);
        rq_task_post(&server->turn_end);
}

/* Sends all that was gathered during the turn, with one write for each connection. */
static void on_turn_end(void *arg) {
        http_server *server = arg;
        while (!rq_list_empty(&server->dirty)) {
                http_conn *conn = RQ_LIST_ENTRY(server->dirty.next, http_conn, dirty_node);
                rq_list_remove(&conn->dirty_node);
                conn->is_dirty = false;
                const bool is_charged = server->limits.budget != NULL && conn->state != CONN_DEAD;
                conn_service(conn);
                if (is_charged)
                        conn_enforce_budget(conn);
        }
}

static void set_tick(http_server *server) {
        if (server->tick_set || server->deadlines.count == 0)
                return;
        server->tick_set = true;
        rq_timer_set(&server->tick, HTTP_TICK_MS * 1000);
}

static void retry_sends(http_server *server) {
        if (server->now_ns < server->retry_send_ns)
                return;
        server->retry_send_ns = server->now_ns + HTTP_RETRY_SEND_MS * UINT64_C(1000000);
        for (rq_list *at = server->conns.next; at != &server->conns; at = at->next)
                conn_retry_send(RQ_LIST_ENTRY(at, http_conn, node));
}

static void on_tick(void *arg) {
        http_server *server = arg;
        wheel_entry *entry;
        server->tick_set = false;
        server->now_ns = rq_clock_mono_ns();
        while ((entry = wheel_expired(&server->deadlines, server->now_ns / 1000)) != NULL)
                conn_expired(RQ_LIST_ENTRY(entry, http_conn, deadline));
        retry_sends(server);
        set_tick(server);
}

void server_set_deadline(http_server *server, http_conn *conn, uint64_t after_us) {
        if (!server->tick_set) /* the last event of a socket may be long ago, if a late response is being sent */
                server->now_ns = rq_clock_mono_ns();
        wheel_set(&server->deadlines, &conn->deadline, server->now_ns / 1000 + after_us);
        set_tick(server);
}

const char *server_date(http_server *server) {
        uint64_t now_s = rq_clock_wall_us() / 1000000;
        if (now_s != server->date_s) {
                time_t t = (time_t) now_s;
                struct tm tm;
                (void) gmtime_r(&t, &tm);
                (void) strftime(server->date, sizeof server->date, "Date: %a, %d %b %Y %H:%M:%S GMT\r\n", &tm);
                server->date_s = now_s;
        }
        return server->date;
}

/* --- accepting -------------------------------------------------------------- */

static void set_accepting(http_server *server, bool accepting) {
        if (accepting == server->accepting)
                return;
        server->accepting = accepting;
        for (size_t i = 0; i < server->listener_count; i++)
                (void) (accepting ? event_add(server->listeners[i].acceptable, NULL)
                                  : event_del(server->listeners[i].acceptable));
}

/* A new connection is waiting at the limit. Accepting resumes when a connection is gone, or after a pause in which one
 * may have become idle. */
static void make_room(http_server *server) {
        claims_make_room(server);
        set_accepting(server, false);
        rq_timer_set(&server->accept_again, FULL_PAUSE_US);
}

void server_conn_gone(http_server *server) {
        if (server->conn_count == 0 && server->stopping && server->on_empty != NULL) {
                void (*on_empty)(void *) = RQ_TAKE(server->on_empty, NULL);
                on_empty(server->on_empty_arg);
        }
        if (!server->stopping)
                set_accepting(server, true);
}

static void on_accept_again(void *arg) {
        http_server *server = arg;
        if (!server->stopping)
                set_accepting(server, true);
}

/* The connection stays in the kernel's queue, and the socket readable. To ask again at once would
 * cost all the time there is. */
static void accept_later(http_server *server, int error) {
        uint32_t more;
        if (error != EMFILE && error != ENFILE && error != ENOBUFS && error != ENOMEM)
                return;
        set_accepting(server, false);
        rq_timer_set(&server->accept_again, HTTP_ACCEPT_AGAIN_MS * 1000);
        if (rq_log_allowed(&server->accept_log, &more))
                rq_log_warning("Cannot accept a connection for now: %s (%" PRIu32 " more)",
                               rq_err_text(rq_err_from_errno(error)), more);
}

static void on_acceptable(evutil_socket_t fd, short what, void *arg) {
        struct http_listener *l = arg;
        http_server *server = l->server;
        (void) what;
        server->now_ns = rq_clock_mono_ns();
        if (claims_are_full(server))
                make_room(server);
        for (int i = 0; i < ACCEPTS_A_TURN && !claims_are_full(server); i++) {
                int conn = accept4(fd, NULL, NULL, SOCK_NONBLOCK | SOCK_CLOEXEC);
                if (conn < 0) {
                        accept_later(server, errno);
                        return;
                }
                (void) conn_new(server, conn, l->socket.is_unix);
        }
}

static rq_err watch(http_server *server, struct http_listener *l) {
        l->server = server;
        l->acceptable = event_new(rq_loop_base(server->loop), l->socket.fd, EV_READ | EV_PERSIST, on_acceptable, l);
        if (l->acceptable == NULL || event_priority_set(l->acceptable, 0) != 0 || event_add(l->acceptable, NULL) != 0)
                return RQ_ENOMEM;
        return RQ_OK;
}

rq_err http_server_listen(http_server *server, const http_place *place) {
        http_socket sockets[HTTP_LISTENERS_MAX];
        size_t count = 0;
        rq_err r = http_listen(place, sockets, &count);
        for (size_t i = 0; i < count; i++)
                server->listeners[i].socket = sockets[i];
        server->listener_count = count;
        for (size_t i = 0; i < count && r >= 0; i++)
                r = watch(server, &server->listeners[i]);
        if (r < 0)
                return r;
        server->accepting = true;
        http_socket_text(&sockets[0], server->address);
        return RQ_OK;
}

const char *http_server_address(const http_server *server) { return server->address; }

void http_server_visit_buffers(const http_server *server, size_t least_bytes, http_buffer_visitor *visit, void *arg) {
        for (rq_list *node = server->conns.next; node != &server->conns; node = node->next) {
                const http_conn *conn = RQ_LIST_ENTRY(node, http_conn, node);
                const bool is_streamed = conn->answer == ANSWER_STREAMING && conn->probe == NULL;
                const size_t size = is_streamed ? conn_long_size(conn) : conn->transport.out.size;
                if (size > least_bytes)
                        visit(arg, conn->owner, size);
        }
}

bool http_server_is_local(const http_server *server) {
        for (size_t i = 0; i < server->listener_count; i++)
                if (!http_socket_is_local(&server->listeners[i].socket))
                        return false;
        return true;
}

/* --- life ------------------------------------------------------------------- */

static rq_err build_common_lines(rq_buf *lines, bool credentials, const char *allow_origin) {
        rq_err r = rq_buf_append_text(lines, credentials
                                      ? "Access-Control-Allow-Credentials: true\r\n"
                                        "Access-Control-Allow-Headers: Content-Type, Idempotency-Key, X-Namespace, "
                                        "Authorization\r\n"
                                      : "Access-Control-Allow-Headers: Content-Type, Idempotency-Key, X-Namespace\r\n");
        if (r >= 0)
                r = rq_buf_append_text(lines,
                                       "Access-Control-Allow-Methods: OPTIONS, GET, POST, PUT, DELETE\r\n"
                                       "X-Rqlite-Version: 10\r\n");
        if (r >= 0 && allow_origin[0] != '\0')
                r = rq_buf_printf(lines, "Access-Control-Allow-Origin: %s\r\n", allow_origin);
        return r;
}

static rq_err build_lines(http_server *server, const char *allow_origin, const char *served_by) {
        server->allows_credentials = server->limits.credentials;
        rq_err r = build_common_lines(&server->common, server->allows_credentials, allow_origin);
        if (r >= 0)
                r = build_common_lines(&server->other_common, !server->allows_credentials, allow_origin);
        return r < 0 ? r : rq_buf_printf(&server->served_by, "X-Rqlite-Served-By: %s\r\n", served_by);
}

void http_server_allow_credentials(http_server *server, bool are_allowed) {
        if (server->allows_credentials == are_allowed)
                return;
        const rq_buf lines = server->common;
        server->common = server->other_common;
        server->other_common = lines;
        server->allows_credentials = are_allowed;
}

rq_err http_server_set_fields(http_server *server, rq_bytes lines) {
        server->common.size = 0;
        return rq_buf_append_bytes(&server->common, lines);
}

/* Logs a scan, or a client with the wrong CA, in one line, however often it tries. */
static void on_tls_failed(void *arg, const char *peer, const char *problem) {
        http_server *server = arg;
        uint32_t suppressed;
        server->metrics->tls_failed++;
        if (rq_log_allowed(&server->tls_log, &suppressed))
                rq_log_notice("HTTPS: refused the connection from %s: %s (%u more not shown)", peer, problem,
                              suppressed);
}

rq_err http_server_new(rq_loop *loop, const http_limits *limits, const http_handlers *handlers,
                       const char *allow_origin, const char *served_by, http_metrics *counters,
                       http_server **ret_server) {
        http_server *server = calloc(1, sizeof *server);
        if (server == NULL)
                return RQ_ENOMEM;
        server->loop = loop;
        server->limits = *limits;
        server->handlers = *handlers;
        server->metrics = counters;
        server->now_ns = rq_clock_mono_ns();
        server->tls_log = server->accept_log = (rq_log_limit) { .interval_ms = 10000, .burst = 3 };
        rq_list_init(&server->conns);
        rq_list_init(&server->dirty);
        rq_list_init(&server->idle);
        claims_init(server);
        wheel_init(&server->deadlines, HTTP_TICK_MS * 1000, server->now_ns / 1000);

        rq_err r = limits->relays ? RQ_OK : build_lines(server, allow_origin, served_by);
        if (r >= 0)
                r = rq_task_init(&server->turn_end, loop, on_turn_end, server);
        if (r >= 0)
                r = rq_timer_init(&server->tick, loop, on_tick, server);
        if (r >= 0)
                r = rq_timer_init(&server->accept_again, loop, on_accept_again, server);
        if (r >= 0 && limits->tls != NULL)
                r = transport_tls_init(&server->tls, loop, limits->tls);
        server->tls.on_failed = on_tls_failed;
        server->tls.arg = server;
        if (r < 0) {
                (void) http_server_free(server);
                return r;
        }
        *ret_server = server;
        return RQ_OK;
}

static void close_listeners(http_server *server) {
        for (size_t i = 0; i < server->listener_count; i++) {
                if (server->listeners[i].acceptable != NULL)
                        event_free(server->listeners[i].acceptable);
                http_socket_close(&server->listeners[i].socket);
        }
        server->listener_count = 0;
        server->accepting = false;
}

http_server *http_server_free(http_server *server) {
        if (server == NULL)
                return NULL;
        server->stopping = true;
        server->on_empty = NULL;
        close_listeners(server);
        while (!rq_list_empty(&server->conns))
                conn_free(RQ_LIST_ENTRY(server->conns.next, http_conn, node));
        rq_task_done(&server->turn_end);
        rq_timer_done(&server->tick);
        rq_timer_done(&server->accept_again);
        claims_done(server);
        transport_tls_done(&server->tls);
        rq_buf_done(&server->common);
        rq_buf_done(&server->other_common);
        rq_buf_done(&server->served_by);
        rq_buf_done(&server->scratch);
        free(server);
        return NULL;
}

void http_server_close_connections(http_server *server, bool close) { server->closes = close; }

void http_server_stop(http_server *server, void (*on_empty)(void *arg), void *arg) {
        server->stopping = true;
        server->on_empty = on_empty;
        server->on_empty_arg = arg;
        close_listeners(server);
        for (rq_list *node = server->conns.next; node != &server->conns; node = node->next)
                conn_close_when_idle(RQ_LIST_ENTRY(node, http_conn, node));
        if (server->conn_count == 0)
                server_conn_gone(server);
}
