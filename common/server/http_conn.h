/* One client connection: requests in, answers out, in order. It keeps the limits and timeouts of
 * HTTP/1.x, and knows nothing of paths and bodies. One request of a connection is in work at a
 * time. Requests that a client sends before it has the answer wait in a bounded buffer.
 *
 * The answer may be given from any callback or later, before or after the body is complete, until
 * on_gone. */
#ifndef RQ_HTTP_CONN_H
#define RQ_HTTP_CONN_H

#include <stdbool.h>
#include <stdint.h>

#include "base/bytes.h"
#include "error_code.h"
#include "server/http_method.h"
#include "server/http_server.h"
#include "server/origin.h"

typedef struct http_request {
        unsigned method;           /* METHOD_ of server/http_method.h */
        char *target;              /* the request target as sent; it may be changed in place */
        size_t target_size;
        rq_bytes content_type;     /* empty: none */
        rq_bytes accept;           /* empty: none; only the beginning, if it is long */
        rq_bytes idempotency_key;  /* empty: none; HTTP_KEY_BYTES_MAX + 1 bytes, if it is longer than allowed */
        rq_bytes attempt, deadline; /* X-Rq-Attempt and X-Rq-Deadline, unchecked; empty: none */
        rq_bytes read_level, read_freshness; /* X-Rq-Read-Level and X-Rq-Read-Freshness, likewise */
        rq_bytes namespaces;       /* the names in X-Namespace and X-Namespace-Bin, each after a comma; empty: none */
        rq_bytes last_event_id;    /* of an event stream that goes on; empty: none */
        rq_bytes forwarded_for;    /* the beginning of X-Forwarded-For, unchecked; empty: none */
        rq_bytes request_id;       /* X-Request-Id, which the answer has, too; empty: none, or not fit to be shown */
        rq_bytes authorization;    /* only with http_limits.credentials; empty: none, or too long to be valid */
        rq_bytes websocket_key, websocket_protocols; /* of an offer to speak WebSocket; empty: there is none */
        origin_fields page;        /* which web page sent the request, and to which host */
        bool rounds_integers;      /* X-Libsql-Client-Version names a Python driver, which sends large ones as floats */
        bool has_body;
        bool has_length;
        uint64_t content_length;   /* if has_length */
        uint64_t started_ns;       /* monotonic: when the headers were complete */
        unsigned counted_as;       /* a place of http_metrics.endpoints; 0: no endpoint is known */
        bool omits_latency;
} http_request;

/* The head of an answer. Texts are borrowed for the call. */
typedef struct http_head {
        unsigned status;
        error_code error;          /* X-Rq-Error; required from status 400 on */
        const char *content_type;  /* NULL: none */
        bool nosniff;
        bool served_by;            /* X-Rqlite-Served-By: this node */
        unsigned retry_after_s;    /* 0: none */
        const char *location;      /* NULL: none */
        const char *allow;         /* NULL: none */
        uint64_t index;            /* X-Rq-Index: the index of the state that the body shows; 0: none */
        bool authenticate;         /* ask for user and password */
        const char *fields;        /* more fields, each with its end of line; NULL: none */
        bool is_relayed;           /* fields has another server's X-Rq-Error, X-Request-Id and, for HEAD,
                                    * Content-Length: none is added */
        bool is_terse;             /* without the CORS and version fields, for a client on a metered link */
        bool close;                /* end the connection after this answer */
} http_head;

/* The request in work. Valid until its answer is complete. */
const http_request *http_conn_request(const http_conn *conn);

/* With http_limits.relays: its method as sent, and all its header fields as "Name: value\r\n". */
const char *http_conn_method(const http_conn *conn);
rq_bytes http_conn_header_lines(const http_conn *conn);

/* Each adds a name to the request's namespaces: this one, unless it is empty; NAME, if Host or X-Forwarded-Host is
 * NAME.domain. Errors: RQ_ENOMEM. */
rq_err http_conn_add_namespace(http_conn *conn, rq_bytes name);
rq_err http_conn_add_host_namespace(http_conn *conn, const char *domain);

/* on_answer is to be called for the request in work. what: for http_conn_watched(), copied; called again, it is
 * appended. */
void http_conn_watch(http_conn *conn, rq_bytes what);
rq_bytes http_conn_watched(const http_conn *conn);
void http_conn_unwatch(http_conn *conn); /* it isn't, after all */

/* Adds a header field, with its end of line, to the response to the request in work. Copied; dropped if memory is
 * short. */
void http_conn_add_warning(http_conn *conn, rq_bytes field);
rq_bytes http_conn_warnings(const http_conn *conn); /* all that were added */

/* Says for which endpoint the request in work counts. */
void http_conn_count_as(http_conn *conn, unsigned place);
/* The request in work waits by design, so its duration is not measured. */
void http_conn_omit_latency(http_conn *conn);

