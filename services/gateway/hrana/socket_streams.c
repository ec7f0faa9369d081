#include "hrana/socket_streams.h"

#include "base/cleanup.h"
#include "base/clock.h"
#include "hrana/look_ahead.h"
#include "hrana/results.h"
#include "hrana/run.h"
#include "hrana/sequel.h"
#include "request/answers.h"
#include "request/conversion.h"
#include "request/shares.h"
#include "request/tally.h"

typedef struct waiting_request {
        struct waiting_request *next;
        rq_arena *arena;
        size_t bytes;
        hrana_request request;
} waiting_request;

typedef struct socket_stream {
        hrana_run run;
        hrana_stream stream;
        rq_list node;
        hrana_socket *socket;
        int32_t id;
        waiting_request *first, *last; /* the first is at work */
        bool inside, again;
        uint32_t requests;       /* begun so far, but for questions about its state */
        bool had_batch;
        bool has_cursor;         /* when all that waits is done */
        int32_t cursor;
        bool has_entries;        /* a cursor is open now */
        rq_buf entries;          /* of it, a line each */
        size_t entries_at;
        quota_hold unread;       /* their memory */
        rq_buf message;          /* the response to the first request, while it is put together */
} socket_stream;

/* --- streams ------------------------------------------------------------------------------ */

static socket_stream *find_stream(const hrana_socket *s, int32_t id) {
        for (rq_list *node = s->streams.next; node != &s->streams; node = node->next)
                if (RQ_LIST_ENTRY(node, socket_stream, node)->id == id)
                        return RQ_LIST_ENTRY(node, socket_stream, node);
        return NULL;
}

static socket_stream *find_cursor(const hrana_socket *s, int32_t id) {
        for (rq_list *node = s->streams.next; node != &s->streams; node = node->next) {
                socket_stream *stream = RQ_LIST_ENTRY(node, socket_stream, node);
                if (stream->has_cursor && stream->cursor == id)
                        return stream;
        }
        return NULL;
}

static void drop_first(socket_stream *stream) {
        waiting_request *done = stream->first;
        stream->first = done->next;
        stream->socket->waiting--;
        stream->socket->waiting_bytes -= done->bytes;
        (void) hrana_socket_take_input(stream->socket);
        (void) rq_arena_free(done->arena);
        free(done);
}

static void set_entries(socket_stream *stream, rq_buf take_entries) {
        hrana_socket *s = stream->socket;
        quota_charge(&s->ex->gw->quotas[RESOURCE_UNSENT_BYTES], &stream->unread, s->ex->params.database,
                     take_entries.size);
        s->cursor_bytes = s->cursor_bytes - stream->entries.size + take_entries.size;
        rq_buf_done(&stream->entries);
        stream->entries = take_entries;
        stream->entries_at = 0;
}

static void free_stream(socket_stream *stream) {
        hrana_run_done(&stream->run);
        /* A client that opens a stream for each statement closes it after BEGIN, too. */
        if (stream->socket->named != NULL)
                named_drop_stream(stream->socket->named, &stream->stream.session,
                                  stream->requests <= 1 && !stream->had_batch);
        exchange_free(stream->run.work.client);
        while (stream->first != NULL)
                drop_first(stream);
        hrana_stream_end(&stream->stream);
        set_entries(stream, (rq_buf) {0});
        rq_buf_done(&stream->message);
        rq_list_remove(&stream->node);
        stream->socket->stream_count--;
        free(stream);
}

static void go_on(socket_stream *stream);

static rq_err put_message(rq_buf *out, rq_bytes answer, const void *how) {
        const hrana_outcome *o = how;
        return o->failed ? hrana_message_response_error(out, o->encoding, o->request.id, answer)
                         : hrana_message_response(out, o->encoding, &o->request, answer);
}

static void on_message_put(void *arg, rq_err r) {
        socket_stream *stream = arg;
        RQ_CLEANUP(rq_buf_done) rq_buf message = RQ_TAKE(stream->message, (rq_buf) {0});
        hrana_run *run = &stream->run;
        gateway *gw = stream->socket->ex->gw;
        const uint64_t id = stream->socket->ex->id;
        response_release(gw, &run->work.share);
        if (run->work.no_memory)
                hrana_socket_refuse(stream->socket, &stream->first->request,
                                    "out of memory: what the request did is not known");
        else
                hrana_socket_say(stream->socket, r, &message);
        if (exchange_find(&gw->exchanges, id) == NULL)
                return; /* nothing could be sent, and all is gone */
        hrana_run_drop_answer(run);
        drop_first(stream);
        stream->again = true;
        if (!stream->inside)
                go_on(stream);
}

