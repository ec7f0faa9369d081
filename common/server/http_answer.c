/* Answers of http_conn.h: what goes out. */
#include <stdio.h>
#include <stdlib.h>

#include "base/assert.h"
#include "base/cleanup.h"
#include "server/http_conn.h"
#include "server/http_encoding.h"
#include "server/http_state.h"

enum {
        HEAD_BYTES_MAX  = 416,       /* 380 suffice without the values of variable size; idle connections keep it */
        ERROR_BYTES_MAX = 160,       /* of put_error() */
        LARGE_BYTES_MIN = 32 * 1024, /* a piece from which on it is worth a system call not to copy it */
        LONG_BYTES_MIN  = 2 * HTTP_SLICE_BYTES, /* a whole body from which on it leaves in slices */
        TAKEN_BYTES_MIN = 4 * 1024 * 1024, /* a socket takes less at once, so most of it would be copied */
};

#define CHUNKED_END "Transfer-Encoding: chunked\r\n\r\n" /* of a head */

static const char *reason_of(unsigned status) {
        switch (status) {
        case 200: return "OK";
        case 201: return "Created";
        case 204: return "No Content";
        case 301: return "Moved Permanently";
        case 302: return "Found";
        case 400: return "Bad Request";
        case 401: return "Unauthorized";
        case 403: return "Forbidden";
        case 404: return "Not Found";
        case 405: return "Method Not Allowed";
        case 408: return "Request Timeout";
        case 409: return "Conflict";
        case 410: return "Gone";
        case 413: return "Payload Too Large";
        case 415: return "Unsupported Media Type";
        case 421: return "Misdirected Request";
        case 422: return "Unprocessable Content";
        case 429: return "Too Many Requests";
        case 431: return "Request Header Fields Too Large";
        case 500: return "Internal Server Error";
        case 501: return "Not Implemented";
        case 503: return "Service Unavailable";
        case 504: return "Gateway Timeout";
        case 507: return "Insufficient Storage";
        default: return "Unknown";
        }
}

static char *put(char *p, const char *text) { return stpcpy(p, text); }

static char *put_line(char *p, const char *name, const char *value) {
        return put(put(put(put(p, name), ": "), value), "\r\n");
}

static char *put_bytes(char *p, rq_bytes bytes) {
        if (bytes.size > 0)
                memcpy(p, bytes.data, bytes.size);
        return p + bytes.size;
}

static char *put_decimal(char *p, uint64_t v) {
        char digits[20];
        size_t n = 0;
        do
                digits[n++] = (char) ('0' + v % 10);
        while ((v /= 10) > 0);
        while (n > 0)
                *p++ = digits[--n];
        return p;
}

/* A refusal that lacks its code gets the one that promises nothing. */
static char *put_error(char *p, error_code error) {
        p = put_line(p, "X-Rq-Error", error_code_name(error != ERROR_NONE ? error : ERROR_INTERNAL));
        return put(p, "Access-Control-Expose-Headers: X-Rq-Error, Retry-After\r\n");
}

static size_t size_of(const char *text) { return text != NULL ? strlen(text) : 0; }

/* Writes the status line and the fields. Those for framing depend on the body. NULL: out of memory,
 * and the connection is given up. */
