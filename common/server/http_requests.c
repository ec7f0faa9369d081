#include "server/http_requests.h"

#include <stdlib.h>
#include <strings.h>

#include "base/clock.h"
#include "base/utf8.h"
#include "server/fields.h"
#include "server/http_encoding.h"
#include "server/namespace.h"
#include "server/request_line.h"

/* --- the head --------------------------------------------------------------- */

static http_conn *conn_of(llhttp_t *parser) { return parser->data; }

/* Fields that take no memory where they don't come. Of a longer value only the beginning counts. */
enum { RARE_KEY, RARE_EVENT_ID, RARE_REQUEST_ID, RARE_WEBSOCKET_KEY, RARE_WEBSOCKET_PROTOCOLS, RARE_FETCH_SITE,
       RARE_ORIGIN, RARE_FORWARDED_HOST, RARE_ATTEMPT, RARE_DEADLINE, RARE_NAMESPACE, RARE_NAMESPACE_BIN,
       RARE_UPGRADE, RARE_WEBSOCKET_VERSION, RARE_READ_LEVEL, RARE_READ_FRESHNESS, RARE_FORWARDED_FOR,
       RARE_LIBSQL_VERSION, RARE_COUNT };

enum { HOST_BYTES_MAX = 300 }; /* more than a scheme, the longest DNS name and a port */

#define NAME(text) text, sizeof text - 1
static const struct { const char *name; uint8_t name_size; uint16_t room; bool is_needed; } rare_fields[RARE_COUNT] = {
        [RARE_KEY] = { NAME("idempotency-key"), HTTP_KEY_BYTES_MAX + 1, true }, /* the write might be done twice */
        [RARE_EVENT_ID] = { NAME("last-event-id"), 64, false },
        [RARE_REQUEST_ID] = { NAME("x-request-id"), HTTP_REQUEST_ID_BYTES_MAX + 1, false },
        [RARE_WEBSOCKET_KEY] = { NAME("sec-websocket-key"), 32, false },
        [RARE_WEBSOCKET_PROTOCOLS] = { NAME("sec-websocket-protocol"), 96, false },
        [RARE_FETCH_SITE] = { NAME("sec-fetch-site"), 16, true }, /* the request would be let in */
        [RARE_ORIGIN] = { NAME("origin"), HOST_BYTES_MAX, true }, /* likewise */
        [RARE_FORWARDED_HOST] = { NAME("x-forwarded-host"), HOST_BYTES_MAX, false },
        [RARE_FORWARDED_FOR] = { NAME("x-forwarded-for"), 64, false },
        [RARE_ATTEMPT] = { NAME("x-rq-attempt"), 24, true },
        [RARE_DEADLINE] = { NAME("x-rq-deadline"), 24, true },
        [RARE_NAMESPACE] = { NAME("x-namespace"), 128, true }, /* the request would reach another database */
        [RARE_NAMESPACE_BIN] = { NAME("x-namespace-bin"), 256, true },
        [RARE_UPGRADE] = { NAME("upgrade"), 32, false },
        [RARE_WEBSOCKET_VERSION] = { NAME("sec-websocket-version"), 8, false },
        [RARE_READ_LEVEL] = { NAME("x-rq-read-level"), 16, true }, /* the read might be stale */
        [RARE_READ_FRESHNESS] = { NAME("x-rq-read-freshness"), 32, true },
        [RARE_LIBSQL_VERSION] = { NAME("x-libsql-client-version"), 64, true }, /* a rounded id might be used */
};
#undef NAME

static rq_bytes rare_of(const http_conn *conn, int field) {
        return conn->in.rare != NULL ? rq_buf_bytes(&conn->in.rare[field]) : (rq_bytes) {0};
}

static bool rounds_integers(const http_conn *conn) {
        const rq_bytes driver = rare_of(conn, RARE_LIBSQL_VERSION);
        return driver.size > 0 && memmem(driver.data, driver.size, "python", strlen("python")) != NULL;
}