/* A pointer for the code that answers. It is NULL at first and after an answer. */
void http_conn_set_data(http_conn *conn, void *data);
void *http_conn_data(const http_conn *conn);

enum {
        HTTP_KEY_BYTES_MAX        = 128, /* the limit of an Idempotency-Key */
        HTTP_REQUEST_ID_BYTES_MAX = 128, /* a longer X-Request-Id counts as none */
};

/* The client at the other end. key: the same for everything that counts as one client; for IPv6
 * that is a network of 64 bits. */
enum { HTTP_PEER_BYTES = 64, HTTP_PEER_KEY_BYTES = 9 };
typedef struct http_peer { uint8_t key[HTTP_PEER_KEY_BYTES]; char text[HTTP_PEER_BYTES]; } http_peer;
void http_conn_peer(const http_conn *conn, http_peer *ret_peer);
/* Its address without the port; borrowed. */
rq_bytes http_peer_host(const http_peer *peer);
/* The peer for a numeric host:port. Anything else counts as a unix socket. */
void http_peer_of(const char *address, http_peer *ret_peer);

/* Counts the connection for this owner, normally its request's database, until another claim. That may close an idle
 * connection. Returns NULL, or the quota that has no space for it: nothing has changed then, and the caller refuses the
 * request and closes the connection. */
const quota *http_conn_claim(http_conn *conn, uint64_t owner);
/* After a refused claim, for a request that may end what the owner holds: counts the connection as one of a few extra
 * ones, and closes it after the response. False: those are in use too. */
bool http_conn_claim_extra(http_conn *conn, uint64_t owner);
/* For an extra connection whose request ends nothing after all: repeats the claim. Otherwise returns NULL. */
const quota *http_conn_claim_again(http_conn *conn, uint64_t *ret_owner);
/* Owners for quota.h: that of the last claim, or else the address; and the client's address. */
uint64_t http_conn_owner(const http_conn *conn);
uint64_t http_conn_address(const http_conn *conn);

/* The time since the kernel last received data on this connection, even if this process was not running then. Makes a
 * system call. 0 if it is not known, as on a Unix socket. */
uint64_t http_conn_silence_us(const http_conn *conn);

/* Reads nothing more of the request until it is released. The client doesn't count as slow
 * meanwhile. To be called from on_headers only. An answer releases it, too. */
void http_conn_hold(http_conn *conn);
void http_conn_release(http_conn *conn);

/* The answer to the request in work is wanted even if the client has ended its side. By default
 * such a client is given up soon, and a read is cancelled. */
void http_conn_keep_on_eof(http_conn *conn);

/* For a complete request that holds or awaits something that others need. If the client has closed the connection,
 * on_gone is called within a round trip. A client that has only ended its side is treated as before. */
void http_conn_detect_close(http_conn *conn);

/* The request's body may be of any size, and comes as it was sent, even if it is gzip. The code
 * that takes it says when there is room for more. While throttled, no more of it is read, and the
 * client's time stands still. What was read already still comes, at most HTTP_READ_BYTES. */
void http_conn_take_any_size(http_conn *conn);
void http_conn_throttle(http_conn *conn, bool throttled);

/* To be called from on_complete: the connection speaks another protocol from now on. head: the
 * answer that says so. What comes goes to on_body as it is. http_answer_piece() sends as it is, and
 * http_answer_end() ends the protocol. probe: sent to a client that has said nothing for long. If
 * it says nothing then either, it is gone. */
void http_conn_upgrade(http_conn *conn, rq_bytes head, const char *probe);

/* A whole answer, in two parts (either may be empty). */
void http_answer(http_conn *conn, const http_head *head, rq_bytes first, rq_bytes second);
/* The same without a copy. A long body leaves in slices, between which the loop serves other connections. */
void http_answer_take(http_conn *conn, const http_head *head, rq_buf *take_body);
/* A refusal: text and a newline as text/plain, or an empty body for "". */
void http_refuse(http_conn *conn, unsigned status, error_code error, const char *text);
/* The same with further fields. */
void http_refuse_with(http_conn *conn, http_head head, const char *text);

/* An answer in pieces, whose length isn't known beforehand. */
void http_answer_begin(http_conn *conn, const http_head *head);
void http_answer_piece(http_conn *conn, rq_bytes piece);
/* As http_answer_piece(), but a large buffer may be taken instead of copied. */
void http_answer_buffer(http_conn *conn, rq_buf *piece);
void http_answer_end(http_conn *conn, rq_bytes first, rq_bytes second);
/* The answer can't be completed: cuts the connection, so that the client sees that. */
void http_answer_cut(http_conn *conn);

/* Bytes that the client hasn't taken yet. */
size_t http_conn_queued(const http_conn *conn);
/* on_sent gets the note once, possibly at once: when nothing is queued, the connection is freed, or another note
 * replaces it. Until then, conn is valid for http_answer_cut(). */
void http_conn_await_sent(http_conn *conn, void *note);

#endif
