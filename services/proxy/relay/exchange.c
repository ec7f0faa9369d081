#include "relay/exchange.h"

#include "base/cleanup.h"
#include "core/header_lines.h"
#include "hrana/before_hrana.h"
#include "hrana/http_body.h"
#include "hrana/results.h"
#include "state/refusal.h"

enum { QUEUED_BYTES_MAX = 256 * 1024, PIECE_BYTES = 64 * 1024, FIELDS_BYTES = 2048 };

static bool is_dropped(const header_line *line) {
        if (header_is(line, "idempotency-key")) /* a node treats an empty key as none, and the request needs one */
                return line->value.size == 0;
        return header_is_hop_by_hop(line) || header_is(line, "accept-encoding") ||
               header_is(line, "content-encoding") || header_is(line, "expect") ||
               header_is(line, "sec-websocket-key") || header_is(line, "sec-websocket-protocol") ||
               header_is(line, "sec-websocket-version") || header_is(line, "sec-websocket-extensions") ||
               header_is(line, "x-rq-attempt") || header_is(line, "x-namespace") ||
               header_is(line, "x-namespace-bin") || header_is(line, "host") || header_is(line, "x-forwarded-host");
}

/* Host names the node, because a reverse proxy in front of it may route by that. The node needs the client's hosts to
 * check the origin, and to select a database. */
static rq_err put_hosts(const origin_fields *page, rq_buf *fields) {
        const bool has_both = page->forwarded_host.size > 0 && page->host.size > 0;
        const rq_bytes parts[] = { rq_bytes_text("X-Forwarded-Host: "), page->forwarded_host,
                                   rq_bytes_text(has_both ? ", " : ""), page->host, rq_bytes_text("\r\n") };
        rq_err r = RQ_OK;
        for (size_t i = 0; i < sizeof parts / sizeof parts[0] && r >= 0; i++)
                r = rq_buf_append_bytes(fields, parts[i]);
        return r;
}

rq_bytes exchange_namespace(const http_conn *conn) {
        const rq_bytes names = http_conn_request(conn)->namespaces;
        return names.size > 0 ? rq_bytes_of(names.data + 1, names.size - 1) : names;
}

rq_err exchange_fields_keeping(const http_conn *conn, const char *name, rq_buf *fields) {
        rq_bytes lines = http_conn_header_lines(conn);
        rq_err r = rq_buf_reserve(fields, lines.size + strlen("X-Forwarded-"));
        for (header_line line; r >= 0 && header_next(&lines, &line);)
                if (!is_dropped(&line) || header_is(&line, name))
                        (void) rq_buf_append_bytes(fields, line.text);
        if (r >= 0)
                r = put_hosts(&http_conn_request(conn)->page, fields);
        /* Nodes of version 0.4 know only this header. They all refuse several names. */
        const rq_bytes names = exchange_namespace(conn);
        if (r < 0 || http_conn_request(conn)->namespaces.size == 0) /* an empty name is sent, and refused */
                return r;
        return rq_buf_printf(fields, "X-Namespace: %.*s\r\n", (int) names.size, (const char *) names.data);
}

rq_err exchange_fields(const http_conn *conn, rq_buf *fields) {
        return exchange_fields_keeping(conn, "", fields);
}

static traffic traffic_of(const http_conn *conn) {
        const http_request *request = http_conn_request(conn);
        return traffic_classify(request->method, rq_bytes_of(request->target, request->target_size), false);
}

/* --- holdings ----------------------------------------------------------------- */

bool exchange_is_stalled(const http_conn *conn) { return http_conn_queued(conn) >= PIECE_BYTES; }

/* Other requests need no access to a database, so a check of that says nothing about them. */
static bool uses_database(const traffic *t) {
        return t->state != STATE_NONE || (t->kind != TRAFFIC_LOOKUP && t->kind != TRAFFIC_ADMINISTRATION &&
                                          t->kind != TRAFFIC_CATALOG && t->kind != TRAFFIC_UPLOAD);
}

static void hold(proxy *p, http_conn *conn, holding *h, const holding_kind *kind) {
        RQ_CLEANUP(rq_buf_done) rq_buf fields = {0};
        const traffic t = traffic_of(conn);
        if (uses_database(&t) && exchange_fields(conn, &fields) >= 0)
                holding_take(h, kind, conn,
                             &(holder) { .all = &p->holdings, .owner = http_conn_owner(conn), .target = t.target,
                                         .fields = rq_buf_bytes(&fields), .accepted_us = exchange_started_us(conn) });
}

/* A change stream that is being read gets its node's last line instead. */
static void end_response(holding *h, const holding_loss *loss) {
        http_conn *conn = h->arg;
        exchange *ex = http_conn_data(conn);
        (void) loss;
        if (traffic_of(conn).kind == TRAFFIC_CHANGES && !exchange_is_stalled(conn))
                return;
        http_conn_set_data(conn, NULL);
        http_answer_cut(conn);
        ex->events->on_gone(ex);
}

static void hold_response(proxy *p, http_conn *conn) {
        static const holding_kind of_response = { .end = end_response };
        hold(p, conn, &((exchange *) http_conn_data(conn))->holding, &of_response);
}