static int on_message_begin(llhttp_t *parser) {
        http_conn *conn = conn_of(parser);
        conn->state = CONN_HEADERS; /* idle still: a header that drips is to make room, too */
        conn->request = (http_request) {0};
        conn->in.target.size = conn->in.host.size = 0;
        conn->in.content_type_size = conn->in.accept_size = conn->in.content_encoding_size =
                conn->in.accept_encoding_size = 0;
        conn->in.transfer_encoding_size = 0;
        conn->in.hosts = conn->in.transfer_encodings = 0;
        conn->in.complaint = NULL;
        (void) encoding_choose(conn, (rq_bytes) {0}, (rq_bytes) {0});
        conn->in.authorization.size = 0;
        for (int i = 0; conn->in.rare != NULL && i < RARE_COUNT; i++)
                conn->in.rare[i].size = 0;
        conn->in.field_size = 0;
        conn->in.field_open = false;
        conn->in.header_bytes = 0;
        conn->body_bytes = conn->progress_bytes = 0;
        conn->in.head_bytes = 0;
        conn->in.has_target = conn->in.is_wide = conn->in.value_open = false;
        conn->expects_continue = conn->keep_on_eof = conn->detects_close = conn->any_size = conn->throttled = false;
        return 0;
}

static int refuse(http_conn *conn, unsigned status) {
        conn->in.refusal = status;
        return HPE_USER;
}

static int on_url(llhttp_t *parser, const char *at, size_t size) {
        http_conn *conn = conn_of(parser);
        if (conn->in.shown != NULL) /* what was sent, not what the parser was shown */
                at = conn->in.sent + (at - conn->in.shown);
        if (conn->in.target.size + size > HTTP_TARGET_BYTES_MAX || rq_buf_append(&conn->in.target, at, size) < 0)
                return refuse(conn, 431);
        return 0;
}

static int on_url_complete(llhttp_t *parser) {
        conn_of(parser)->in.has_target = true;
        return 0;
}

static int count_header(http_conn *conn, size_t size) {
        conn->in.header_bytes += (uint32_t) size;
        return conn->in.header_bytes > HTTP_HEADER_BYTES_MAX ? refuse(conn, 431) : 0;
}

static int on_header_field(llhttp_t *parser, const char *at, size_t size) {
        http_conn *conn = conn_of(parser);
        if (conn->state != CONN_HEADERS) /* trailers are not looked at */
                return 0;
        size_t around = 0;
        if (!conn->in.field_open) {
                conn->in.field_open = true;
                conn->in.field_size = 0;
                around = 4; /* ": " and the end of the line */
        }
        for (size_t i = 0; i < size && conn->in.field_size < sizeof conn->in.field; i++) {
                char c = at[i];
                conn->in.field[conn->in.field_size++] = c >= 'A' && c <= 'Z' ? (char) (c | 0x20) : c;
        }
        return count_header(conn, size + around);
}

static bool field_is(const http_conn *conn, const char *name) {
        return conn->in.field_size == strlen(name) && memcmp(conn->in.field, name, conn->in.field_size) == 0;
}

/* Takes the first one of several Authorization fields. One that is too long counts as none. */
static int take_credentials(http_conn *conn, const char *at, size_t size, bool begins) {
        if (begins && conn->in.authorization.size > 0)
                conn->in.field_size = 0;
        else if (conn->in.authorization.size + size > HTTP_CREDENTIALS_MAX)
                conn->in.authorization.size = conn->in.field_size = 0;
        else if (rq_buf_append(&conn->in.authorization, at, size) < 0)
                return refuse(conn, 431);
        return count_header(conn, size);
}

/* Keeps the value of a field, of several the last one, as far as there is room. */
static void keep_value(char *value, size_t room, uint8_t *value_size, const char *at, size_t size, bool begins) {
        if (begins)
                *value_size = 0;
        size_t left = room - *value_size, taken = size < left ? size : left;
        memcpy(value + *value_size, at, taken);
        *value_size = (uint8_t) (*value_size + taken);
}

