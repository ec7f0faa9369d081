#include "relay/changes.h"

#include "base/cleanup.h"
#include "cluster/nodes.h"
#include "core/change_event.h"
#include "core/header_lines.h"
#include "core/query.h"

enum { RECONNECT_PAUSE_US = 50 * 1000, FULL_PAUSE_US = 1000 * 1000 };

#define NEW_EPOCH                                                                                                      \
        "{\"error\":\"the cluster was recovered by force, and may have lost changes: read the tables again\","         \
        "\"code\":\"GONE\"}\n"

#define REVOKED "{\"error\":\"the credentials are no longer accepted\",\"code\":\"UNAUTHORIZED\"}\n"
#define DENIED  "{\"error\":\"the user has lost its privileges in this database\",\"code\":\"SQLITE_AUTH\"}\n"
#define NARROWED                                                                                                       \
        "{\"error\":\"a privilege was revoked, so this stream may have lost a table. Resume the stream to continue "   \
        "with the remaining tables\",\"code\":\"SQLITE_AUTH\"}\n"

typedef struct stream {
        exchange exchange;       /* the first member */
        proxy *p;
        http_conn *conn;         /* NULL: detached */
        rq_list entry;
        rq_timer reconnect;
        rq_buf target, fields;
        uint64_t timeout_us;
        bool wants_events, is_once;
        bool has_start;          /* the client has named a position */
        char id[CHANGE_ID_BYTES]; /* of the last event passed on; "": none */
        uint64_t epoch;
        uint64_t revoked_index;  /* of the last response, if table grants select its tables; otherwise 0 */

        call *call;
        rq_buf response_fields;
        bool has_begun;          /* the client has the head of the response */
        bool has_error;          /* the node has ended its stream with one */
        spool event;             /* the incomplete one */
        rq_buf final_error;      /* that error, if the stream must not be resumed after it */
        bool is_writing;         /* on_gone must not free the stream */
} stream;

static void destroy(stream *s) {
        holding_release(&s->exchange.holding);
        (void) call_cancel(s->call);
        rq_list_remove(&s->entry);
        rq_timer_done(&s->reconnect);
        rq_buf_done(&s->target);
        rq_buf_done(&s->fields);
        rq_buf_done(&s->response_fields);
        rq_buf_done(&s->final_error);
        spool_done(&s->event);
        free(s);
}

static void on_gone(exchange *ex) {
        stream *s = (stream *) ex;
        s->conn = NULL;
        if (!s->is_writing)
                destroy(s);
}

static http_conn *detach(stream *s) {
        http_conn_set_data(s->conn, NULL);
        return RQ_TAKE(s->conn, NULL);
}

/* --- to the client ------------------------------------------------------------ */

static void begin_response(stream *s) {
        if (s->has_begun)
                return;
        const call_response head = { .status = 200, .fields = rq_buf_bytes(&s->response_fields), .is_partial = true };
        s->has_begun = true;
        s->epoch = s->p->nodes->lineage.own.epoch;
        if (!exchange_respond(s->p, s->conn, &head, rq_bytes_text(s->wants_events ? "retry: 1000\n\n" : ""),
                              (rq_bytes) {0}))
                s->conn = NULL;
}

/* error: a line of JSON, or empty. */
static void end(stream *s, rq_bytes error) {
        const bool is_event = s->wants_events && error.size > 0;
        s->is_writing = true;
        begin_response(s);
        if (s->conn != NULL && is_event)
                http_answer_piece(s->conn, rq_bytes_text("event: error\ndata: "));
        if (s->conn != NULL)
                http_answer_end(detach(s), error, rq_bytes_text(is_event ? "\n" : ""));
        destroy(s);
}

/* The client sees a truncated response, and can resume from its own position. */
static void cut(stream *s, rq_err why) {
        if (s->has_begun)
                http_answer_cut(detach(s));
        else
                exchange_refuse(s->p, detach(s), why == RQ_EFULL ? why : RQ_ENOMEM);
        destroy(s);
}

/* After a drop, the name may belong to another database. After a revocation, another node would continue the stream
 * without the table. */
static bool is_final(rq_bytes error) {
        static const char *const signs[] = { "\"code\":\"NO_DATABASE\"", "\"code\":\"SQLITE_AUTH\"",
                                             "\"error\":\"the token has expired\"" };
        for (size_t i = 0; error.size > 0 && i < sizeof signs / sizeof *signs; i++)
                if (memmem(error.data, error.size, signs[i], strlen(signs[i])) != NULL)
                        return true;
        return false;
}

