#include "server/http_encoding.h"

#include <strings.h>

#include "base/cleanup.h"
#include "server/encoding.h"
#include "server/http_requests.h"

enum { SLICE_BYTES = 64 * 1024, SCRATCH_KEPT_BYTES = 256 * 1024 };

bool encoding_choose(http_conn *conn, rq_bytes of_body, rq_bytes accepted) {
        const body_encoding encoding = body_encoding_of(of_body);
        conn->coding.of_body = encoding == BODY_GZIP;
        conn->coding.gzip_wanted = accepted.size > 0 && accepts_gzip(accepted);
        return encoding != BODY_UNKNOWN;
}

/* --- bodies ----------------------------------------------------------------- */

bool encoding_is_of_body(const http_conn *conn) { return conn->coding.of_body; }
void encoding_leave_body(http_conn *conn) { conn->coding.of_body = false; }

static unsigned hold_rest(http_conn *conn, rq_bytes rest) {
        rq_buf kept = {0};
        if (rq_buf_append_bytes(&kept, rest) < 0) /* rest may be a part of what is kept already */
                return 503;
        rq_buf_done(&conn->coding.deflated);
        conn->coding.deflated = kept;
        if (!conn->coding.inflating) {
                if (conn->coding.next_turn.event == NULL &&
                    rq_timer_init(&conn->coding.next_turn, conn->server->loop, requests_go_on, conn) < 0)
                        return 503;
                conn->coding.inflating = true;
                http_conn_hold(conn);
                transport_want_read(&conn->transport, false);
        }
        conn->coding.more_to_inflate = true;
        rq_timer_set(&conn->coding.next_turn, 0); /* a timer, so that the loop looks at all sockets first */
        return 0;
}

static unsigned inflate_some(http_conn *conn, rq_bytes piece) {
        http_server *server = conn->server;
        size_t budget = HTTP_INFLATE_BYTES;
        for (;;) {
                server->scratch.size = 0;
                rq_err r = gzip_run(conn->coding.inflater, &piece, false, &server->scratch, SLICE_BYTES,
                                    &conn->coding.inflated_whole);
                if (r < 0)
                        return r == RQ_ECORRUPT ? 400 : 503;
                size_t size = server->scratch.size;
                if (conn->answer != ANSWER_NONE || conn->state != CONN_BODY)
                        return 0; /* it was answered meanwhile */
                if (size > 0)
                        server->handlers.on_body(server->handlers.arg, conn, rq_buf_bytes(&server->scratch));
                if (conn->answer != ANSWER_NONE || conn->state != CONN_BODY)
                        return 0;
                /* Less than there was room for: it waits for more of its input. */
                if (size < SLICE_BYTES)
                        return piece.size == 0 ? 0 : 400;
                if (budget <= size)
                        return hold_rest(conn, piece);
                budget -= size;
        }
}

unsigned encoding_take(http_conn *conn, rq_bytes piece) {
        if (conn->coding.inflater == NULL && gzip_new(GZIP_INFLATE, &conn->coding.inflater) < 0)
                return 503;
        return inflate_some(conn, piece);
}

unsigned encoding_go_on(http_conn *conn) {
        rq_buf rest = RQ_TAKE(conn->coding.deflated, (rq_buf) {0});
        conn->coding.more_to_inflate = false;
        unsigned status = inflate_some(conn, rest.size > 0 ? rq_buf_bytes(&rest) : rq_bytes_of("", 0));
        rq_buf_done(&rest);
        if (!conn->coding.more_to_inflate) {
                conn->coding.inflating = false;
                http_conn_release(conn);
        }
        return status;
}

unsigned encoding_end(http_conn *conn) {
        bool whole = conn->coding.inflated_whole;
        (void) encoding_done(conn);
        return whole ? 0 : 400;
}

/* --- answers ---------------------------------------------------------------- */

/* Events must leave at once, and the compressor keeps what it gets until there is more. */
static bool is_text(const char *type) {
        return type != NULL && strncasecmp(type, "text/event-stream", 17) != 0 &&
               (strncasecmp(type, "text/", 5) == 0 || strncasecmp(type, "application/json", 16) == 0);
}

bool encoding_wanted(const http_conn *conn, const http_head *head, size_t size) {
        return conn->coding.gzip_wanted && head->status == 200 && size >= HTTP_GZIP_BYTES_MIN && !conn->no_body &&
               is_text(head->content_type);
}

bool encoding_is_on(const http_conn *conn) { return conn->coding.deflater != NULL; }

bool encoding_begin(http_conn *conn) {
        if (conn->server->deflater_count == HTTP_DEFLATERS_MAX || gzip_new(GZIP_DEFLATE, &conn->coding.deflater) < 0)
                return false;
        conn->server->deflater_count++;
        return true;
}

rq_err encoding_put(http_conn *conn, rq_bytes first, rq_bytes second, bool last, rq_bytes *ret_piece) {
        rq_buf *out = &conn->server->scratch;
        bool done = false;
        out->size = 0;
        if (second.size == 0) /* it may have no place at all */
                second = rq_bytes_of("", 0);
        rq_err r = first.size > 0 ? gzip_run(conn->coding.deflater, &first, false, out, SIZE_MAX, &done) : RQ_OK;
        if (r >= 0)
                r = gzip_run(conn->coding.deflater, &second, last, out, SIZE_MAX, &done);
        *ret_piece = rq_buf_bytes(out);
        return r;
}

bool encoding_done(http_conn *conn) {
        const bool was_held = conn->coding.inflating;
        conn->coding.inflater = gzip_free(conn->coding.inflater);
        conn->coding.inflated_whole = conn->coding.inflating = conn->coding.more_to_inflate = false;
        rq_timer_done(&conn->coding.next_turn);
        rq_buf_done(&conn->coding.deflated);
        if (conn->coding.deflater != NULL) {
                if (conn->server->scratch.capacity > SCRATCH_KEPT_BYTES)
                        rq_buf_done(&conn->server->scratch);
                conn->coding.deflater = gzip_free(conn->coding.deflater);
                conn->server->deflater_count--;
        }
        return was_held;
}