/* Does the same for a rare field. False: there is no memory for one that is needed. */
static bool keep_rare(http_conn *conn, const char *at, size_t size, bool begins) {
        int i = 0;
        while (i < RARE_COUNT && (conn->in.field_size != rare_fields[i].name_size ||
                                  memcmp(conn->in.field, rare_fields[i].name, conn->in.field_size) != 0))
                i++;
        if (i == RARE_COUNT)
                return true;
        if (conn->in.rare == NULL && (conn->in.rare = calloc(RARE_COUNT, sizeof *conn->in.rare)) == NULL)
                return !rare_fields[i].is_needed;
        rq_buf *value = &conn->in.rare[i];
        if (begins && i != RARE_NAMESPACE && i != RARE_NAMESPACE_BIN && i != RARE_WEBSOCKET_PROTOCOLS)
                value->size = 0;
        else if (begins && value->size < rare_fields[i].room && rq_buf_append(value, ",", 1) < 0)
                return false;
        const size_t left = rare_fields[i].room - value->size;
        return rq_buf_append(value, at, size < left ? size : left) >= 0 || !rare_fields[i].is_needed;
}

static int on_header_value(llhttp_t *parser, const char *at, size_t size) {
        http_conn *conn = conn_of(parser);
        if (conn->state != CONN_HEADERS)
                return 0;
        bool begins = conn->in.field_open;
        conn->in.field_open = false;
        conn->in.value_open = true;
        if (conn->server->limits.credentials && field_is(conn, "authorization"))
                return take_credentials(conn, at, size, begins);
        if (field_is(conn, "content-type")) {
                keep_value(conn->in.content_type, sizeof conn->in.content_type, &conn->in.content_type_size, at, size,
                           begins);
        } else if (field_is(conn, "accept")) {
                keep_value(conn->in.accept, sizeof conn->in.accept, &conn->in.accept_size, at, size, begins);
        } else if (field_is(conn, "content-encoding")) {
                keep_value(conn->in.content_encoding, sizeof conn->in.content_encoding, &conn->in.content_encoding_size,
                           at, size, begins);
        } else if (field_is(conn, "accept-encoding")) {
                keep_value(conn->in.accept_encoding, sizeof conn->in.accept_encoding, &conn->in.accept_encoding_size,
                           at, size, begins);
        } else if (field_is(conn, "host")) {
                if (begins && conn->in.hosts < 2)
                        conn->in.hosts++;
                const size_t left = HOST_BYTES_MAX - conn->in.host.size;
                if (rq_buf_append(&conn->in.host, at, size < left ? size : left) < 0)
                        return refuse(conn, 431);
        } else if (field_is(conn, "transfer-encoding")) {
                if (begins && conn->in.transfer_encodings < 2)
                        conn->in.transfer_encodings++;
                keep_value(conn->in.transfer_encoding, sizeof conn->in.transfer_encoding,
                           &conn->in.transfer_encoding_size, at, size, begins);
        } else if (field_is(conn, "expect") && size == 12 && strncasecmp(at, "100-continue", 12) == 0) {
                /* Split over two reads it is not seen, and the client's own patience ends the wait. */
                conn->expects_continue = true;
        } else if (!keep_rare(conn, at, size, begins)) {
                return refuse(conn, 431);
        }
        return count_header(conn, size);
}

static int on_header_value_complete(llhttp_t *parser) {
        conn_of(parser)->in.value_open = false;
        return 0;
}

static unsigned method_of(const llhttp_t *parser) {
        switch (parser->method) {
        case HTTP_GET: return METHOD_GET;
        case HTTP_HEAD: return METHOD_HEAD;
        case HTTP_POST: return METHOD_POST;
        case HTTP_PUT: return METHOD_PUT;
        case HTTP_DELETE: return METHOD_DELETE;
        case HTTP_OPTIONS: return METHOD_OPTIONS;
        default: return METHOD_OTHER;
        }
}

/* Looks for what a proxy in front could read in another way than the gateway does (RFC 9112, 3.2
 * and 6.1), beyond what the parser refuses. Returns the status to refuse it with; 0: there is
 * nothing. */