/* Without a start of the client's, the response begins only once its position is known. Otherwise a failover just after
 * the head would skip changes. Only a final error is passed on, because another node may not have the others. */
static rq_err pass_event(stream *s, rq_bytes text) {
        char heartbeat[CHANGE_HEARTBEAT_BYTES];
        const change_event event = change_event_parse(text);
        s->has_error |= event.is_error;
        if (event.is_error && is_final(event.data))
                return rq_buf_append_bytes(&s->final_error, event.data);
        if (event.is_error || event.id.size == 0)
                return RQ_OK;
        memcpy(s->id, event.id.data, event.id.size);
        s->id[event.id.size] = '\0';
        begin_response(s);
        const rq_bytes piece = s->wants_events ? text : change_event_line(&event, heartbeat);
        if (s->conn != NULL && piece.size > 0)
                exchange_pass_piece(s->conn, s->call, piece);
        return RQ_OK;
}

/* --- from a node -------------------------------------------------------------- */

static rq_err pass_events(stream *s, rq_bytes piece) {
        while (piece.size > 0 && s->conn != NULL) {
                const rq_bytes held = spool_bytes(&s->event);
                const size_t size = change_event_end(piece, held.size > 0 && held.data[held.size - 1] == '\n');
                if (size == 0)
                        return spool_append(&s->event, piece);
                const rq_bytes rest = rq_bytes_of(piece.data, size);
                rq_err r = held.size > 0 ? spool_append(&s->event, rest) : RQ_OK;
                if (r >= 0)
                        r = pass_event(s, held.size > 0 ? spool_bytes(&s->event) : rest);
                if (r < 0)
                        return r;
                spool_done(&s->event);
                piece = rq_bytes_of(piece.data + size, piece.size - size);
        }
        return RQ_OK;
}

static void on_piece(void *arg, rq_bytes piece) {
        stream *s = arg;
        s->is_writing = true;
        if (s->has_start)
                begin_response(s);
        const rq_err r = pass_events(s, piece);
        s->is_writing = false;
        if (s->conn == NULL) {
                destroy(s);
        } else if (r == RQ_EFULL) {
                s->call = call_cancel(s->call);
                spool_done(&s->event);
                rq_timer_set(&s->reconnect, FULL_PAUSE_US);
        } else if (r < 0) {
                rq_log_warning("A change stream ends, because one of its lines cannot be buffered: %s", rq_err_text(r));
                cut(s, RQ_ENOMEM);
        }
}

static rq_err keep_fields(stream *s, rq_bytes fields) {
        s->response_fields.size = 0;
        const rq_err r = rq_buf_append_bytes(&s->response_fields, fields);
        if (r < 0 || s->wants_events)
                return r;
        header_remove(&s->response_fields, "content-type");
        return rq_buf_append_text(&s->response_fields, "Content-Type: application/x-ndjson; charset=utf-8\r\n");
}

static uint64_t revoked_index_of(const call_response *response) {
        const rq_bytes digits = header_value(response->fields, "x-rq-revoked-index");
        uint64_t index = 0;
        for (size_t i = 0; i < digits.size; i++)
                index = index * 10 + (uint64_t) (digits.data[i] - '0');
        return index;
}

static void on_response(void *arg, const call_response *response) {
        stream *s = arg;
        if (!response->is_partial)
                s->call = NULL;
        /* A position means nothing in another epoch. */
        if (s->has_begun && s->epoch != s->p->nodes->lineage.own.epoch) {
                end(s, rq_bytes_text(NEW_EPOCH));
        } else if (s->has_begun && response->status == 200 && revoked_index_of(response) > s->revoked_index) {
                end(s, rq_bytes_text(NARROWED));
        } else if (response->is_partial && response->status == 200) {
                s->revoked_index = revoked_index_of(response);
                s->p->counters.streams_resumed += s->has_begun;
                if (!s->has_begun && keep_fields(s, response->fields) < 0)
                        cut(s, RQ_ENOMEM);
                else
                        on_piece(s, response->body);
        } else if (!s->has_begun && !response->is_partial) {
                (void) exchange_respond(s->p, detach(s), response, response->body, (rq_bytes) {0});
                destroy(s);
        } else if (response->failure == ERROR_NONE && response->body.size > 0 && response->body.data[0] == '{') {
                end(s, response->body);
        } else if (response->failure == ERROR_NONE && (response->status == 401 || response->status == 403)) {
                end(s, rq_bytes_text(response->status == 401 ? REVOKED : DENIED));
        } else {
                cut(s, RQ_ENOMEM);
        }
}