/* No further request of a stalled connection has begun. */
static void end_output(holding *h, const holding_loss *loss) {
        (void) loss;
        if (exchange_is_stalled(h->arg))
                http_answer_cut(h->arg);
}

static const holding_kind of_output = { .end = end_output };

void exchange_hold_output(http_conn *conn, const holder *by) {
        holding *h = exchange_is_stalled(conn) ? calloc(1, sizeof *h) : NULL;
        if (h == NULL)
                return;
        holding_take(h, &of_output, conn, by);
        http_conn_await_sent(conn, h);
}

void exchange_on_sent(void *arg, void *note) {
        (void) arg;
        holding_release(note);
        free(note);
}

static void queue_whole(proxy *p, http_conn *conn, const http_head *head, rq_bytes first, rq_bytes second) {
        holding *h = first.size + second.size >= PIECE_BYTES ? calloc(1, sizeof *h) : NULL;
        if (h != NULL)
                hold(p, conn, h, &of_output);
        http_answer(conn, head, first, second);
        if (h != NULL)
                http_conn_await_sent(conn, h);
}

/* --- large responses ---------------------------------------------------------- */

typedef struct sender {
        exchange exchange; /* the first member */
        http_conn *conn;
        spool body;
        size_t sent_bytes;
} sender;

static void on_sender_gone(exchange *ex) {
        sender *s = (sender *) ex;
        holding_release(&ex->holding);
        spool_done(&s->body);
        free(s);
}

/* Sending may free the sender, so it detaches first. */
static void on_sender_drained(exchange *ex) {
        sender *s = (sender *) ex;
        http_conn *conn = s->conn;
        const rq_bytes all = spool_bytes(&s->body);
        const size_t left = all.size - s->sent_bytes;
        const rq_bytes piece = rq_bytes_of(all.data + s->sent_bytes, left < PIECE_BYTES ? left : PIECE_BYTES);
        s->sent_bytes += piece.size;
        if (piece.size < left) {
                http_answer_piece(conn, piece);
                return;
        }
        http_conn_set_data(conn, NULL);
        http_answer_end(conn, piece, (rq_bytes) {0});
        on_sender_gone(ex);
}

/* False: there is no room for a spool. */
static bool send_from_spool(proxy *p, http_conn *conn, const http_head *head, spool *source, rq_bytes first,
                            rq_bytes second) {
        static const exchange_events events = { .on_drained = on_sender_drained, .on_gone = on_sender_gone };
        sender *s = malloc(sizeof *s);
        if (s == NULL)
                return false;
        *s = (sender) { .exchange.events = &events, .conn = conn,
                        .body = { .budget = &p->buffers, .owner = http_conn_owner(conn) } };
        if (source != NULL && first.data == spool_bytes(source).data && first.size == source->size &&
            second.size == 0) {
                s->body = spool_take(source);
        } else if (spool_append(&s->body, first) < 0 || spool_append(&s->body, second) < 0) {
                on_sender_gone(&s->exchange);
                return false;
        }
        http_conn_set_data(conn, &s->exchange);
        hold_response(p, conn);
        http_answer_begin(conn, head);
        return true;
}

/* --- responses ---------------------------------------------------------------- */

static bool is_pipeline(const traffic *t) {
        return t->kind == TRAFFIC_HRANA_PIPELINE || t->kind == TRAFFIC_HRANA_CURSOR;
}

/* Responds with an error of the proxy's own, in the format of the request's protocol. code: for Hrana. */
static void respond_error(http_conn *conn, http_head head, const char *code, const char *text) {
        RQ_CLEANUP(rq_buf_done) rq_buf body = {0};
        RQ_CLEANUP(rq_buf_done) rq_buf error = {0};
        const traffic t = traffic_of(conn);
        const hrana_encoding encoding = t.is_protobuf ? HRANA_PROTOBUF : HRANA_JSON;
        rq_err r = RQ_OK;
        if (is_pipeline(&t) && (r = hrana_error_append_text(&error, rq_bytes_text(text), code, head.error)) >= 0)
                r = hrana_put_error(&body, encoding, rq_buf_bytes(&error));
        else if (t.errors == ERRORS_HRANA)
                r = hrana_error_append_text(&body, rq_bytes_text(text), code, head.error);
        else if (t.errors == ERRORS_BEFORE_HRANA)
                r = before_hrana_refusal(&body, text);
        if (r < 0 || body.size == 0) {
                http_refuse_with(conn, head, text);
                return;
        }
        head.content_type = t.is_protobuf ? hrana_content_type(encoding) : "application/json";
        http_answer(conn, &head, rq_buf_bytes(&body), (rq_bytes) {0});
}

static void end_request(holding *h, const holding_loss *loss) {
        http_conn *conn = h->arg;
        exchange *ex = http_conn_data(conn);
        const bool is_drop = loss->error == ERROR_NO_DATABASE;
        http_conn_set_data(conn, NULL);
        respond_error(conn, (http_head) { .status = loss->status, .close = true, .authenticate = loss->status == 401,
                                          .error = loss->error != ERROR_NONE ? loss->error : ERROR_UNAUTHORIZED },
                      is_drop ? "SQLITE_ERROR" : "SQLITE_AUTH",
                      is_drop ? "nothing was done: the database was dropped while the request arrived"
                              : "nothing was done: the credentials lost their access while the request arrived");
        ex->events->on_gone(ex);
}