static unsigned ambiguity_of(http_conn *conn, const llhttp_t *parser) {
        bool is_1_0 = parser->http_minor == 0;
        if (conn->in.hosts > 1)
                conn->in.complaint = "400 Bad Request: more than one Host";
        else if (conn->in.hosts == 0 && !is_1_0)
                conn->in.complaint = "400 Bad Request: missing required Host header";
        else if (conn->in.transfer_encodings > 0 && is_1_0)
                conn->in.complaint = "400 Bad Request: HTTP/1.0 has no Transfer-Encoding";
        else if (conn->in.is_wide && utf8_valid_prefix(rq_buf_bytes(&conn->in.target)) != conn->in.target.size)
                conn->in.complaint = "400 Bad Request: the path or the query string isn't UTF-8";
        if (conn->in.complaint != NULL)
                return 400;
        if ((parser->flags & F_CHUNKED) == 0)
                return conn->in.transfer_encodings > 0 ? 400 : 0;
        size_t size = conn->in.transfer_encoding_size;
        while (size > 0 &&
               (conn->in.transfer_encoding[size - 1] == ' ' || conn->in.transfer_encoding[size - 1] == '\t'))
                size--;
        bool is_plain = conn->in.transfer_encodings == 1 && size == 7 &&
                        strncasecmp(conn->in.transfer_encoding, "chunked", 7) == 0;
        return is_plain ? 0 : 501;
}

/* RFC 6455, 4.2.1. An offer of other protocols is ignored, whatever its form. */
static bool is_valid_handshake(const http_conn *conn) {
        const rq_bytes offered = conn->request.websocket_protocols;
        if (offered.size == 0 || memmem(offered.data, offered.size, "hrana", 5) == NULL)
                return true;
        return conn->request.method == METHOD_GET &&
               field_equals_ignoring_case(field_trim(rare_of(conn, RARE_UPGRADE)), rq_bytes_text("websocket")) &&
               rq_bytes_equal(field_trim(rare_of(conn, RARE_WEBSOCKET_VERSION)), rq_bytes_text("13"));
}

static void refuse_handshake(http_conn *conn) {
        conn->server->metrics->bad_requests++;
        http_refuse_with(conn, (http_head) { .status = 400, .error = ERROR_INVALID_REQUEST,
                                             .fields = "Sec-WebSocket-Version: 13\r\n" },
                         "a WebSocket handshake must be a GET request with Upgrade: websocket and "
                         "Sec-WebSocket-Version: 13. Check that a reverse proxy forwards the Upgrade header");
}

/* The id that a client gave its request, if it can stand in a log: printable, without blanks, and not too long. */
static rq_bytes request_id_of(const http_conn *conn) {
        const rq_bytes id = rare_of(conn, RARE_REQUEST_ID);
        for (size_t i = 0; i < id.size; i++)
                if (id.data[i] <= ' ' || id.data[i] > '~')
                        return (rq_bytes) {0};
        return id.size <= HTTP_REQUEST_ID_BYTES_MAX ? id : (rq_bytes) {0};
}

rq_err http_conn_add_namespace(http_conn *conn, rq_bytes name) {
        if (name.size == 0)
                return RQ_OK;
        if (conn->in.rare == NULL && (conn->in.rare = calloc(RARE_COUNT, sizeof *conn->in.rare)) == NULL)
                return RQ_ENOMEM;
        const rq_err r = namespace_add(&conn->in.rare[RARE_NAMESPACE], name, true);
        conn->request.namespaces = rare_of(conn, RARE_NAMESPACE);
        return r;
}

rq_err http_conn_add_host_namespace(http_conn *conn, const char *domain) {
        if (domain[0] == '\0')
                return RQ_OK;
        const origin_fields *page = &conn->request.page;
        rq_err r = http_conn_add_namespace(conn, namespace_of_host(page->host, domain));
        for (rq_bytes rest = page->forwarded_host; r >= 0 && rest.size > 0;)
                r = http_conn_add_namespace(conn, namespace_of_host(field_take(&rest, ','), domain));
        return r;
}