static void on_end(void *arg, bool is_complete) {
        stream *s = arg;
        s->call = NULL;
        if (s->final_error.size > 0)
                end(s, rq_buf_bytes(&s->final_error));
        else if (is_complete && s->is_once && !s->has_error)
                end(s, (rq_bytes) {0});
        else
                rq_timer_set(&s->reconnect, RECONNECT_PAUSE_US);
}

static void connect_to_node(void *arg) {
        static const call_handlers handlers = { .on_response = on_response, .on_piece = on_piece, .on_end = on_end };
        stream *s = arg;
        rq_err r = RQ_OK;
        spool_done(&s->event);
        s->has_error = false;
        if (s->id[0] != '\0') {
                header_remove(&s->fields, "last-event-id");
                r = rq_buf_printf(&s->fields, "Last-Event-ID: %s\r\n", s->id);
        }
        const call_request request = { .method = "GET", .target = rq_buf_bytes(&s->target),
                                       .fields = rq_buf_bytes(&s->fields), .mode = RETRY_READ, .flow = CALL_CHANGES,
                                       .timeout_us = s->timeout_us, .owner = s->event.owner };
        if (r >= 0)
                r = call_start(s->p, &request, &handlers, s, &s->call);
        if (r < 0)
                cut(s, r);
}

/* --- life --------------------------------------------------------------------- */

static void on_complete(exchange *ex) { connect_to_node(ex); }

static void on_drained(exchange *ex) {
        const stream *s = (stream *) ex;
        if (s->call != NULL)
                call_throttle(s->call, false);
}

static rq_err write_target(rq_buf *target, const traffic *t) {
        rq_bytes path, query;
        query_split(t->target, &path, &query);
        rq_err r = rq_buf_printf(target, "%.*s?fmt=sse", (int) path.size, path.data);
        for (query_pair pair; r >= 0 && query_next(&query, &pair);)
                if (!query_equals(pair.name, "fmt"))
                        r = rq_buf_printf(target, "&%.*s", (int) pair.text.size, pair.text.data);
        return r;
}

bool changes_begin(proxy *p, http_conn *conn, const traffic *t) {
        static const exchange_events events = { .on_complete = on_complete, .on_drained = on_drained,
                                                .on_gone = on_gone };
        const http_request *request = http_conn_request(conn);
        rq_bytes format = {0}, from = {0};
        (void) query_find(t->query, "fmt", &format);
        (void) query_find(t->query, "from", &from);
        if (format.size > 0 && !query_equals(format, "sse") && !query_equals(format, "ndjson"))
                return false;
        stream *s = malloc(sizeof *s);
        if (s == NULL) {
                exchange_refuse(p, conn, RQ_ENOMEM);
                return true;
        }
        *s = (stream) {
                .exchange.events = &events, .p = p, .conn = conn, .timeout_us = t->timeout_us,
                .event = { .budget = &p->buffers, .owner = http_conn_owner(conn) },
                .is_once = query_is_on(t->query, "once"),
                .has_start = from.size > 0 || request->last_event_id.size > 0,
                .wants_events = format.size > 0 ? query_equals(format, "sse")
                                                : memmem(request->accept.data, request->accept.size,
                                                         "text/event-stream", 17) != NULL,
        };
        rq_list_append(&p->change_streams, &s->entry);
        http_conn_set_data(conn, &s->exchange);
        if (write_target(&s->target, t) < 0 || exchange_fields(conn, &s->fields) < 0 ||
            rq_timer_init(&s->reconnect, p->loop, connect_to_node, s) < 0)
                cut(s, RQ_ENOMEM);
        return true;
}

void changes_stop(proxy *p) {
        for (rq_list *at = p->change_streams.next, *next; at != &p->change_streams; at = next) {
                stream *s = RQ_LIST_ENTRY(at, stream, entry);
                next = at->next;
                if (s->has_begun && !s->is_once)
                        end(s, (rq_bytes) {0});
        }
}