void exchange_hold_request(proxy *p, http_conn *conn) {
        static const holding_kind of_request = { .end = end_request };
        hold(p, conn, &((exchange *) http_conn_data(conn))->holding, &of_request);
}

static void respond_failure(http_conn *conn, const call_response *response) {
        const bool is_unknown = response->failure == ERROR_OUTCOME_UNKNOWN;
        respond_error(conn, (http_head) { .status = is_unknown ? 504 : 503, .error = response->failure,
                                          .retry_after_s = is_unknown ? 0 : 1 },
                      is_unknown ? "OUTCOME_UNKNOWN" : "SQLITE_BUSY", response->problem);
}

bool exchange_respond(proxy *p, http_conn *conn, const call_response *response, rq_bytes first, rq_bytes second) {
        char small[FIELDS_BYTES];
        if (response->failure != ERROR_NONE) {
                respond_failure(conn, response);
                return false;
        }
        const bool is_large = response->fields.size >= sizeof small;
        RQ_CLEANUP(rq_freep) char *large = is_large ? malloc(response->fields.size + 1) : NULL;
        char *fields = is_large ? large : small;
        if (fields == NULL) {
                http_conn_set_data(conn, NULL);
                http_answer_cut(conn);
                return false;
        }
        if (response->fields.size > 0)
                memcpy(fields, response->fields.data, response->fields.size);
        fields[response->fields.size] = '\0';
        const http_head head = { .status = response->status, .error = response->error, .fields = fields,
                                 .is_relayed = true };
        if (response->is_partial) {
                hold_response(p, conn);
                http_answer_begin(conn, &head);
                if (first.size > 0 && http_conn_data(conn) != NULL)
                        http_answer_piece(conn, first);
                if (second.size > 0 && http_conn_data(conn) != NULL)
                        http_answer_piece(conn, second);
                return true;
        }
        if (first.size + second.size <= QUEUED_BYTES_MAX ||
            !send_from_spool(p, conn, &head, response->spool, first, second))
                queue_whole(p, conn, &head, first, second);
        return false;
}

void exchange_pass_piece(http_conn *conn, call *c, rq_bytes piece) {
        if (http_conn_queued(conn) + piece.size > PIECE_BYTES)
                call_throttle(c, true);
        http_answer_piece(conn, piece);
}

rq_err exchange_admit(proxy *p, const http_conn *conn) {
        const uint64_t size = http_conn_request(conn)->content_length;
        if (size > SPOOL_BYTES_MAX)
                return RQ_ETOOBIG;
        return budget_admits(&p->buffers.memory, http_conn_owner(conn), size + 1, size + 1) ? RQ_OK : RQ_EFULL;
}

static void respond_overloaded(http_conn *conn, const char *text) {
        respond_error(conn, (http_head) { .status = 503, .error = ERROR_OVERLOADED, .retry_after_s = 1,
                                          .close = true }, "SQLITE_BUSY", text);
}

void exchange_refuse_over_share(proxy *p, http_conn *conn, const quota *q, uint64_t owner) {
        char text[REFUSAL_BYTES];
        const traffic t = traffic_of(conn);
        const char *start = is_pipeline(&t) && q->resource == RESOURCE_PROXY_MEMORY
                                    ? PIPELINE_NO_MEMORY_TEXT : resource_table[q->resource].refusal;
        p->counters.refused++;
        respond_overloaded(conn, refusal_text(start, q, owner, t.target, exchange_namespace(conn), text));
}

bool exchange_keeps_connection(proxy *p, http_conn *conn) {
        uint64_t owner;
        const quota *full = http_conn_claim_again(conn, &owner);
        if (full == NULL)
                return true;
        http_conn_set_data(conn, NULL);
        exchange_refuse_over_share(p, conn, full, owner);
        return false;
}

void exchange_refuse(proxy *p, http_conn *conn, rq_err r) {
        char text[256];
        if (r == RQ_EFULL) {
                exchange_refuse_over_share(p, conn, &p->buffers.memory.quota, http_conn_owner(conn));
                return;
        }
        p->counters.refused++;
        if (r == RQ_ETOOBIG) {
                respond_error(conn, (http_head) { .status = 413, .error = ERROR_REQUEST_TOO_LARGE }, "SQLITE_TOOBIG",
                              "the request is larger than the 64 MiB that rq-proxy buffers; "
                              "use /db/load for bulk data");
                return;
        }
        (void) snprintf(text, sizeof text, "nothing was done: rq-proxy cannot buffer the request: %s", rq_err_text(r));
        if (r != RQ_ENOMEM)
                rq_log_warning("Cannot buffer a request in %s (-buffer-dir): %s", p->buffers.directory, rq_err_text(r));
        respond_overloaded(conn, text);
}