static char *put_head(http_conn *conn, const http_head *head, size_t body_size) {
        http_server *server = conn->server;
        rq_buf *out = transport_out(&conn->transport);
        const size_t values_size = size_of(head->location) + size_of(head->fields) + size_of(head->content_type) +
                                   size_of(head->allow) + conn->request.request_id.size +
                                   (head->status >= 400 || head->error != ERROR_NONE ? ERROR_BYTES_MAX : 0);
        const size_t wanted = HEAD_BYTES_MAX + values_size + server->common.size + server->served_by.size +
                              conn->warnings.size + body_size;

        /* An idle connection keeps its buffer, so the first one is no larger than needed. */
        if (out->data == NULL && (out->data = malloc(wanted)) != NULL)
                out->capacity = wanted;
        if (rq_buf_reserve(out, wanted) < 0) {
                conn_lost(conn);
                return NULL;
        }
        if (conn->watched.size > 0) {
                server->handlers.on_answer(server->handlers.arg, conn, head->status);
                rq_buf_done(&conn->watched);
        }
        if (head->close || server->stopping || server->closes)
                conn->close_after = true;
        conn_before_answer(conn);
        server->metrics->endpoints[conn->request.counted_as].answers[metrics_status_place(head->status)]++;
        if (head->status >= 500)
                server->metrics->answers_5xx++;
        else if (head->status >= 400)
                server->metrics->answers_4xx++;

        char *p = (char *) out->data + out->size;
        if (!RQ_TAKE(conn->sent_first_byte, false))
                *p++ = 'H';
        if (head->status == 200) {
                p = put(p, "TTP/1.1 200 OK\r\n");
        } else {
                p = put_decimal(put(p, "TTP/1.1 "), head->status);
                *p++ = ' ';
                p = put(put(p, reason_of(head->status)), "\r\n");
        }
        if (!head->is_relayed && !head->is_terse)
                p = put_bytes(p, rq_buf_bytes(&server->common));
        if (head->content_type != NULL)
                p = put_line(p, "Content-Type", head->content_type);
        if (head->nosniff)
                p = put(p, "X-Content-Type-Options: nosniff\r\n");
        if (head->served_by)
                p = put_bytes(p, rq_buf_bytes(&server->served_by));
        if ((head->status >= 400 || head->error != ERROR_NONE) && !head->is_relayed)
                p = put_error(p, head->error);
        if (head->retry_after_s != 0)
                p = put(put_decimal(put(p, "Retry-After: "), head->retry_after_s), "\r\n");
        if (head->index != 0)
                p = put(put_decimal(put(p, "X-Rq-Index: "), head->index), "\r\n");
        if (head->location != NULL)
                p = put_line(p, "Location", head->location);
        if (head->fields != NULL)
                p = put(p, head->fields);
        p = put_bytes(p, rq_buf_bytes(&conn->warnings));
        if (conn->request.request_id.size > 0 && !head->is_relayed)
                p = put(put_bytes(put(p, "X-Request-Id: "), conn->request.request_id), "\r\n");
        if (encoding_is_on(conn))
                p = put(p, "Content-Encoding: gzip\r\nVary: Accept-Encoding\r\n");
        if (head->authenticate)
                p = put(p, "Www-Authenticate: Basic realm=\"rqlite\"\r\n");
        if (head->allow != NULL)
                p = put_line(p, "Allow", head->allow);
        p = put(p, server_date(server));
        if (conn->close_after)
                p = put(p, "Connection: close\r\n");
        else if (!conn->chunked) /* an HTTP/1.0 client that asked for it */
                p = put(p, "Connection: keep-alive\r\n");
        return p;
}

static void commit(http_conn *conn, const char *end) {
        rq_buf *out = &conn->transport.out;
        size_t size = (size_t) (end - (const char *) out->data);
        rq_assert(size <= out->capacity);
        out->size = size;
        conn_charge(conn);
        server_dirty(conn->server, conn);
}

static char *put_length(char *p, size_t size) { return put(put_decimal(put(p, "Content-Length: "), size), "\r\n\r\n"); }

static void begin_long(http_conn *conn, const http_head *head, rq_buf *take_body);

void http_answer(http_conn *conn, const http_head *head, rq_bytes first, rq_bytes second) {
        rq_assert(conn->answer == ANSWER_NONE);
        const bool is_compressed = encoding_wanted(conn, head, first.size + second.size);
        if (is_compressed && first.size + second.size >= LONG_BYTES_MIN) {
                RQ_CLEANUP(rq_buf_done) rq_buf body = {0};
                if (rq_buf_append_bytes(&body, first) < 0 || rq_buf_append_bytes(&body, second) < 0)
                        conn_lost(conn);
                else
                        begin_long(conn, head, &body);
                return;
        }
        if (is_compressed && encoding_begin(conn)) {
                if (encoding_put(conn, first, second, true, &first) < 0) {
                        conn_lost(conn);
                        return;
                }
                second = (rq_bytes) {0};
        }
        size_t size = first.size + second.size;
        char *p = put_head(conn, head, size);
        if (p == NULL)
                return;
        if (!conn->no_body)
                p = put_bytes(put_bytes(put_length(p, size), first), second);
        else
                p = head->is_relayed ? put(p, "\r\n") : put_length(p, size);
        commit(conn, p);
        conn_answered(conn);
}