static void on_done(hrana_run *run) {
        socket_stream *stream = RQ_LIST_ENTRY(run, socket_stream, run);
        if (run->lock.named != NULL)
                run->work.no_memory |= named_suspend_stream(&run->lock, &stream->stream.session) < 0;
        named_unlock(&run->lock);
        const hrana_outcome how = { .encoding = stream->socket->encoding, .request = stream->first->request,
                                    .failed = run->failed };
        if (how.request.kind == HRANA_OPEN_CURSOR) {
                stream->has_entries = !run->failed && !run->work.no_memory;
                set_entries(stream, stream->has_entries ? RQ_TAKE(run->answer, (rq_buf) {0}) : (rq_buf) {0});
        }
        tally_settle(run->work.client);
        if (run->work.no_memory)
                on_message_put(stream, RQ_ENOMEM);
        else
                conversion_run(run->work.client,
                               &(conversion) { .convert = put_message, .how = &how, .how_bytes = sizeof how,
                                               .in = &run->answer, .out = &stream->message, .done = on_message_put,
                                               .arg = stream });
}

/* --- cursors ------------------------------------------------------------------------------- */

static bool is_of_cursor(const hrana_request *request) {
        return request->kind == HRANA_FETCH_CURSOR || request->kind == HRANA_CLOSE_CURSOR;
}

static void fetch(socket_stream *stream, const hrana_request *request) {
        RQ_CLEANUP(rq_buf_done) rq_buf message = {0};
        hrana_socket *s = stream->socket;
        rq_err r = hrana_message_entries(&message, s->encoding, request, rq_buf_bytes(&stream->entries),
                                         &stream->entries_at);
        hrana_socket_say(s, r, &message);
}

/* The socket may be gone after it. */
static void answer_cursor(socket_stream *stream, const hrana_request *request) {
        if (request->kind == HRANA_CLOSE_CURSOR) {
                stream->has_entries = false;
                set_entries(stream, (rq_buf) {0});
                hrana_socket_respond(stream->socket, request, (rq_bytes) {0});
        } else if (stream->has_entries) {
                fetch(stream, request);
        } else {
                hrana_socket_refuse(stream->socket, request, "there is no such cursor");
        }
}

/* --- requests of a stream, one after the other ----------------------------------------------- */

static void refuse_for_sequel(socket_stream *stream) {
        char text[HRANA_SEQUEL_TEXT_BYTES];
        stream->socket->lost_sequels &= ~hrana_sequels_explain(stream->socket->lost_sequels, text);
        hrana_run_refuse(&stream->run, text, "SQLITE_ERROR", ERROR_CONFLICT);
}

static void on_granted(session_work *work, const named_refusal *refusal) {
        socket_stream *stream = RQ_LIST_ENTRY(work, socket_stream, run.work);
        if (refusal != NULL) {
                hrana_run_refuse(&stream->run, refusal->text, "SQLITE_BUSY", refusal->error);
                return;
        }
        named_resume_stream(&stream->run.lock, &stream->stream.session);
        hrana_run_start(&stream->run, &stream->first->request);
}

static named_need need_of(const socket_stream *stream) {
        if (session_in_transaction(&stream->stream.session))
                return NAMED_CONTINUES;
        return hrana_request_only_reads(&stream->stream, &stream->first->request) ? NAMED_ONLY_READS : NAMED_MAY_WRITE;
}

static void start_request(socket_stream *stream) {
        hrana_socket *s = stream->socket;
        if (s->lost_sequels != 0 && hrana_request_writes(&stream->stream, &stream->first->request))
                refuse_for_sequel(stream);
        else if (s->named != NULL)
                named_acquire(s->named, &stream->run.lock, &stream->run.work, need_of(stream), on_granted);
        else
                hrana_run_start(&stream->run, &stream->first->request);
}