static int on_headers_complete(llhttp_t *parser) {
        http_conn *conn = conn_of(parser);
        bool has_length = (parser->flags & F_CONTENT_LENGTH) != 0;

        conn_set_idle(conn, false);
        if (parser->http_major != 1)
                return refuse(conn, 400);
        unsigned ambiguity = ambiguity_of(conn, parser);
        if (ambiguity != 0)
                return refuse(conn, ambiguity);
        const rq_bytes encoded = rare_of(conn, RARE_NAMESPACE_BIN);
        if (encoded.size > 0 && namespace_add_encoded(&conn->in.rare[RARE_NAMESPACE], encoded) < 0)
                return refuse(conn, 431);
        parser->upgrade = 0; /* offers of another protocol are ignored */
        conn->keep_alive = llhttp_should_keep_alive(parser) != 0 && !conn->server->stopping;
        conn->chunked = parser->http_minor >= 1;
        conn->no_body = parser->method == HTTP_HEAD;
        conn->close_after = !conn->keep_alive;
        conn->linger_after = false;
        conn->request = (http_request) {
                .method = method_of(parser),
                .target = (char *) conn->in.target.data,
                .target_size = conn->in.target.size,
                .content_type = rq_bytes_of(conn->in.content_type, conn->in.content_type_size),
                .accept = rq_bytes_of(conn->in.accept, conn->in.accept_size),
                .idempotency_key = rare_of(conn, RARE_KEY),
                .attempt = rare_of(conn, RARE_ATTEMPT),
                .deadline = rare_of(conn, RARE_DEADLINE),
                .read_level = rare_of(conn, RARE_READ_LEVEL),
                .read_freshness = rare_of(conn, RARE_READ_FRESHNESS),
                .rounds_integers = rounds_integers(conn),
                .namespaces = rare_of(conn, RARE_NAMESPACE),
                .last_event_id = rare_of(conn, RARE_EVENT_ID),
                .forwarded_for = rare_of(conn, RARE_FORWARDED_FOR),
                .request_id = request_id_of(conn),
                .authorization = rq_buf_bytes(&conn->in.authorization),
                .websocket_key = rare_of(conn, RARE_WEBSOCKET_KEY),
                .websocket_protocols = rare_of(conn, RARE_WEBSOCKET_PROTOCOLS),
                .page = { .origin = rare_of(conn, RARE_ORIGIN),
                          .fetch_site = rare_of(conn, RARE_FETCH_SITE),
                          .host = rq_buf_bytes(&conn->in.host),
                          .forwarded_host = rare_of(conn, RARE_FORWARDED_HOST) },
                .has_length = has_length,
                .content_length = has_length ? parser->content_length : 0,
                .has_body = (has_length && parser->content_length > 0) || (parser->flags & F_CHUNKED) != 0,
                .started_ns = conn->server->now_ns,
        };
        if (!conn->chunked || !conn->request.has_body)
                conn->expects_continue = false; /* HTTP/1.0 doesn't know it */
        conn->state = CONN_BODY;
        const bool is_known = encoding_choose(conn,
                                              rq_bytes_of(conn->in.content_encoding, conn->in.content_encoding_size),
                                              rq_bytes_of(conn->in.accept_encoding, conn->in.accept_encoding_size));
        if (conn->request.has_body && !is_known)
                return refuse(conn, 415);
        if (conn->transport.met_plain) {
                conn->server->metrics->bad_requests++;
                conn->close_after = conn->linger_after = true;
                http_refuse(conn, 400, ERROR_INVALID_REQUEST, "Client sent an HTTP request to an HTTPS server.");
                return 0;
        }
        if (conn->request.websocket_key.size > 0 && !is_valid_handshake(conn)) {
                refuse_handshake(conn);
                return 0;
        }
        conn->told = true;
        conn->server->metrics->requests_received++;
        conn->server->handlers.on_headers(conn->server->handlers.arg, conn);
        if (conn->held)
                return HPE_PAUSED;
        conn_ask_for_body(conn);
        return 0;
}

