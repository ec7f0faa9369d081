#include "hrana/socket_streams.h"

#include "base/cleanup.h"
#include "cluster/recheck.h"
#include "core/header_lines.h"
#include "hrana/node_response.h"
#include "hrana/relayed.h"

typedef struct waiting_request {
        struct waiting_request *next;
        hrana_request request; /* without its statements */
        rq_buf members;        /* of the body for a node */
        request_effect effect;
        size_t charged_bytes;  /* its part of the socket's waiting_bytes */
} waiting_request;

/* The message that a node's response, or a part of a cursor's entries, becomes. */
typedef struct socket_output {
        workspace space;
        struct socket_stream *stream; /* not valid once the workspace is abandoned */
        hrana_encoding encoding;
        hrana_request request;
        spool source;
        size_t entries_at;
        rq_buf message;
} socket_output;

typedef struct socket_stream {
        rq_list node;
        client_socket *socket;
        int32_t id;
        stream_position position;
        stream_call call;      /* for the first request */
        socket_output *converting; /* the large response to that request; NULL: none */
        waiting_request *first, *last;
        /* A call has failed, and the stream's state is unknown. The client may have sent statements that rely on it. */
        bool is_broken;
        uint32_t sequels;      /* that end with the stream, if it is closed now */
        uint32_t statement_requests;
        bool had_batch;
        bool has_run;          /* a request that runs statements was sent */
        bool has_cursor;       /* once all waiting requests are done */
        int32_t cursor;
        bool has_entries;      /* a cursor is open now */
        spool entries;         /* one per line */
        size_t entries_at;
} socket_stream;

static socket_stream *find_stream(const client_socket *s, int32_t id) {
        for (rq_list *node = s->streams.next; node != &s->streams; node = node->next)
                if (RQ_LIST_ENTRY(node, socket_stream, node)->id == id)
                        return RQ_LIST_ENTRY(node, socket_stream, node);
        return NULL;
}

static socket_stream *find_cursor(const client_socket *s, int32_t id) {
        for (rq_list *node = s->streams.next; node != &s->streams; node = node->next) {
                socket_stream *stream = RQ_LIST_ENTRY(node, socket_stream, node);
                if (stream->has_cursor && stream->cursor == id)
                        return stream;
        }
        return NULL;
}

static bool is_of_cursor(hrana_kind kind) { return kind == HRANA_FETCH_CURSOR || kind == HRANA_CLOSE_CURSOR; }

static void release(client_socket *s, waiting_request *w) {
        (void) socket_charge(s, &s->waiting_bytes, s->waiting_bytes.amount - RQ_TAKE(w->charged_bytes, 0));
}

static void drop_first(socket_stream *stream) {
        waiting_request *w = stream->first;
        stream->first = w->next;
        stream->socket->waiting_count--;
        release(stream->socket, w);
        rq_buf_done(&w->members);
        free(w);
}

static void drop_entries(socket_stream *stream) {
        stream->has_entries = false;
        stream->entries_at = 0;
        spool_done(&stream->entries);
}

/* Appends the member that makes a node treat a body as part of a WebSocket. */
static rq_err put_relay(const socket_stream *stream, rq_buf *members) {
        const char *baton = stream->position.baton;
        const bool is_at_start = baton[0] != '\0' && stream->position.node == stream->socket->start.node &&
                                 strcmp(baton, stream->socket->start.baton) == 0;
        const socket_relay relay = { .lost = stream->socket->lost_sequels, .is_new = !stream->has_run,
                                     .shares = is_at_start || (stream->statement_requests <= 1 && !stream->had_batch) };
        return socket_relay_append(members, &relay);
}

static void free_stream(socket_stream *stream) {
        RQ_CLEANUP(rq_buf_done) rq_buf members = {0};
        client_socket *s = stream->socket;
        stream_call_cancel(&stream->call);
        if (stream->converting != NULL)
                workspace_abandon(&stream->converting->space);
        if (baton_has_transaction(stream->position.baton) && rq_buf_append_text(&members, STREAM_CLOSE_MEMBERS) >= 0 &&
            put_relay(stream, &members) >= 0)
                stream_call_discard(s->hrana, &s->scope, &stream->position, rq_buf_bytes(&members));
        while (stream->first != NULL)
                drop_first(stream);
        drop_entries(stream);
        rq_list_remove(&stream->node);
        s->stream_count--;
        (void) socket_charge(s, &s->stream_bytes, s->stream_count * sizeof *stream);
        free(stream);
}