static void go_on(socket_stream *stream) {
        hrana_socket *s = stream->socket;
        gateway *gw = s->ex->gw;
        const uint64_t id = s->ex->id;
        do {
                if (stream->first == NULL)
                        break;
                if (hrana_socket_must_read(s))
                        break;
                if (is_of_cursor(&stream->first->request)) {
                        answer_cursor(stream, &stream->first->request);
                        if (exchange_find(&gw->exchanges, id) == NULL)
                                return;
                        drop_first(stream);
                        stream->again = true;
                        continue;
                }
                if (stream->first->request.kind == HRANA_CLOSE_STREAM) {
                        const hrana_request closed = stream->first->request;
                        s->lost_sequels |= hrana_sequels_of(&stream->run);
                        free_stream(stream);
                        hrana_socket_respond(s, &closed, (rq_bytes) {0});
                        break;
                }
                exchange *client = stream->run.work.client;
                client->tally.requests = 1;
                client->started_ns = rq_clock_mono_ns();
                client->deadline_us = client->started_ns / 1000 + exchange_timeout_of(&client->params);
                stream->run.as_entries = stream->first->request.kind == HRANA_OPEN_CURSOR;
                stream->again = false;
                stream->inside = true;
                stream->requests += stream->first->request.kind != HRANA_GET_AUTOCOMMIT;
                stream->had_batch |= stream->first->request.step_count > 0;
                start_request(stream);
                if (exchange_find(&gw->exchanges, id) == NULL)
                        return;
                stream->inside = false;
        } while (stream->again);
        if (exchange_find(&gw->exchanges, id) != NULL)
                hrana_socket_pace(s);
}

static void open_stream(hrana_socket *s, const hrana_request *request) {
        if (gateway_is_drained(s->ex->gw) && (s->named == NULL || !named_in_transaction(s->named))) {
                hrana_socket_refuse(s, request, DRAIN_TEXT);
                return;
        }
        if (s->stream_count >= HRANA_SOCKET_STREAMS_MAX) {
                hrana_socket_refuse(s, request, HRANA_STREAMS_MAX_TEXT);
                return;
        }
        socket_stream *stream = calloc(1, sizeof *stream);
        char text[QUOTA_REFUSAL_BYTES];
        quota_hold slot = {0};
        exchange *client = NULL;
        const bool is_new = stream != NULL && find_stream(s, request->stream) == NULL,
                   is_crowded = is_new && !share_take(s->ex, RESOURCE_SOCKET_STREAMS, &slot, 1);
        if (!is_new || is_crowded || (client = exchange_open_internal(s->ex->gw, 0)) == NULL) {
                free(stream);
                quota_release(&slot);
                hrana_socket_refuse(s, request, is_crowded ? share_refusal(s->ex, RESOURCE_SOCKET_STREAMS, text)
                                                           : HRANA_STREAM_IS_OPEN_TEXT);
                return;
        }
        client->holds.slot = slot;
        client->params = s->ex->params;
        exchange_permit_as(client, s->ex);
        stream->socket = s;
        stream->id = request->stream;
        stream->stream.session.gw = s->ex->gw;
        hrana_run_init(&stream->run, &stream->stream, client, on_done);
        stream->run.is_new = s->named == NULL;
        stream->run.work.share.socket = s->ex->conn;
        stream->run.work.share.cursor_bytes = &s->cursor_bytes;
        rq_list_append(&s->streams, &stream->node);
        s->stream_count++;
        hrana_socket_respond(s, request, (rq_bytes) {0});
}

/* --- requests -------------------------------------------------------------------------------- */

/* Texts are stored for the connection, and may be closed while a request that names one waits. */
static bool resolve(hrana_socket *s, rq_arena *arena, hrana_sql *sql) {
        rq_bytes text;
        if (!sql->has_id || sql->has_text)
                return true;
        uint8_t *copy = hrana_texts_sql(&s->texts, sql, &text) ? rq_arena_alloc(arena, text.size + 1) : NULL;
        if (copy == NULL)
                return false;
        if (text.size > 0)
                memcpy(copy, text.data, text.size);
        *sql = (hrana_sql) { .has_text = true, .text = rq_bytes_of(copy, text.size) };
        return true;
}

static bool resolve_all(hrana_socket *s, rq_arena *arena, hrana_request *request) {
        bool good = resolve(s, arena, &request->statement.sql);
        for (uint32_t i = 0; i < request->step_count && good; i++)
                good = resolve(s, arena, (hrana_sql *) &request->steps[i].statement.sql);
        return good;
}