/* --- the body --------------------------------------------------------------- */

static int on_body(llhttp_t *parser, const char *at, size_t size) {
        http_conn *conn = conn_of(parser);
        conn->body_bytes += size;
        conn->server->metrics->body_bytes_received += size;
        if (conn->answer == ANSWER_NONE && conn->state == CONN_BODY && encoding_is_of_body(conn)) {
                unsigned status = encoding_take(conn, rq_bytes_of(at, size));
                if (status != 0)
                        return refuse(conn, status);
                if (conn->held)
                        return HPE_PAUSED;
        } else if (conn->answer == ANSWER_NONE && conn->state == CONN_BODY) {
                conn->server->handlers.on_body(conn->server->handlers.arg, conn, rq_bytes_of(at, size));
        } else if (conn->answer == ANSWER_DONE && conn->body_bytes > HTTP_DISCARD_BYTES_MAX) {
                conn->close_after = conn->linger_after = true;
                server_dirty(conn->server, conn); /* the answer may have left already */
        }
        /* A body that nobody wants to read has a limit, too. */
        if (conn->answer == ANSWER_NONE && conn->state == CONN_BODY && !conn->any_size &&
            conn->body_bytes > conn->server->limits.body_bytes_max)
                return refuse(conn, 413);
        return conn->state == CONN_DEAD || conn_is_lingering(conn) ? HPE_USER : 0;
}

/* A request is complete. The bytes after it are the next one, which isn't read before this one is
 * answered. */
static int on_message_complete(llhttp_t *parser) {
        http_conn *conn = conn_of(parser);
        if (conn->state == CONN_DEAD || conn_is_lingering(conn))
                return HPE_PAUSED;
        if (encoding_is_of_body(conn) && conn->request.has_body && conn->answer == ANSWER_NONE) {
                unsigned status = encoding_end(conn);
                if (status != 0)
                        return refuse(conn, status);
        }
        conn->state = CONN_WAIT;
        if (conn->answer == ANSWER_DONE) {
                if (!conn->close_after)
                        conn_become_idle(conn);
        } else if (conn->answer == ANSWER_NONE) {
                conn->server->handlers.on_complete(conn->server->handlers.arg, conn);
        }
        return HPE_PAUSED;
}

static const llhttp_settings_t settings = {
        .on_message_begin = on_message_begin,
        .on_url = on_url,
        .on_url_complete = on_url_complete,
        .on_header_field = on_header_field,
        .on_header_value = on_header_value,
        .on_header_value_complete = on_header_value_complete,
        .on_headers_complete = on_headers_complete,
        .on_body = on_body,
        .on_message_complete = on_message_complete,
};

/* --- header lines for a proxy ------------------------------------------------ */

static int keep_line(llhttp_t *parser, const char *at, size_t size) {
        http_conn *conn = conn_of(parser);
        return conn->state == CONN_HEADERS && rq_buf_append(&conn->in.lines, at, size) < 0 ? refuse(conn, 503) : 0;
}

static int on_relayed_begin(llhttp_t *parser) {
        conn_of(parser)->in.lines.size = 0;
        return on_message_begin(parser);
}

static int on_relayed_field(llhttp_t *parser, const char *at, size_t size) {
        const int r = on_header_field(parser, at, size);
        return r != 0 ? r : keep_line(parser, at, size);
}

static int on_relayed_field_complete(llhttp_t *parser) { return keep_line(parser, ": ", 2); }

static int on_relayed_value(llhttp_t *parser, const char *at, size_t size) {
        const int r = on_header_value(parser, at, size);
        return r != 0 ? r : keep_line(parser, at, size);
}

static int on_relayed_value_complete(llhttp_t *parser) {
        (void) on_header_value_complete(parser);
        return keep_line(parser, "\r\n", 2);
}