/* --- messages with results -------------------------------------------------------------- */

static void advance(socket_stream *stream);
static void break_stream(socket_stream *stream, const call_response *response, const stream_failure *failure);

static rq_err put_result(socket_output *out) {
        node_response from = { .body = spool_bytes(&out->source) };
        rq_bytes result;
        bool failed;
        if (!node_response_result(&from, &failed, &result) || !node_response_end(&from))
                return RQ_EINVAL;
        return failed ? hrana_message_response_error(&out->message, out->encoding, out->request.id, result)
                      : hrana_message_response(&out->message, out->encoding, &out->request, result);
}

/* Errors: RQ_EINVAL: the node's response has another form; those of the encoder. */
static rq_err convert_output(workspace *w) {
        socket_output *out = RQ_LIST_ENTRY(w, socket_output, space);
        size_t at = out->entries_at;
        const rq_err r = out->request.kind != HRANA_FETCH_CURSOR
                                 ? put_result(out)
                                 : hrana_message_entries(&out->message, out->encoding, &out->request,
                                                         spool_bytes(&out->source), &at);
        if (r < 0)
                rq_buf_done(&out->message);
        else
                out->entries_at = at;
        return r;
}

static void send_output(socket_output *out, rq_err r) {
        socket_stream *stream = out->stream;
        if (out->request.kind == HRANA_FETCH_CURSOR) {
                stream->entries = spool_move(&out->source);
                stream->entries_at = out->entries_at;
        }
        spool_done(&out->source); /* before the connection is charged for the message */
        if (r == RQ_EINVAL)
                break_stream(stream, NULL, &stream_response_lost);
        else
                socket_send(stream->socket, r, &out->message);
        rq_buf_done(&out->message);
}

static void on_output_converted(workspace *w) {
        RQ_CLEANUP(rq_freep) socket_output *out = RQ_LIST_ENTRY(w, socket_output, space);
        if (w->is_abandoned) {
                spool_done(&out->source);
                rq_buf_done(&out->message);
                return;
        }
        socket_stream *stream = out->stream;
        client_socket *s = stream->socket;
        socket_enter(s);
        stream->converting = NULL;
        send_output(out, w->err);
        drop_first(stream);
        advance(stream);
        socket_leave(s);
}

/* Responds to the first request, at once or after stream->converting. size: of the part of the source that it gets. */
static void respond_from(socket_stream *stream, const hrana_request *request, spool *take_source, size_t size) {
        client_socket *s = stream->socket;
        socket_output out = { .space = { .run = convert_output, .done = on_output_converted }, .stream = stream,
                              .encoding = s->encoding, .request = *request, .source = spool_move(take_source),
                              .entries_at = stream->entries_at };
        if (size <= WORKSPACE_LOOP_RESPONSE_BYTES || (stream->converting = malloc(sizeof out)) == NULL) {
                send_output(&out, convert_output(&out.space));
                return;
        }
        *stream->converting = out;
        workspace_queue(&stream->converting->space, &s->hrana->converter, s->scope.account);
}

/* --- the first request of a stream ------------------------------------------------------ */

static void send_first(socket_stream *stream) {
        waiting_request *w = stream->first;
        const hrana_kind kind = w->request.kind;
        stream->statement_requests += kind != HRANA_GET_AUTOCOMMIT && kind != HRANA_CLOSE_STREAM;
        stream->had_batch |= w->request.step_count > 0;
        release(stream->socket, w);
        rq_err r = put_relay(stream, &w->members);
        stream->has_run |= kind != HRANA_GET_AUTOCOMMIT && kind != HRANA_DESCRIBE;
        if (r >= 0)
                r = stream_call_start(&stream->call, &stream->position, kind == HRANA_OPEN_CURSOR, w->effect,
                                      &w->members);
        rq_buf_done(&w->members);
        if (r == RQ_ETOOBIG)
                socket_end(stream->socket, WEBSOCKET_TOO_BIG, "rq-proxy could not buffer a request");
        else if (r < 0)
                socket_end_overloaded(stream->socket, "rq-proxy could not buffer a request");
}