static void store_text(hrana_socket *s, const hrana_request *request) {
        const hrana_sql *sql = &request->statement.sql;
        if (request->kind == HRANA_CLOSE_SQL)
                hrana_texts_forget(&s->texts, sql->id);
        else if (!sql->has_text || !sql->has_id || hrana_texts_store(&s->texts, sql->id, sql->text) < 0) {
                hrana_socket_refuse(s, request, "this \"sql_id\" is in use, or too many texts are stored");
                return;
        }
        hrana_socket_respond(s, request, (rq_bytes) {0});
}

/* Behind those of its stream that wait. */
static void queue(hrana_socket *s, const hrana_request *request, rq_arena **take_arena) {
        socket_stream *stream = is_of_cursor(request) ? find_cursor(s, request->cursor)
                                                      : find_stream(s, request->stream);
        if (stream != NULL && stream->first != NULL && stream->last->request.kind == HRANA_CLOSE_STREAM)
                stream = NULL;
        if (stream == NULL && request->kind == HRANA_CLOSE_CURSOR) {
                hrana_socket_respond(s, request, (rq_bytes) {0});
                return;
        }
        waiting_request *w = stream != NULL ? calloc(1, sizeof *w) : NULL;
        if (w == NULL) {
                hrana_socket_refuse(s, request,
                                    is_of_cursor(request) ? "there is no such cursor" : "this stream is not open");
                return;
        }
        *w = (waiting_request) { .arena = RQ_TAKE(*take_arena, NULL), .request = *request };
        if (!resolve_all(s, w->arena, &w->request)) {
                hrana_socket_refuse(s, request, "no text is stored under this \"sql_id\"");
                (void) rq_arena_free(w->arena);
                free(w);
                return;
        }
        if (request->kind == HRANA_OPEN_CURSOR) {
                stream->has_cursor = true;
                stream->cursor = request->cursor;
        } else if (request->kind == HRANA_CLOSE_CURSOR) {
                stream->has_cursor = false;
        }
        const bool idle = stream->first == NULL;
        *(idle ? &stream->first : &stream->last->next) = w;
        stream->last = w;
        s->waiting++;
        w->bytes = rq_arena_size(w->arena);
        s->waiting_bytes += w->bytes;
        hrana_socket_pace(s);
        if (idle)
                go_on(stream);
}

void socket_streams_receive(hrana_socket *s, const hrana_message *message, rq_arena **take_arena) {
        const hrana_request *request = &message->request;
        if (message->problem[0] != '\0') {
                hrana_socket_refuse(s, request, message->problem);
                return;
        }
        switch (request->kind) {
        case HRANA_OPEN_STREAM:
                open_stream(s, request);
                return;
        case HRANA_STORE_SQL:
        case HRANA_CLOSE_SQL:
                store_text(s, request);
                return;
        default:
                queue(s, request, take_arena);
        }
}

/* --- all streams of a socket ------------------------------------------------------------------ */

void socket_streams_permit(const hrana_socket *s) {
        for (rq_list *node = s->streams.next; node != &s->streams; node = node->next)
                exchange_permit_as(RQ_LIST_ENTRY(node, socket_stream, node)->run.work.client, s->ex);
}

bool socket_streams_all_idle(const hrana_socket *s, bool with_transactions) {
        for (rq_list *node = s->streams.next; node != &s->streams; node = node->next) {
                const socket_stream *stream = RQ_LIST_ENTRY(node, socket_stream, node);
                if ((phase_is_active(stream->stream.session.phase) && !with_transactions) || stream->has_entries)
                        return false;
        }
        return true;
}

void socket_streams_go_on(hrana_socket *s) {
        const uint64_t id = s->ex->id;
        gateway *gw = s->ex->gw;
        for (rq_list *node = s->streams.next, *next; node != &s->streams; node = next) {
                socket_stream *stream = RQ_LIST_ENTRY(node, socket_stream, node);
                next = node->next;
                if (stream->first != NULL && !stream->inside && !stream->run.work.waiting &&
                    stream->run.after_pause == NULL && !stream->run.lock.is_waiting &&
                    stream->run.work.client->parsing == NULL)
                        go_on(stream);
                if (exchange_find(&gw->exchanges, id) == NULL)
                        return;
        }
}

void socket_streams_finish(hrana_socket *s) {
        while (!rq_list_empty(&s->streams))
                free_stream(RQ_LIST_ENTRY(s->streams.next, socket_stream, node));
}