static const llhttp_settings_t relay_settings = {
        .on_message_begin = on_relayed_begin,
        .on_url = on_url,
        .on_url_complete = on_url_complete,
        .on_header_field = on_relayed_field,
        .on_header_field_complete = on_relayed_field_complete,
        .on_header_value = on_relayed_value,
        .on_header_value_complete = on_relayed_value_complete,
        .on_headers_complete = on_headers_complete,
        .on_body = on_body,
        .on_message_complete = on_message_complete,
};

const char *http_conn_method(const http_conn *conn) { return llhttp_method_name(conn->in.parser.method); }
rq_bytes http_conn_header_lines(const http_conn *conn) { return rq_buf_bytes(&conn->in.lines); }

/* --- what is no request ----------------------------------------------------- */

static void answer_refused(http_conn *conn, unsigned status) {
        static const struct { unsigned status; error_code error; const char *text; } texts[] = {
                { 400, ERROR_INVALID_REQUEST, "400 Bad Request: malformed HTTP" },
                { 405, ERROR_METHOD_NOT_ALLOWED, "" },
                { 413, ERROR_REQUEST_TOO_LARGE, "413 Payload Too Large" },
                { 415, ERROR_UNSUPPORTED, "415 Unsupported Media Type: of Content-Encoding, only gzip is understood" },
                { 503, ERROR_OVERLOADED, "503 Service Unavailable: out of memory" },
                { 501, ERROR_UNSUPPORTED, "501 Not Implemented: of Transfer-Encoding, only chunked is understood" },
                { 431, ERROR_REQUEST_TOO_LARGE, "431 Request Header Fields Too Large" },
        };
        size_t i = 0;
        while (i + 1 < sizeof texts / sizeof texts[0] && texts[i].status != status)
                i++;
        bool is_damaged = conn->in.refusal == 400 &&
                          encoding_is_of_body(conn); /* the header is over, and nothing else refuses with it */
        conn->keep_alive = conn->no_body = false;
        conn->close_after = conn->linger_after = true;
        const char *text = is_damaged ? "400 Bad Request: the body is no gzip, or damaged" : texts[i].text;
        http_refuse(conn, texts[i].status, texts[i].error, conn->in.complaint != NULL ? conn->in.complaint : text);
}

static void refuse_malformed(http_conn *conn, llhttp_errno_t error) {
        http_metrics *m = conn->server->metrics;
        unsigned status = conn->in.refusal != 0 ? conn->in.refusal : error == HPE_INVALID_METHOD ? 405 : 400;
        if (status == 431)
                m->header_limit++;
        else if (status == 413)
                m->body_limit++;
        else
                m->bad_requests++;

        if (conn->answer == ANSWER_NONE) {
                conn_tell_gone(conn);
                answer_refused(conn, status);
        } else if (conn->answer == ANSWER_STREAMING) { /* the body went wrong behind the answer */
                m->answers_cut++;
                conn_lost(conn);
        } else {
                conn->close_after = conn->linger_after = true;
                server_dirty(conn->server, conn);
        }
}

/* Says more than "malformed" about mistakes that are often well meant. */
static void complain_of_blank(http_conn *conn, llhttp_errno_t error, char at) {
        if (error == HPE_INVALID_HEADER_TOKEN && (at == ' ' || at == '\t'))
                conn->in.complaint = conn->in.value_open
                                             ? "400 Bad Request: a header field that goes on in a second line"
                                             : "400 Bad Request: a blank in the name of a header field";
}

/* --- from bytes ------------------------------------------------------------- */

/* Gives the parser some of data, and returns how many bytes it used. */
static size_t parse_some(http_conn *conn, const char *data, size_t size, llhttp_errno_t *ret_error) {
        const char *shown = data;
        if (!conn->in.has_target || conn->state == CONN_IDLE) {
                shown = request_line_shown(&conn->server->scratch, data, &size);
                if (shown == NULL) {
                        *ret_error = HPE_USER;
                        conn->in.refusal = 503;
                        return 0;
                }
        }
        const bool is_wide = shown != data;
        conn->in.sent = data;
        conn->in.shown = is_wide ? shown : NULL;
        *ret_error = llhttp_execute(&conn->in.parser, shown, size);
        conn->in.is_wide |= is_wide;
        if (*ret_error == HPE_OK)
                return size;
        const size_t used = (size_t) (llhttp_get_error_pos(&conn->in.parser) - shown);
        if (used < size)
                complain_of_blank(conn, *ret_error, shown[used]);
        return used;
}