static void fetch_entries(socket_stream *stream, const hrana_request *request) {
        client_socket *s = stream->socket;
        const rq_bytes all = spool_bytes(&stream->entries);
        size_t end = stream->entries_at + HRANA_FETCH_BYTES;
        const uint8_t *newline = end < all.size ? memchr(all.data + end, '\n', all.size - end) : NULL;
        end = newline != NULL ? (size_t) (newline - all.data) + 1 : all.size;
        if (!quota_allows(&s->hrana->proxy->buffers.memory.quota, s->scope.account, end - stream->entries_at)) {
                socket_end_overloaded(s, "rq-proxy has no memory for the entries of a cursor");
                return;
        }
        respond_from(stream, request, &stream->entries, end - stream->entries_at);
}

static void respond_for_cursor(socket_stream *stream, const hrana_request *request) {
        client_socket *s = stream->socket;
        if (request->kind == HRANA_CLOSE_CURSOR) {
                drop_entries(stream);
                socket_respond(s, request, (rq_bytes) {0});
        } else if (stream->has_entries) {
                fetch_entries(stream, request);
        } else {
                socket_refuse(s, request, "there is no such cursor");
        }
}

static void refuse_broken(client_socket *s, const hrana_request *request) {
        socket_fail(s, request, rq_bytes_text(
                "{\"message\":\"database is locked: not done, because an earlier request has ended this stream. Open "
                "a new stream\",\"code\":\"SQLITE_BUSY\",\"extended_code\":\"SESSION_EXPIRED\"}"));
}

/* The stream may be freed. */
static void advance(socket_stream *stream) {
        client_socket *s = stream->socket;
        while (stream->first != NULL && stream->call.call == NULL && stream->converting == NULL &&
               !socket_is_blocked(s)) {
                const hrana_request request = stream->first->request;
                if (request.kind == HRANA_CLOSE_STREAM)
                        s->lost_sequels |= RQ_TAKE(stream->sequels, 0);
                if (request.kind == HRANA_CLOSE_STREAM && !baton_has_transaction(stream->position.baton)) {
                        free_stream(stream);
                        socket_respond(s, &request, (rq_bytes) {0});
                        return;
                }
                if (request.kind == HRANA_OPEN_CURSOR)
                        drop_entries(stream); /* if it fails, it must not have those of an earlier cursor */
                if (is_of_cursor(request.kind)) {
                        respond_for_cursor(stream, &request);
                } else if (stream->is_broken) {
                        refuse_broken(s, &request);
                } else {
                        send_first(stream);
                        return;
                }
                if (stream->converting == NULL)
                        drop_first(stream);
        }
}

/* --- responses of nodes ----------------------------------------------------------------- */

static socket_report report_of(const call_response *response) {
        return socket_report_parse(header_value(response->fields, SOCKET_REPORT_FIELD));
}

static bool take_entries(socket_stream *stream, const call_response *response) {
        rq_bytes entries;
        if (!node_response_cursor(response->body, stream->position.baton, &entries))
                return false;
        stream->has_entries = true;
        stream->entries_at = response->body.size - entries.size;
        stream->entries = spool_take(response->spool);
        return true;
}

/* false: the response can't be used. */
static bool take_response(socket_stream *stream, const call_response *response) {
        const hrana_request *request = &stream->first->request;
        const bool is_cursor = request->kind == HRANA_OPEN_CURSOR;
        if (is_cursor ? !take_entries(stream, response) : !node_response_baton(response->body, stream->position.baton))
                return false;
        stream->position.node = response->node;
        if (request->kind != HRANA_GET_AUTOCOMMIT && request->kind != HRANA_DESCRIBE)
                stream->sequels = report_of(response).sequels;
        if (is_cursor)
                socket_respond(stream->socket, request, (rq_bytes) {0});
        else
                respond_from(stream, request, response->spool, response->body.size);
        return true;
}

