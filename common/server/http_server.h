/* The HTTP port: listening sockets, the connections behind them, and what they share. That is
 * limits, buffers, timeouts, and the lines that are in every answer. */
#ifndef RQ_HTTP_SERVER_H
#define RQ_HTTP_SERVER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/bytes.h"
#include "loop/loop.h"
#include "server/budget.h"
#include "server/http_listen.h"
#include "server/http_metrics.h"
#include "tls/tls.h"

typedef struct http_server http_server;
typedef struct http_conn http_conn;

/* Called for each request, in this order. Each of them but on_gone may answer. */
typedef struct http_handlers {
        void (*on_headers)(void *arg, http_conn *conn);
        void (*on_body)(void *arg, http_conn *conn, rq_bytes piece); /* not after an answer */
        void (*on_complete)(void *arg, http_conn *conn);             /* the body was received; not after an answer */
        void (*on_drained)(void *arg, http_conn *conn);              /* only little of the answer is still queued */
        void (*on_gone)(void *arg, http_conn *conn);                 /* no answer can be given any more */
        /* The client has read some of a streamed answer, and more is queued. At most once a second. May be NULL. */
        void (*on_progress)(void *arg, http_conn *conn);
        /* The answer to a request for which http_conn_watch() was called begins; status 0: the client has gone
         * before. NULL: nobody asks. */
        void (*on_answer)(void *arg, http_conn *conn, unsigned status);
        void (*on_sent)(void *arg, void *note); /* for http_conn_await_sent(); must not call the server */
        void *arg;
} http_handlers;

typedef struct http_limits {
        uint64_t idle_timeout_us;
        uint64_t body_bytes_max;   /* also for a body that is read only to be ignored */
        quota *connections;        /* borrowed; counts the claimed ones */
        size_t files_max;          /* how many connections the open file limit allows; the reserve is cut to that */
        rq_tls *tls;               /* for TCP sockets; borrowed; NULL: they are plain */
        bool credentials;          /* Authorization is looked at, and CORS allows it at first */
        bool relays;               /* for a proxy: requests keep their header lines, and no CORS fields are added */
        /* Is charged for the connections' buffers; NULL: none. While an owner's share is exhausted, its
         * connection that needs more is refused, or closed if its client does not read. */
        client_budget *budget;
} http_limits;

/* allow_origin: "" for none. served_by: host:port. Both copied. */
rq_err http_server_new(rq_loop *loop, const http_limits *limits, const http_handlers *handlers,
                       const char *allow_origin, const char *served_by, http_metrics *counters,
                       http_server **ret_server);
http_server *http_server_free(http_server *server); /* accepts NULL, returns NULL */

/* There are several databases. Until this call, a new connection waits while the limit is reached and none is idle.
 * From now on it is accepted on the reserve, and http_conn_claim() decides. */
void http_server_share(http_server *server);

/* Changes whether CORS allows the Authorization header. */
void http_server_allow_credentials(http_server *server, bool are_allowed);

/* With http_limits.relays: sets the header lines of all responses that are not relayed. Errors: RQ_ENOMEM. */
rq_err http_server_set_fields(http_server *server, rq_bytes lines);

/* Begins to accept on all of place (server/http_listen.h). Errors were logged. */
rq_err http_server_listen(http_server *server, const http_place *place);

/* "host:port" or "unix:/path" of the first socket. */
const char *http_server_address(const http_server *server);

/* Reports the output buffers above least_bytes that hold whole responses or WebSocket messages. Streamed responses
 * have flow control, and are left out. It looks at every connection. owner: from http_conn_owner(). */
typedef void http_buffer_visitor(void *arg, uint64_t owner, size_t bytes);
void http_server_visit_buffers(const http_server *server, size_t least_bytes, http_buffer_visitor *visit, void *arg);

/* Whether all sockets are Unix sockets or bound to loopback addresses. */
bool http_server_is_local(const http_server *server);

/* Whether each connection ends with its next answer: a client that connects anew may come to another node. */
void http_server_close_connections(http_server *server, bool close);

/* Takes no new connections. Idle ones are closed after a moment, in which the next request may
 * come; others after their answer. on_empty is called when none is left. */
void http_server_stop(http_server *server, void (*on_empty)(void *arg), void *arg);

#endif