/* Parses until a request is in work. Returns how many bytes were used. */
size_t requests_parse(http_conn *conn, const uint8_t *data, size_t size) {
        size_t used = 0;
        while ((used < size || conn->in.due) && conn_wants_input(conn) && !conn_is_lingering(conn)) {
                llhttp_errno_t error;
                conn->in.due = false;
                if (conn->probe != NULL) {
                        if (used < size)
                                conn->server->handlers.on_body(conn->server->handlers.arg, conn,
                                                               rq_bytes_of(data + used, size - used));
                        return size;
                }
                const size_t n = parse_some(conn, used < size ? (const char *) data + used : "", size - used, &error);
                used += n;
                if (error == HPE_PAUSED) {
                        llhttp_resume(&conn->in.parser);
                        conn->in.due = conn->state ==
                                       CONN_BODY; /* held: the request may be complete without another byte */
                } else if (error == HPE_OK && conn->state == CONN_HEADERS &&
                           (conn->in.head_bytes += n) > HTTP_HEAD_BYTES_MAX) {
                        conn->in.refusal = 431; /* blanks without end, which no callback counts */
                        error = HPE_USER;
                }
                if (error != HPE_OK && error != HPE_PAUSED) {
                        if (conn->state != CONN_DEAD && !conn_is_lingering(conn))
                                refuse_malformed(conn, error);
                        return size;
                }
        }
        return used;
}

/* Goes on with a compressed body: each turn of the loop has a share of it. */
void requests_go_on(void *arg) {
        http_conn *conn = arg;
        if (conn->state == CONN_DEAD)
                return;
        conn->server->now_ns = rq_clock_mono_ns();
        unsigned status = encoding_go_on(conn);
        if (status == 0)
                return;
        conn->in.refusal = status;
        refuse_malformed(conn, HPE_USER);
}

/* --- life ------------------------------------------------------------------- */

void http_requests_init(http_conn *conn) {
        llhttp_init(&conn->in.parser, HTTP_REQUEST, conn->server->limits.relays ? &relay_settings : &settings);
        llhttp_set_lenient_spaces_after_chunk_size(&conn->in.parser,
                                                   1); /* rqlite takes them, and every reader sees the same size */
        conn->in.parser.data = conn;
}

bool requests_is_due(const http_conn *conn) { return conn->in.due; }

void requests_forget(http_conn *conn) {
        conn->in.refusal = 0;
        if (conn->in.authorization.size > 0)
                explicit_bzero(conn->in.authorization.data, conn->in.authorization.size);
        conn->in.authorization.size = 0;
        if (conn->in.target.capacity > HTTP_KEEP_BYTES_MAX)
                rq_buf_done(&conn->in.target);
        if (conn->in.lines.capacity > HTTP_KEEP_BYTES_MAX)
                rq_buf_done(&conn->in.lines);
}

void requests_shed(http_conn *conn) {
        if (conn->state == CONN_HEADERS && conn->answer == ANSWER_NONE)
                answer_refused(conn, 503);
        rq_buf_done(&conn->in.target);
        rq_buf_done(&conn->in.lines);
}

void requests_done(http_conn *conn) {
        rq_buf_done(&conn->in.target);
        rq_buf_done(&conn->in.host);
        rq_buf_done(&conn->in.lines);
        if (conn->in.authorization.data != NULL)
                explicit_bzero(conn->in.authorization.data, conn->in.authorization.capacity);
        rq_buf_done(&conn->in.authorization);
        for (int i = 0; conn->in.rare != NULL && i < RARE_COUNT; i++)
                rq_buf_done(&conn->in.rare[i]);
        free(conn->in.rare);
}