static void break_stream(socket_stream *stream, const call_response *response, const stream_failure *failure) {
        RQ_CLEANUP(rq_buf_done) rq_buf error = {0};
        client_socket *s = stream->socket;
        stream->is_broken = true;
        if (failure == NULL && response->status == 401) {
                const holding_loss loss = recheck_loss_of(response);
                socket_end_refused(s, &loss);
                return;
        }
        if (failure == NULL && baton_has_transaction(stream->position.baton))
                stream_call_discard(s->hrana, &s->scope, &stream->position, rq_bytes_text(STREAM_CLOSE_MEMBERS));
        stream->position = (stream_position) {0};
        const rq_err r = socket_put_error(&error, response, failure);
        if (r < 0)
                socket_send(s, r, &error);
        else
                socket_fail(s, &stream->first->request, rq_buf_bytes(&error));
}

static void take_outcome(socket_stream *stream, const call_response *response, const stream_failure *failure) {
        if (failure == NULL && response->status == 200) {
                if (!take_response(stream, response))
                        break_stream(stream, NULL, &stream_response_lost);
        } else if (failure == NULL && report_of(response).refused != 0 && node_response_is_error(response->body)) {
                stream->socket->lost_sequels &= ~report_of(response).refused;
                socket_fail(stream->socket, &stream->first->request, response->body);
        } else {
                break_stream(stream, response, failure);
        }
        if (stream->converting == NULL)
                drop_first(stream);
}

static void on_done(void *arg, const call_response *response, const stream_failure *failure) {
        socket_stream *stream = arg;
        client_socket *s = stream->socket;
        socket_enter(s);
        if (stream->first->request.kind == HRANA_CLOSE_STREAM)
                stream->position = (stream_position) {0}; /* whatever the outcome, the transaction never commits */
        else
                take_outcome(stream, response, failure);
        advance(stream);
        socket_leave(s);
}

/* --- requests of the client ------------------------------------------------------------- */

static void open_stream(client_socket *s, const hrana_request *request) {
        const bool may = s->stream_count < HRANA_SOCKET_STREAMS_MAX && find_stream(s, request->stream) == NULL;
        socket_stream *stream = may ? malloc(sizeof *stream) : NULL;
        if (stream == NULL) {
                socket_refuse(s, request, s->stream_count < HRANA_SOCKET_STREAMS_MAX ? HRANA_STREAM_IS_OPEN_TEXT
                                                                                     : HRANA_STREAMS_MAX_TEXT);
                return;
        }
        *stream = (socket_stream) {
                .socket = s, .id = request->stream, .position = s->start,
                .call = { .hrana = s->hrana, .scope = &s->scope, .done = on_done, .arg = stream },
        };
        rq_list_append(&s->streams, &stream->node);
        s->stream_count++;
        if (!socket_charge(s, &s->stream_bytes, s->stream_count * sizeof *stream))
                socket_end_overloaded(s, "rq-proxy has no memory for another stream");
        socket_respond(s, request, (rq_bytes) {0});
}

static void store_text(client_socket *s, const hrana_request *request) {
        const hrana_sql *sql = &request->statement.sql;
        if (request->kind == HRANA_CLOSE_SQL) {
                hrana_texts_forget(&s->texts, sql->id);
        } else if (hrana_texts_store_request(&s->texts, sql) != NULL) {
                socket_refuse(s, request, "this \"sql_id\" is in use, or too many texts are stored");
                return;
        }
        if (!socket_charge(s, &s->text_bytes, kept_texts_size(&s->texts)))
                socket_end_overloaded(s, "rq-proxy has no memory for more stored SQL");
        socket_respond(s, request, (rq_bytes) {0});
}

