/* Private to http_*.c: the state of a connection and of its server. */
#ifndef RQ_HTTP_STATE_H
#define RQ_HTTP_STATE_H

#include <llhttp.h>

#include "base/list.h"
#include "gzip/gzip.h"
#include "log/log.h"
#include "server/http_conn.h"
#include "server/http_server.h"
#include "server/transport.h"
#include "server/wheel.h"

enum {
        HTTP_READ_BYTES        = 64 * 1024,   /* asked of the kernel at a time */
        HTTP_TARGET_BYTES_MAX  = 1024 * 1024, /* enough for GET with long SQL */
        HTTP_HEADER_BYTES_MAX  = 64 * 1024,   /* all fields together */
        HTTP_HEAD_BYTES_MAX    = HTTP_TARGET_BYTES_MAX + HTTP_HEADER_BYTES_MAX,
        HTTP_PENDING_BYTES_MAX = 64 * 1024,   /* requests that wait behind the one in work (pipelined) */
        HTTP_QUEUE_LOW_BYTES   = 64 * 1024,   /* on_drained is called below this */
        HTTP_KEEP_BYTES_MAX    = 16 * 1024,   /* an idle connection keeps buffers up to this size */
        HTTP_CREDENTIALS_MAX   = 4096,        /* of an Authorization header */
        HTTP_PROGRESS_BYTES    = 4096,        /* a body makes progress only if so much of it comes */
        HTTP_DISCARD_BYTES_MAX = 256 * 1024,  /* how much of a body is read behind an early answer */
        HTTP_LINGER_MS         = 3000,        /* how long a client may still send after the last answer */
        HTTP_EOF_GRACE_MS      = 1000,        /* how long a client that only ended its side still gets its answer */
        HTTP_HANDSHAKE_MS      = 10000,       /* of TLS */
        HTTP_PROBE_US          = 30000000,    /* proxies commonly close a WebSocket after 60 s of silence */
        HTTP_INFLATE_BYTES     = 512 * 1024,  /* how much of one compressed body is inflated in one turn of the loop */
        HTTP_SLICE_BYTES       = 128 * 1024,  /* how much of a long answer is copied or compressed in one turn */
        HTTP_GZIP_BYTES_MIN    = 2048,        /* smaller answers aren't compressed */
        HTTP_DEFLATERS_MAX     = 64,          /* answers that are compressed at a time, with 270 KiB each */
        HTTP_TICK_MS           = 100,
        HTTP_RETRY_SEND_MS     = 1000,
        HTTP_ACCEPT_AGAIN_MS   = 100, /* the pause when the system had no room for a connection */
        HTTP_STOP_GRACE_US     = 100000, /* how long an idle connection outlives the stop */
};

typedef enum conn_state {
        CONN_IDLE,     /* between requests */
        CONN_HEADERS,  /* the first byte of a request was seen */
        CONN_BODY,     /* headers complete, body comes */
        CONN_WAIT,     /* the request is complete, its answer isn't */
        CONN_LINGER,   /* it was answered for the last time; what comes is thrown away */
        CONN_DEAD,     /* freed at the end of the turn */
} conn_state;

typedef enum answer_state { ANSWER_NONE, ANSWER_STREAMING, ANSWER_DONE } answer_state;

/* How far the parser is with a request. Only http_requests.c looks into it. */
typedef struct http_parsing {
        llhttp_t parser;
        rq_buf target, host, authorization;
        char content_type[128], accept[96], content_encoding[32], accept_encoding[64], transfer_encoding[32];
        rq_buf lines;            /* see http_conn_header_lines() */
        rq_buf *rare;            /* values of the fields that hardly any connection has; NULL: none came yet */
        char field[24];          /* the name of the header at hand in lower case, if we may look at that header */
        uint8_t field_size, content_type_size, accept_size, content_encoding_size, accept_encoding_size,
                transfer_encoding_size;
        uint8_t hosts, transfer_encodings; /* how many fields of that name there are; 2 means 2 or more */
        uint32_t header_bytes;
        size_t head_bytes;       /* all bytes of the head, including those between the fields */
        const char *sent, *shown; /* see server/request_line.h; shown is NULL if the line is parsed as it was sent */
        const char *complaint;   /* a text that says more than the status; NULL: there is none */
        unsigned refusal;        /* status for a request that ends in a parser error; 0: 400 */
        bool field_open;         /* the parser is in a name; else in a value */
        bool value_open;         /* it is in a header field's value, whose line hasn't ended yet */
        bool has_target, is_wide; /* the request line has come; it has more than ASCII in it */
        bool due;                /* see requests_is_due() */
} http_parsing;

/* Bodies and answers as gzip. Only http_encoding.c looks into it. */
typedef struct http_coding {
        gzip *inflater;          /* for a compressed body; NULL: none came yet */
        rq_buf deflated;         /* what is left of that body for the next turn, */
        rq_timer next_turn;      /* which this begins */
        gzip *deflater;          /* for an answer; NULL: it isn't compressed */
        bool of_body;            /* the body is gzip */
        /* inflating: the connection is held until deflated is used up. */
        bool inflating, more_to_inflate, inflated_whole;
        bool gzip_wanted;        /* the client takes gzip for the answer */
} http_coding;

/* An answer that leaves in slices. */
typedef struct long_body {
        rq_buf bytes;
        size_t at;
} long_body;

struct http_conn {
        http_server *server;
        transport transport;
        rq_list node;            /* in the list of all connections */
        rq_list dirty_node;      /* in the list of those with something to do at the end of the turn */
        rq_list idle_node;       /* in the list of those without a whole header, the longest idle one first */
        wheel_entry deadline;
        conn_state state;
        answer_state answer;