void http_answer_take(http_conn *conn, const http_head *head, rq_buf *take_body) {
        RQ_CLEANUP(rq_buf_done) rq_buf body = RQ_TAKE(*take_body, (rq_buf) {0});
        if (body.size < LONG_BYTES_MIN || conn->no_body)
                http_answer(conn, head, rq_buf_bytes(&body), (rq_bytes) {0});
        else
                begin_long(conn, head, &body);
}

void http_refuse_with(http_conn *conn, http_head head, const char *text) {
        if (text[0] != '\0') {
                if (head.content_type == NULL || strcmp(head.content_type, "text/plain") != 0)
                        head.content_type = "text/plain; charset=utf-8";
                head.nosniff = true;
        }
        http_answer(conn, &head, rq_bytes_text(text), rq_bytes_text(text[0] != '\0' ? "\n" : ""));
}

void http_refuse(http_conn *conn, unsigned status, error_code error, const char *text) {
        http_refuse_with(conn, (http_head) { .status = status, .error = error }, text);
}

void http_answer_begin(http_conn *conn, const http_head *head) {
        rq_assert(conn->answer == ANSWER_NONE);
        if (!conn->chunked) /* HTTP/1.0: the end of the connection is the end of the body */
                conn->close_after = true;
        if (encoding_wanted(conn, head, SIZE_MAX)) /* what comes in pieces is long */
                (void) encoding_begin(conn);
        char *p = put_head(conn, head, 0);
        if (p == NULL)
                return;
        conn->answer = ANSWER_STREAMING;
        commit(conn, put(p, conn->chunked ? CHUNKED_END : "\r\n"));
}

static char *put_chunk_size(char *p, size_t size) {
        static const char digits[] = "0123456789abcdef";
        int shift = 60;
        while ((size >> shift & 15) == 0)
                shift -= 4;
        for (; shift >= 0; shift -= 4)
                *p++ = digits[size >> shift & 15];
        return put(p, "\r\n");
}

static char *put_chunk(http_conn *conn, char *p, rq_bytes first, rq_bytes second) {
        size_t size = first.size + second.size;
        if (size == 0)
                return p; /* a chunk of no bytes would be the end */
        if (conn->chunked)
                p = put_chunk_size(p, size);
        p = put_bytes(put_bytes(p, first), second);
        return conn->chunked ? put(p, "\r\n") : p;
}

static char *reserve_chunk(http_conn *conn, size_t size) {
        rq_buf *out = transport_out(&conn->transport);
        if (rq_buf_reserve(out, size + 64) < 0) {
                conn_lost(conn);
                return NULL;
        }
        return (char *) out->data + out->size;
}

static void send_large(http_conn *conn, rq_bytes piece) {
        size_t sent;
        char *p = reserve_chunk(conn, 0);
        if (p == NULL)
                return;
        commit(conn, conn->chunked ? put_chunk_size(p, piece.size) : p);
        if (transport_send(&conn->transport, piece, rq_bytes_text(conn->chunked ? "\r\n" : ""), &sent) < 0)
                conn_lost(conn);
        else
                conn_sent(conn, sent);
        conn_charge(conn);
}

void http_answer_piece(http_conn *conn, rq_bytes piece) {
        rq_assert(conn->answer == ANSWER_STREAMING);
        if (conn->no_body)
                return;
        if (encoding_is_on(conn) && encoding_put(conn, piece, (rq_bytes) {0}, false, &piece) < 0) {
                conn_lost(conn);
                return;
        }
        if (piece.size >= LARGE_BYTES_MIN) {
                send_large(conn, piece);
                return;
        }
        char *p = reserve_chunk(conn, piece.size);
        if (p != NULL)
                commit(conn, put_chunk(conn, p, piece, (rq_bytes) {0}));
}