/* A request that can't be queued ends the socket: later ones must not run without it. */
static void queue(socket_stream *stream, socket_input *in) {
        const hrana_request *request = &in->message.request;
        client_socket *s = stream->socket;
        const size_t size = sizeof(waiting_request) + in->content.size;
        if (in->space.err == RQ_ETOOBIG) {
                socket_end(s, WEBSOCKET_TOO_BIG, "a request exceeds 64 MiB as JSON with its stored SQL");
                return;
        }
        waiting_request *w = in->space.err >= 0 ? malloc(sizeof *w) : NULL;
        if (w == NULL || !socket_charge(s, &s->waiting_bytes, s->waiting_bytes.amount + size)) {
                free(w);
                socket_end_overloaded(s, "rq-proxy could not buffer a request");
                return;
        }
        *w = (waiting_request) {
                .request = { .kind = request->kind, .id = request->id, .step_count = request->step_count,
                             .entries_max = request->entries_max },
                .members = RQ_TAKE(in->content, (rq_buf) {0}), .effect = in->effect, .charged_bytes = size,
        };
        *(stream->first == NULL ? &stream->first : &stream->last->next) = w;
        stream->last = w;
        s->waiting_count++;
        if (request->kind == HRANA_OPEN_CURSOR || request->kind == HRANA_CLOSE_CURSOR) {
                stream->has_cursor = request->kind == HRANA_OPEN_CURSOR;
                stream->cursor = request->cursor;
        }
        advance(stream);
}

static void take_for_stream(client_socket *s, socket_input *in) {
        const hrana_request *request = &in->message.request;
        const bool of_cursor = is_of_cursor(request->kind);
        socket_stream *stream = of_cursor ? find_cursor(s, request->cursor) : find_stream(s, request->stream);
        if (stream != NULL && stream->first != NULL && stream->last->request.kind == HRANA_CLOSE_STREAM)
                stream = NULL;
        if (stream == NULL && request->kind == HRANA_CLOSE_CURSOR) {
                socket_respond(s, request, (rq_bytes) {0});
        } else if (stream == NULL) {
                socket_refuse(s, request, of_cursor ? "there is no such cursor" : "this stream is not open");
        } else if (in->lacks_text) {
                socket_refuse(s, request, "no text is stored under this \"sql_id\"");
        } else if (stream->is_broken && s->stream_count == 1 && !of_cursor && request->kind != HRANA_CLOSE_STREAM) {
                /* A driver with one stream per connection recovers only by reconnecting. */
                refuse_broken(s, request);
                socket_end(s, WEBSOCKET_TRY_LATER, "the only stream has ended: connect again");
        } else {
                queue(stream, in);
        }
}

void socket_streams_take(client_socket *s, socket_input *in) {
        const hrana_message *message = &in->message;
        const hrana_request *request = &message->request;
        if (message->problem[0] != '\0')
                socket_refuse(s, request, message->problem);
        else if (request->kind == HRANA_OPEN_STREAM)
                open_stream(s, request);
        else if (request->kind == HRANA_STORE_SQL && in->space.err < 0)
                socket_end_overloaded(s, "rq-proxy has no memory for more stored SQL");
        else if (request->kind == HRANA_STORE_SQL || request->kind == HRANA_CLOSE_SQL)
                store_text(s, request);
        else
                take_for_stream(s, in);
}

/* --- all streams ------------------------------------------------------------------------ */

void socket_streams_resume(client_socket *s) {
        for (rq_list *node = s->streams.next, *next; node != &s->streams; node = next) {
                next = node->next;
                advance(RQ_LIST_ENTRY(node, socket_stream, node));
        }
}

bool socket_streams_are_idle(const client_socket *s) {
        for (rq_list *node = s->streams.next; node != &s->streams; node = node->next) {
                const socket_stream *stream = RQ_LIST_ENTRY(node, socket_stream, node);
                if (stream->first != NULL || stream->has_entries || baton_has_transaction(stream->position.baton))
                        return false;
        }
        return true;
}

void socket_streams_end(client_socket *s) {
        for (rq_list *node = s->streams.next, *next; node != &s->streams; node = next) {
                next = node->next;
                free_stream(RQ_LIST_ENTRY(node, socket_stream, node));
        }
}
