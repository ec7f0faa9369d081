/* The client's side of a request, for every kind of traffic. Loop thread only. */
#ifndef RQ_PROXY_EXCHANGE_H
#define RQ_PROXY_EXCHANGE_H

#include "cluster/call.h"
#include "core/traffic.h"
#include "server/http_conn.h"

#define PIPELINE_NO_MEMORY_TEXT "rq-proxy could not buffer the request: nothing was done, try again"

typedef struct exchange exchange;

/* The events of http_handlers. Any but on_gone may be NULL. */
typedef struct exchange_events {
        void (*on_body)(exchange *ex, rq_bytes piece);
        void (*on_complete)(exchange *ex);
        void (*on_drained)(exchange *ex);
        void (*on_gone)(exchange *ex);
} exchange_events;

/* Embedded in the state of a request, and attached with http_conn_set_data(). */
struct exchange {
        const exchange_events *events;
        holding holding; /* of a large body in either direction, or of a WebSocket. Release it before freeing this */
};

static inline uint64_t exchange_started_us(const http_conn *conn) { return http_conn_request(conn)->started_ns / 1000; }

/* Whether the client has stopped reading. */
bool exchange_is_stalled(const http_conn *conn);

/* Each ends with the client's database or credentials (core/holdings.h): the body of the request while it arrives, and
 * the output that is queued for a connection without an exchange. */
void exchange_hold_request(proxy *p, http_conn *conn);
void exchange_hold_output(http_conn *conn, const holder *by);
void exchange_on_sent(void *arg, void *note); /* for http_handlers */

/* Appends the request's header lines that a node must see: all but hop-by-hop fields, framing, encodings and the
 * WebSocket handshake. One X-Namespace has all of the request's namespaces, and X-Forwarded-Host replaces Host.
 * Errors: RQ_ENOMEM. */
rq_err exchange_fields(const http_conn *conn, rq_buf *fields);
/* The same, but with one of the encodings, for a body that the proxy does not look into. name: in lower case. */
rq_err exchange_fields_keeping(const http_conn *conn, const char *name, rq_buf *fields);

/* The names of the request's X-Namespace, as a node gets it; empty: none. */
rq_bytes exchange_namespace(const http_conn *conn);

/* Responds with the status and fields of `response` and the given body, or with its failure. Returns false if the
 * response is complete. Returns true if it has only begun, because it is partial: continue with http_answer_piece().
 * A large complete response is sent from a spool, which takes the connection over: no more events follow. */
bool exchange_respond(proxy *p, http_conn *conn, const call_response *response, rq_bytes first, rq_bytes second);

/* Passes on a piece of a partial response, and throttles the call while the client lags. on_gone may run inside. */
void exchange_pass_piece(http_conn *conn, call *c, rq_bytes piece);

/* Checks, before its body is read, whether a request can be buffered now. Errors: RQ_ETOOBIG, RQ_EFULL. */
rq_err exchange_admit(proxy *p, const http_conn *conn);

/* Refuses a request that could not be buffered or started: 413 for RQ_ETOOBIG, otherwise 503. */
void exchange_refuse(proxy *p, http_conn *conn, rq_err r);
/* Refuses a request with 503, because its owner has used up its share. */
void exchange_refuse_over_share(proxy *p, http_conn *conn, const quota *q, uint64_t owner);

/* For a complete request that ends nothing, although sessions_may_end() has let it in on an extra connection.
 * False: it was refused, and detached. */
bool exchange_keeps_connection(proxy *p, http_conn *conn);

#endif