void http_answer_buffer(http_conn *conn, rq_buf *piece) {
        if (piece->size < TAKEN_BYTES_MIN || conn->chunked || conn->no_body || encoding_is_on(conn) ||
            transport_adopt(&conn->transport, piece) < 0)
                http_answer_piece(conn, rq_buf_bytes(piece));
        else
                commit(conn, (const char *) conn->transport.out.data + conn->transport.out.size);
}

void http_answer_end(http_conn *conn, rq_bytes first, rq_bytes second) {
        rq_assert(conn->answer == ANSWER_STREAMING);
        if (encoding_is_on(conn)) {
                if (encoding_put(conn, first, second, true, &first) < 0) {
                        conn_lost(conn);
                        return;
                }
                second = (rq_bytes) {0};
        }
        char *p = reserve_chunk(conn, first.size + second.size);
        if (p == NULL)
                return;
        if (!conn->no_body) {
                p = put_chunk(conn, p, first, second);
                if (conn->chunked)
                        p = put(p, "0\r\n\r\n");
        }
        commit(conn, p);
        conn_answered(conn);
}

/* --- long bodies ------------------------------------------------------------ */

/* The handlers are done with the request, and conn_queue_slice() does the rest. */
static void begin_long(http_conn *conn, const http_head *head, rq_buf *take_body) {
        rq_assert(conn->answer == ANSWER_NONE);
        const bool is_compressed = encoding_wanted(conn, head, take_body->size) && encoding_begin(conn);
        conn->close_after |= is_compressed && !conn->chunked;
        char *p = put_head(conn, head, 0);
        if (p == NULL || (conn->long_body = malloc(sizeof *conn->long_body)) == NULL) {
                conn_lost(conn);
                return;
        }
        *conn->long_body = (long_body) { .bytes = RQ_TAKE(*take_body, (rq_buf) {0}) };
        conn->answer = ANSWER_STREAMING;
        conn->told = false;
        conn->data = NULL;
        commit(conn, is_compressed ? put(p, conn->chunked ? CHUNKED_END : "\r\n")
                                   : put_length(p, conn_long_size(conn)));
}

void conn_free_long_body(http_conn *conn) {
        if (conn->long_body != NULL)
                rq_buf_done(&conn->long_body->bytes);
        free(RQ_TAKE(conn->long_body, NULL));
}

/* Doesn't mark the connection as dirty, so that the loop looks at all sockets before the next slice. */
void conn_queue_slice(http_conn *conn) {
        const bool has_chunks = encoding_is_on(conn) && conn->chunked;
        long_body *body = conn->long_body;
        bool is_last;
        do { /* the compressor may keep all that it gets */
                const size_t left = body->bytes.size - body->at;
                is_last = left <= HTTP_SLICE_BYTES;
                rq_bytes slice = rq_bytes_of(body->bytes.data + body->at, is_last ? left : HTTP_SLICE_BYTES);
                body->at += slice.size;
                if (encoding_is_on(conn) && encoding_put(conn, slice, (rq_bytes) {0}, is_last, &slice) < 0) {
                        conn_lost(conn);
                        return;
                }
                char *p = reserve_chunk(conn, slice.size);
                if (p == NULL)
                        return;
                p = has_chunks ? put(put_chunk(conn, p, slice, (rq_bytes) {0}), is_last ? "0\r\n\r\n" : "")
                               : put_bytes(p, slice);
                conn->transport.out.size = (size_t) (p - (char *) conn->transport.out.data);
        } while (!is_last && transport_queued(&conn->transport) == 0);
        transport_want_write(&conn->transport);
        if (is_last) {
                conn_free_long_body(conn);
                conn_answered(conn);
        }
}

void http_answer_cut(http_conn *conn) {
        conn->server->metrics->answers_cut++;
        conn->told = false;
        conn_lost(conn);
}
