/* The HTTP client of all programs, on libcurl. One rq_http keeps its connections open between requests, and belongs to
 * one thread. Retries and the choice of a server are the caller's. */
#ifndef RQ_HTTP_CLIENT_H
#define RQ_HTTP_CLIENT_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdio.h>

#include "base/bytes.h"

enum { RQ_HTTP_MESSAGE_BYTES = 256 };

typedef struct rq_http rq_http;

typedef enum rq_http_result {
        RQ_HTTP_OK, /* there is a response, with any status */

        /* The server cannot have received the request. */
        RQ_HTTP_BAD_ADDRESS,   /* a malformed URL or an unknown host */
        RQ_HTTP_NO_CONNECTION,
        RQ_HTTP_NO_HANDSHAKE,  /* of TLS */
        RQ_HTTP_UNTRUSTED,     /* the server's certificate failed verification */
        RQ_HTTP_BAD_CA_FILE,
        RQ_HTTP_BAD_CERT_FILE,

        /* It may have. */
        RQ_HTTP_TIMEOUT,
        RQ_HTTP_CANCELED,
        RQ_HTTP_TOO_LARGE,
        RQ_HTTP_LOCAL_ERROR,   /* see rq_http_response.error */
        RQ_HTTP_NO_MEMORY,
        RQ_HTTP_BROKEN,
} rq_http_result;

static inline bool rq_http_was_not_sent(rq_http_result result) {
        return result >= RQ_HTTP_BAD_ADDRESS && result <= RQ_HTTP_BAD_CERT_FILE;
}

/* {0} before the first use. It can be used for several requests; free it with rq_http_response_done(). */
typedef struct rq_http_response {
        long status;            /* may be set even if the transfer failed later */
        rq_buf headers, body;   /* a NUL follows both after RQ_HTTP_OK */
        uint64_t retry_after_s; /* 0: no such header */

        char message[RQ_HTTP_MESSAGE_BYTES]; /* the cause of a failure */
        rq_err error;                        /* RQ_HTTP_LOCAL_ERROR: from on_body, or from reading the upload */
        int connect_errno;                   /* RQ_HTTP_NO_CONNECTION; 0: unknown */
        bool wants_certificate;              /* the server demands a client certificate, or another one */
        bool is_out_of_date;                 /* a certificate has expired or is not valid yet: see message */
} rq_http_response;

typedef struct rq_http_progress {
        uint64_t sent, send_total, received, receive_total; /* bytes; a total of 0 is unknown */
} rq_http_progress;

/* NULL and "" mean the default: the CAs of the system or the environment (trust.h), and no client certificate. */
typedef struct rq_http_tls {
        const char *ca_file, *ca_path, *cert_file, *key_file;
        bool no_verify;
} rq_http_tls;

/* Everything is borrowed for the duration of the call. All members but the first three are optional. */
typedef struct rq_http_request {
        const char *method, *url, *user_agent;
        rq_bytes headers;             /* lines, each followed by a NUL: see rq_http_add_header() */
        const char *user, *password;
        const char *token;            /* a bearer token, sent instead of them */

        rq_bytes body;
        FILE *upload;                 /* instead of body, from its start; a pipe is sent in chunks */
        /* Never resends the body. Otherwise libcurl does so when a reused connection breaks, which would repeat a
         * write. It also lets the server refuse a large body before it is sent (Expect: 100-continue). */
        bool at_most_once;

        rq_http_tls tls;
        bool direct;                  /* ignores http_proxy and related variables */
        const char *unix_socket;
        const char *connect_to;       /* "host:port" to connect to, whatever the URL says */
        const char *server_name;      /* the name in the server's certificate, if it is not the URL's host */
        bool path_as_is;              /* keeps "." and ".." in the path */
        /* Follows this many redirects with status 307 or 308, but none from HTTPS to HTTP. Others would drop the body.
         * Credentials in the URL go only to the same host. */
        unsigned redirects_max;
        long connect_ms, timeout_ms;  /* 0: libcurl's limit for connecting; no limit for the whole request */

        bool accept_gzip;
        size_t body_bytes_max;        /* of rq_http_response.body; 0: no limit */
        bool truncate;                /* drops the excess instead of failing with RQ_HTTP_TOO_LARGE */
        /* Receives the body of a 2xx response instead of rq_http_response.body. An error ends the request. */
        rq_err (*on_body)(void *arg, const rq_http_response *response, rq_bytes chunk);
        /* Called at least once a second. Returns false to cancel the request. */
        bool (*on_progress)(void *arg, const rq_http_progress *progress);
        void *arg;
} rq_http_request;

/* canceled: NULL, or a flag that another thread sets to end the current and all later requests. It takes effect within
 * a second, or at once with rq_http_wake(). Errors: RQ_ENOMEM. */
rq_err rq_http_new(const atomic_bool *canceled, rq_http **ret_http);
rq_http *rq_http_free(rq_http *http);
void rq_http_freep(rq_http **http);

/* May be called from any thread. */
void rq_http_wake(rq_http *http);

rq_http_result rq_http_send(rq_http *http, const rq_http_request *request, rq_http_response *response);
void rq_http_response_done(rq_http_response *response);

/* A raw connection, for a caller that writes HTTP/1.1 itself. rq_http_connect() closes the open connections, and
 * connects to the request's server without sending it. Reads and writes do not block: *ret_size is 0 if the socket is
 * not ready. *ret_closed: the server has closed the connection. */
rq_http_result rq_http_connect(rq_http *http, const rq_http_request *request, rq_http_response *response);
int rq_http_socket(const rq_http *http); /* -1: not connected */
rq_http_result rq_http_write(rq_http *http, rq_bytes bytes, size_t *ret_size, rq_http_response *response);
rq_http_result rq_http_read(rq_http *http, void *buffer, size_t capacity, size_t *ret_size, bool *ret_closed,
                            rq_http_response *response);

#endif
