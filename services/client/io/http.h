/* Requests to the nodes that were named: to the first that can be reached. */
#ifndef RQ_CLIENT_IO_HTTP_H
#define RQ_CLIENT_IO_HTTP_H

#include <signal.h>
#include <stdbool.h>
#include <stdio.h>

#include "base/bytes.h"
#include "core/database_choice.h"
#include "error_code.h"
#include "http/client.h"
#include "http/fields.h"

enum { HTTP_WARNINGS_MAX = 4, HTTP_WARNING_BYTES = 256 };
enum { HTTP_HOSTS_MAX = 64, HTTP_CONNECT_MS = 10000, HTTP_PROBLEM_BYTES = 512, HTTP_NODE_BYTES = 272,
       HTTP_PLACE_BYTES = 384 };
#define HTTP_USER_AGENT "rqsql/" RQ_VERSION
/* The tools act on what they read, so -read-level of a node or proxy must not weaken their reads. */
#define HTTP_READ_LEVEL "X-Rq-Read-Level: weak"

typedef struct http_client {
        rq_http *connections;              /* shared by copies of this struct */
        const char *hosts[HTTP_HOSTS_MAX]; /* "name:port" */
        size_t host_count, host;           /* host: the one in use */
        const char *quick_host;            /* the host that quick requests have a connection to, or NULL */
        const char *scheme, *prefix;       /* prefix: "" or "/path", without a slash at its end */
        database_choice database;          /* of all requests about data, at every host */
        const char *socket;                /* of a unix socket, or NULL */
        const char *local_socket;          /* used if it exists and no host can be reached, or NULL */
        const char *ca_file, *cert_file, *key_file;
        bool insecure;
        bool ignores_cancel;               /* Ctrl-C does not end its requests, unless they stall */
        bool hosts_are_implied;            /* they are a profile's: the user has not chosen a node */
        const char *refusal;               /* why no request may be sent, or NULL */
        const char *user, *password;       /* or NULL */
        const char *token;                 /* shown instead of them, or NULL */
        const char *token_file;            /* that it was read from, or NULL */
        char view[80];                     /* a parameter for all requests about data, as as_of=12; "": none */
        long timeout_ms;                   /* of a request for data; 0: as long as the node takes */
} http_client;

typedef struct http_request {
        const char *method;     /* GET, POST, DELETE */
        rq_bytes path;          /* with its parameters: "db/request?timings" */
        const char *type;       /* of the body, or NULL */
        const char *key;        /* its Idempotency-Key, or NULL */
        rq_bytes body;
        FILE *upload;           /* instead of body: sent from its start */
        FILE *download;         /* where the answer goes if its status is 200; else into http_answer */
        /* Takes the answer piece by piece if its status is 200. An error ends the request. */
        rq_err (*take)(void *arg, rq_bytes piece);
        /* Is called about each second, and when bytes move. False ends the request. May be NULL. */
        bool (*continues)(void *arg, const rq_http_progress *progress);
        void *take_arg;         /* of both */
        bool progress;          /* shown on the terminal */
        bool is_quiet;          /* hosts that are skipped are not named on stderr */
        const char *activity;   /* shown on a terminal with the elapsed time, while the node works; or NULL */
        bool endless;           /* no time limit */
        bool one_host;          /* it belongs to a transaction, which is open at one node only */
        bool quick;             /* a small POST with a type (http_quick.h); a client sends only such, or none */
} http_request;

typedef struct http_answer {
        long status;            /* 0: there is no answer, and problem says why */
        bool cancelled;         /* by Ctrl-C */
        bool untrusted;         /* without an answer: somebody is there, but with no certificate that counts */
        bool has_bad_certificate; /* untrusted, and not merely because the handshake broke off */
        bool failed_in_tls;     /* without an answer: untrusted, or the server wants a client certificate */
        bool not_http;          /* without an answer: the server speaks another protocol */
        bool sent;              /* without an answer: whether the node may have got the request */
        char version[32];       /* X-Rqlite-Version; "": none */
        char served_by[HTTP_NODE_BYTES];   /* X-Rqlite-Served-By; "": none */
        unsigned long long index;          /* X-Rq-Index; 0: none */
        error_code error;       /* X-Rq-Error; ERROR_NONE: none. Use http_answer_error() */
        char reason[HTTP_WARNING_BYTES];   /* X-Rq-Reason: why credentials were refused; "": none */
        char warnings[HTTP_WARNINGS_MAX][HTTP_WARNING_BYTES]; /* X-Rq-Warning */
        size_t warning_count;
        rq_buf body;
        char problem[HTTP_PROBLEM_BYTES];
} http_answer;

/* The code of a refusal. For rqlite and for rq before 0.4, which send none, a few codes are derived from the text. */
error_code http_answer_error(const http_answer *answer);

/* Set by Ctrl-C, which ends the request under way. */
extern volatile sig_atomic_t http_cancelled;

/* Errors: RQ_ENOMEM. */
rq_err http_open(http_client *client);
void http_close(http_client *client);

/* Tries the other hosts if one can't be reached. What may have been sent isn't sent again. If some refuse
 * and the others can't be reached, the answer is the last refusal. The answer is the caller's. */
void http_send(http_client *client, const http_request *request, http_answer *answer);

void http_answer_done(http_answer *answer);

/* "http://name:port" of the node in use, or the socket's path; with the database, if one was chosen. */
const char *http_place(const http_client *client, char *text, size_t size);

/* What a status means: "Not Found"; "" for rare ones. */
const char *http_reason(long status);

/* The same user, certificates and connection for another node, "http://name:port" or "name:port". A list of nodes may
 * lead the shell to HTTPS, but never out of it. address must live as long. */
http_client http_to_node(const http_client *client, const char *address);

#endif