        http_parsing in;
        http_coding coding;
        http_request request;
        uint64_t body_bytes, progress_bytes;
        void *data;
        rq_buf warnings;         /* header fields for the response: http_conn_add_warning() */
        void *sent_note;         /* see http_conn_await_sent(); NULL: none */
        rq_buf watched;          /* see http_conn_watch(); empty: nobody watches */

        long_body *long_body;    /* NULL: none. While there is one, the transport isn't empty */

        rq_buf pending;          /* bytes that were read and not parsed yet: pipelined requests */
        size_t pending_at;

        uint64_t owner, accepted_ns;
        uint64_t refused_owner;  /* if is_extra */
        quota_hold claim, address_hold; /* a live connection has one of them */
        rq_list unclaimed_node;

        quota_hold memory;       /* of http_limits.budget */
        size_t out_high_bytes;
        bool has_overdrawn;      /* it has grown while that was exhausted */

        bool is_dirty, is_idle;
        bool is_extra;           /* see http_conn_claim_extra() */
        bool expects_continue;   /* the client waits for "100 Continue", and hasn't been told yet */
        bool told;               /* handlers know of the request */
        bool keep_alive, close_after, linger_after, chunked, no_body;
        bool eof, keep_on_eof;
        bool detects_close;      /* see http_conn_detect_close() */
        bool sent_first_byte;    /* of the response, ahead of the rest */
        const char *probe;       /* another protocol is spoken (http_conn_upgrade()); NULL: it is HTTP */
        bool probed;             /* the probe was sent, and nothing has come since */
        bool any_size, throttled; /* the body has no limit; it isn't read for now */
        bool opened;             /* it can speak: there is no handshake, or it is over */
        bool has_progressed;     /* the kernel has taken output since the last conn_retry_send() */
        bool held, released;     /* released: nothing was parsed since the release */
};

struct http_server {
        rq_loop *loop;
        http_limits limits;
        http_handlers handlers;
        http_metrics *metrics;
        rq_buf common, served_by; /* lines that are in every answer */
        rq_buf other_common;      /* for the opposite of allows_credentials */
        bool allows_credentials;
        char date[40];
        uint64_t date_s;
        uint64_t now_ns;          /* when the wake-up at hand began */

        rq_buf scratch;          /* used only within a call */
        size_t deflater_count;
        rq_list conns, dirty, idle;
        size_t conn_count;
        quota addresses;          /* counts the unclaimed connections */
        rq_list unclaimed;        /* the oldest first */
        bool is_shared;           /* see http_server_share() */
        rq_task turn_end;
        wheel deadlines;
        rq_timer tick;
        bool tick_set;
        uint64_t retry_send_ns;  /* when queued output is next offered to the kernel */

        struct http_listener {
                http_socket socket;
                struct event *acceptable;
                http_server *server;
        } listeners[HTTP_LISTENERS_MAX];
        size_t listener_count;
        transport_tls tls;       /* used if limits.tls is there */
        rq_log_limit tls_log, accept_log;
        rq_timer accept_again;   /* to be set when the system had no room for a connection */
        bool accepting, stopping, closes; /* closes: connections end with their next answer */
        void (*on_empty)(void *arg);
        void *on_empty_arg;
        char address[HTTP_ADDRESS_BYTES];
        uint8_t buffer[HTTP_READ_BYTES];
};

/* http_conn.c */
rq_err conn_new(http_server *server, int take_fd, bool is_unix);
void conn_free(http_conn *conn);
void conn_lost(http_conn *conn);                    /* the connection is lost; it is freed at the end of the turn */
void conn_service(http_conn *conn);                 /* the work at the end of a turn: parse what waits, send, close */
void conn_expired(http_conn *conn);
void conn_retry_send(http_conn *conn);
void conn_close_when_idle(http_conn *conn);
void conn_set_idle(http_conn *conn, bool idle);
void conn_become_idle(http_conn *conn);             /* the request and its answer are over */
void conn_sent(http_conn *conn, size_t bytes);      /* the client's time begins anew with each byte that it takes */
void conn_tell_gone(http_conn *conn);               /* tells the handlers that there is nobody to answer to */
void conn_ask_for_body(http_conn *conn);            /* "100 Continue", if the client waits for it */
bool conn_wants_input(const http_conn *conn);
bool conn_is_lingering(const http_conn *conn);      /* everything was said, and nothing more is listened to */

/* http_answer.c. http_conn.c advances the state. */
void conn_before_answer(http_conn *conn);
void conn_answered(http_conn *conn);

/* http_answer.c: moves the next slice of long_body to the transport. The connection may be lost afterwards. */
void conn_queue_slice(http_conn *conn);
void conn_free_long_body(http_conn *conn);
static inline size_t conn_long_size(const http_conn *conn) {
        return conn->long_body != NULL ? conn->long_body->bytes.size : 0;
}

/* http_budget.c; only with http_limits.budget. */
void conn_update_charge(http_conn *conn);
void conn_enforce_budget(http_conn *conn);          /* may refuse or close the connection */

static inline void conn_charge(http_conn *conn) {
        if (conn->server->limits.budget != NULL)
                conn_update_charge(conn);
}

/* http_claims.c */
void claims_init(http_server *server);
void claims_done(http_server *server);
void claims_add(http_conn *conn);
void claims_remove(http_conn *conn);                /* may be called twice */
bool claims_are_full(const http_server *server);
void claims_make_room(http_server *server);         /* closes a connection for a new one, if any gives way */

/* http_server.c */
void server_dirty(http_server *server, http_conn *conn);
void server_set_deadline(http_server *server, http_conn *conn, uint64_t after_us);
void server_conn_gone(http_server *server);
const char *server_date(http_server *server);

#endif
