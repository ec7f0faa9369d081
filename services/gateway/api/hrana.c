/* /v2, /v3, /v3-protobuf, their /pipeline and /cursor, /v1/execute and /v1/batch: libSQL's protocol Hrana over HTTP,
 * for its clients and what is built on them. POST / and /version: what its server had before that. Streams run in
 * hrana/; here its requests come in and the answers go out. */
#include <stdio.h>

#include "base/cleanup.h"
#include "base/clock.h"
#include "cluster/database_names.h"
#include "hrana/before_hrana.h"
#include "hrana/fingerprint.h"
#include "hrana/http_body.h"
#include "hrana/json.h"
#include "hrana/look_ahead.h"
#include "hrana/relayed.h"
#include "hrana/results.h"
#include "hrana/run.h"
#include "hrana/sequel.h"
#include "hrana/streams.h"
#include "kept_answer.h"
#include "request/endpoint.h"
#include "routing_hint.h"

#define PROTOCOL_ERROR "HRANA_PROTO_ERROR"

enum { LOOK_AHEAD_MAX = 16 }; /* requests of a pipeline; behind that something follows in any case */

typedef enum body_form { FORM_PIPELINE, FORM_CURSOR, FORM_SINGLE, FORM_STATEMENTS } body_form;

typedef struct pipeline {
        hrana_run run;
        hrana_stream stream;
        hrana_claim claim;
        hrana_memory memory;     /* with an Idempotency-Key */
        bool lost_texts;         /* sent again, and the stream's stored SQL is gone */
        bool is_open;            /* the baton's stream was found */
        bool expired;            /* sent again, with a baton whose transaction wasn't committed */
        bool is_of_socket;       /* rq-proxy relays it from a WebSocket */
        bool is_empty;           /* it has no requests: rq-proxy checks credentials with it */
        socket_relay relay;
        socket_report report;
        body_form form;
        rq_arena *arena;         /* of requests */
        hrana_body body;
        hrana_request request;
        rq_buf results;
        rq_buf base_url;         /* of a named database */
        rq_err err;              /* of putting results together */
        bool closed, inside;
        bool knows_close, has_close; /* among its requests */
        bool again;              /* a request is done, and the next has not started */
} pipeline;

typedef struct hrana_exchange {
        pipeline *pipeline;
        hrana_encoding encoding;
        bool before_hrana;       /* POST / */
} hrana_exchange;

_Static_assert(sizeof(hrana_exchange) <= EXCHANGE_OWN_BYTES, "it has its place in the exchange");

static pipeline *pipeline_of(exchange *ex) { return ((hrana_exchange *) exchange_own(ex))->pipeline; }

/* --- answers ---------------------------------------------------------------------- */

static void answer_error(exchange *ex, unsigned status, const char *text, const char *code, error_code exact) {
        RQ_CLEANUP(rq_buf_done) rq_buf error = {0};
        RQ_CLEANUP(rq_buf_done) rq_buf document = {0};
        const hrana_exchange own = *(const hrana_exchange *) exchange_own(ex);
        const hrana_encoding encoding = own.encoding;
        char report[SOCKET_REPORT_LINE_BYTES];
        const http_head head = { .status = status, .error = exact,
                                 .content_type = hrana_content_type(encoding),
                                 .retry_after_s = status == 503 ? 1 : 0,
                                 .fields = own.pipeline != NULL ? socket_report_line(own.pipeline->report, report)
                                                                : NULL };
        if (own.before_hrana)
                (void) before_hrana_refusal(&document, text);
        else if (hrana_error_append_text(&error, rq_bytes_text(text), code, exact) >= 0) /* else only the status */
                (void) hrana_put_error(&document, encoding, rq_buf_bytes(&error));
        api_respond(ex, &head, rq_buf_bytes(&document), (rq_bytes) {0});
}

static void answer_overloaded(exchange *ex) {
        const pipeline *p = pipeline_of(ex);
        answer_error(ex, 503, "too many requests are under way, nothing was done, try again", "SQLITE_BUSY",
                     p != NULL && p->again ? ERROR_OUTCOME_UNKNOWN : ERROR_OVERLOADED);
}

static void answer_invalid(exchange *ex, const char *text) {
        answer_error(ex, 400, text, PROTOCOL_ERROR, ERROR_INVALID_REQUEST);
}

/* The code for libSQL's clients, if the outcome is known. */
static const char *code_of_status(unsigned status) {
        if (status == 504)
                return "SQLITE_INTERRUPT";
        return status == 503 ? "SQLITE_BUSY" : status == 401 || status == 403 ? "SQLITE_AUTH" : "SQLITE_ERROR";
}

static void answer_stopped(exchange *ex) {
        const hrana_stop *stop = &pipeline_of(ex)->run.stop;
        answer_error(ex, stop->status, stop->text.size > 0 ? (const char *) stop->text.data : "out of memory",
                     stop->status != 503 && error_code_effect(stop->error) == EFFECT_UNKNOWN
                             ? "OUTCOME_UNKNOWN"
                             : code_of_status(stop->status),
                     stop->error);
}

static void answer_refusal(exchange *ex, const failure_answer *refusal) {
        answer_error(ex, refusal->status, refusal->text, code_of_status(refusal->status), refusal->error);
}

typedef struct stream_name {
        char room[HRANA_BATON_BYTES];
        const char *baton;       /* NULL: the stream is closed */
        const char *base_url;    /* NULL: its next request may go where this one went */
} stream_name;

/* Keeps the stream for the client's next request, which is to come to this node if there is something to remember. */
static rq_err keep_stream(exchange *ex, pipeline *p, stream_name *ret_name) {
        const char *url = ex->gw->config->self_url;
        const bool is_named = p->run.lock.named != NULL; /* base_url would lead the client out of the session */
        const bool is_bound = !p->closed && !is_named && !hrana_stream_is_idle(&p->stream);
        if (p->is_of_socket)
                p->report.sequels = hrana_sequels_of(&p->run);
        if (is_named && !p->closed && named_suspend_stream(&p->run.lock, &p->stream.session) < 0)
                return RQ_ENOMEM;
        ret_name->baton = p->closed ? NULL : ret_name->room;
        ret_name->base_url = is_bound && url[0] != '\0' ? url : NULL;
        if (ret_name->base_url != NULL && ex->params.database_name.size > 0) {
                if (exchange_put_base_url(ex, &p->base_url) < 0 || rq_buf_append(&p->base_url, "", 1) < 0)
                        return RQ_ENOMEM;
                ret_name->base_url = (const char *) p->base_url.data;
        }
        return p->closed ? RQ_OK : hrana_streams_keep(ex, &p->stream, ret_name->room);
}

enum { TTL_LINE_BYTES = sizeof CREDENTIALS_TTL_HEADER + 24 };

static const char *ttl_line(const identity *who, char line[static TTL_LINE_BYTES]) {
        const uint64_t now_us = node_date_us(who->all->clock_start_us);
        if (who->expires_us == 0)
                return CREDENTIALS_TTL_HEADER ": unlimited\r\n";
        (void) snprintf(line, TTL_LINE_BYTES, CREDENTIALS_TTL_HEADER ": %llu\r\n",
                        (unsigned long long) (who->expires_us > now_us ? who->expires_us - now_us : 0));
        return line;
}

/* first, second: the answer, which is then taken from them. */
static void answer(exchange *ex, rq_err r, rq_buf *take_first, rq_buf *take_second) {
        const pipeline *p = pipeline_of(ex);
        char token[OPERATION_TOKEN_BYTES], report[SOCKET_REPORT_LINE_BYTES], ttl[TTL_LINE_BYTES],
             both[sizeof token + sizeof report + sizeof ttl];
        http_head head = { .status = 200,
                           .content_type = hrana_content_type(p->body.encoding),
                           .served_by = true,
                           .fields = operation_token(ex, ex->op->done_index, token) };
        if (p->report.sequels != 0 || (p->is_empty && ex->identity != NULL)) {
                (void) snprintf(both, sizeof both, "%s%s", head.fields != NULL ? head.fields : "",
                                p->report.sequels != 0 ? socket_report_line(p->report, report)
                                                       : ttl_line(ex->identity, ttl));
                head.fields = both;
        }
        if (ex->op->failed_for == FAILED_NO_DATABASE && ex->op->done_index == 0) { /* no call has done anything */
                answer_error(ex, 404, FAILURE_DROPPED_TEXT, "SQLITE_ERROR", ERROR_NO_DATABASE);
                return;
        }
        if (r < 0 || p->run.work.no_memory) {
                answer_error(ex, 500,
                             r == RQ_EPROTO ? "rq-store is of another version: what the requests did is not known"
                                            : "out of memory: what the requests did is not known",
                             "OUTCOME_UNKNOWN", ERROR_OUTCOME_UNKNOWN);
                return;
        }
        RQ_CLEANUP(rq_buf_done) rq_buf first = RQ_TAKE(*take_first, (rq_buf) {0});
        RQ_CLEANUP(rq_buf_done) rq_buf second = RQ_TAKE(*take_second, (rq_buf) {0});
        api_respond(ex, &head, rq_buf_bytes(&first), rq_buf_bytes(&second));
}

static void answer_results(exchange *ex) {
        pipeline *p = pipeline_of(ex);
        rq_buf nothing = {0};
        stream_name name;
        rq_err r = p->err;
        if (r >= 0)
                r = keep_stream(ex, p, &name);
        if (r >= 0)
                r = hrana_put_end(&p->results, p->body.encoding, name.baton, name.base_url);
        answer(ex, r, &p->results, &nothing);
}

static void answer_entries(exchange *ex) {
        pipeline *p = pipeline_of(ex);
        RQ_CLEANUP(rq_buf_done) rq_buf entries = {0};
        stream_name name;
        rq_err r = keep_stream(ex, p, &name);
        if (r >= 0)
                r = hrana_put_cursor(&p->results, p->body.encoding, name.baton, name.base_url);
        if (r >= 0)
                r = hrana_put_entries(&entries, p->body.encoding, &p->run.answer);
        answer(ex, r, &p->results, &entries);
}

static void on_baton_checked(exchange *ex, const failure_answer *refusal) {
        if (refusal != NULL)
                answer_refusal(ex, refusal);
        else if (pipeline_of(ex)->form == FORM_CURSOR)
                answer_entries(ex);
        else
                answer_results(ex);
}

/* A baton names its database. The request's first call has confirmed the number, unless there was none, as for a lone
 * BEGIN. */
static void answer_stream(exchange *ex) {
        if (pipeline_of(ex)->closed)
                answer_results(ex);
        else
                database_check_hint(ex, on_baton_checked);
}

/* Hrana 1: a single request, which has a stream of its own. */
static void answer_single(hrana_run *run) {
        exchange *ex = run->work.client;
        pipeline *p = pipeline_of(ex);
        if (!run->failed || run->work.no_memory) {
                rq_err r = rq_buf_append_text(&p->results, "{\"result\":");
                if (r >= 0)
                        r = rq_buf_append_text(&run->answer, "}");
                answer(ex, r, &p->results, &run->answer);
                return;
        }
        RQ_CLEANUP(rq_buf_done) rq_buf error = RQ_TAKE(run->answer, (rq_buf) {0});
        const http_head head = { .status = run->refusal != 0 ? run->refusal : 400, .error = run->error,
                                 .content_type = hrana_content_type(HRANA_JSON),
                                 .retry_after_s = run->refusal == 503 ? 1 : 0 };
        api_respond(ex, &head, rq_buf_bytes(&error), (rq_bytes) {0});
}

/* POST /, from before Hrana. */
static void answer_statements(hrana_run *run) {
        exchange *ex = run->work.client;
        pipeline *p = pipeline_of(ex);
        rq_buf nothing = {0};
        if (phase_is_active(p->stream.session.phase))
                answer_error(ex, 400,
                             "a transaction ends with its request, and nothing of this one was kept: send COMMIT with "
                             "the other statements",
                             PROTOCOL_ERROR, run->has_written ? ERROR_OUTCOME_UNKNOWN : ERROR_INVALID_REQUEST);
        else
                answer(ex, before_hrana_answer(&p->results, rq_buf_bytes(&run->answer), &p->request),
                       &p->results, &nothing);
}

/* --- requests, one after the other -------------------------------------------------- */

static void go_on(exchange *ex);

static bool goes_on(const hrana_run *run) {
        const pipeline *p = pipeline_of(run->work.client);
        hrana_body rest = p->body;
        rq_arena *arena = rq_arena_new();
        hrana_request request;
        char problem[HRANA_PROBLEM_BYTES];
        bool any = arena != NULL, follows = !any;
        for (unsigned i = 0; any && !follows; i++) {
                const rq_err r = hrana_body_next(&rest, arena, &any, &request, problem);
                const bool known = r >= 0 && any && problem[0] == '\0';
                if (known && request.kind == HRANA_CLOSE)
                        break;
                follows = r < 0 || !any || i == LOOK_AHEAD_MAX || (known && hrana_request_heeds(&p->stream, &request));
        }
        (void) rq_arena_free(arena);
        return follows;
}

static void on_done(hrana_run *run) {
        exchange *ex = run->work.client;
        pipeline *p = pipeline_of(ex);
        if (p->err >= 0)
                p->err = hrana_put_result(&p->results, p->body.encoding, p->request.kind, run->failed,
                                          rq_buf_bytes(&run->answer));
        hrana_run_drop_answer(run);
        p->closed |= p->request.kind == HRANA_CLOSE && !run->failed;
        p->again = true;
        if (!p->inside)
                go_on(ex);
}

static void go_on(exchange *ex) {
        pipeline *p = pipeline_of(ex);
        char problem[HRANA_PROBLEM_BYTES];
        bool any;
        do {
                if (p->run.stop.status != 0) {
                        answer_stopped(ex);
                        return;
                }
                if (hrana_body_next(&p->body, p->arena, &any, &p->request, problem) < 0) {
                        answer_overloaded(ex);
                        return;
                }
                if (!any) {
                        answer_stream(ex);
                        return;
                }
                if (p->closed && problem[0] == '\0')
                        (void) strcpy(problem, "the stream is closed");
                p->run.gathered = p->results.size;
                p->again = false;
                p->inside = true;
                if (problem[0] != '\0')
                        hrana_run_refuse(&p->run, problem, PROTOCOL_ERROR, ERROR_INVALID_REQUEST);
                else
                        hrana_run_start(&p->run, &p->request);
                p->inside = false;
        } while (p->again);
}

/* --- HTTP --------------------------------------------------------------------------- */

static void on_free(exchange *ex) {
        hrana_exchange *own = exchange_own(ex);
        pipeline *p = own->pipeline;
        if (p == NULL)
                return;
        hrana_claim_release(&p->claim);
        hrana_stream_end(&p->stream); /* nobody has its baton */
        hrana_run_done(&p->run);
        hrana_memory_done(&p->memory);
        rq_buf_done(&p->results);
        rq_buf_done(&p->base_url);
        (void) rq_arena_free(p->arena);
        free(p);
}

static void begin(exchange *ex) {
        ex->on_free = on_free;
        if (http_conn_request(ex->conn)->has_body)
                rq_list_append(&ex->gw->arriving, &ex->arriving);
}

static void begin_protobuf(exchange *ex) {
        ((hrana_exchange *) exchange_own(ex))->encoding = HRANA_PROTOBUF;
        begin(ex);
}

static void take_body(exchange *ex, rq_bytes piece) {
        if (!exchange_charge(ex, ex->body.size + piece.size) || rq_buf_append_bytes(&ex->body, piece) < 0)
                answer_overloaded(ex);
}

static pipeline *new_pipeline(exchange *ex) {
        pipeline *p = calloc(1, sizeof *p);
        if (p == NULL || (p->arena = rq_arena_new()) == NULL) {
                free(p);
                return NULL;
        }
        p->stream.session.gw = ex->gw;
        hrana_run_init(&p->run, &p->stream, ex, on_done);
        return p;
}

/* Reads the sole request of a body that is not a pipeline. */
static rq_err read_sole_request(const pipeline *p, rq_arena *arena, hrana_request *ret_request,
                                char problem[static HRANA_PROBLEM_BYTES]) {
        if (p->form == FORM_CURSOR)
                return hrana_body_batch(&p->body, arena, ret_request, problem);
        if (p->form == FORM_SINGLE)
                return hrana_json_of_kind(arena, p->body.root, p->request.kind, ret_request, problem);
        return before_hrana_read(arena, p->body.root, ret_request, problem);
}

/* Passes each request of the body to visit, before any has run. Returns false if visit does, or if a request cannot be
 * read. */
static bool visit_requests(const pipeline *p, bool (*visit)(const hrana_request *request, void *arg), void *arg) {
        hrana_body rest = p->body;
        rq_arena *arena = rq_arena_new();
        hrana_request request;
        char problem[HRANA_PROBLEM_BYTES];
        bool good = arena != NULL, any = p->form == FORM_PIPELINE;
        if (good && !any)
                good = read_sole_request(p, arena, &request, problem) >= 0 && problem[0] == '\0' &&
                       visit(&request, arg);
        while (good && any)
                good = hrana_body_next(&rest, arena, &any, &request, problem) >= 0 &&
                       (!any || (problem[0] == '\0' && visit(&request, arg)));
        (void) rq_arena_free(arena);
        return good;
}

static bool leaves_open(const hrana_request *request, void *arg) {
        (void) arg;
        return request->kind != HRANA_CLOSE;
}

static bool ends_stream(hrana_run *run) {
        pipeline *p = pipeline_of(run->work.client);
        if (p->form == FORM_PIPELINE && !RQ_TAKE(p->knows_close, true))
                p->has_close = !visit_requests(p, leaves_open, NULL);
        return p->form == FORM_PIPELINE ? p->has_close : p->form != FORM_CURSOR;
}

static bool never(const hrana_run *run) {
        (void) run;
        return false;
}

static void on_sole_done(hrana_run *run) {
        const body_form form = pipeline_of(run->work.client)->form;
        if (run->stop.status != 0)
                answer_stopped(run->work.client);
        else if (form == FORM_CURSOR)
                answer_stream(run->work.client);
        else if (form == FORM_SINGLE)
                answer_single(run);
        else
                answer_statements(run);
}

static void run_sole_request(exchange *ex) {
        pipeline *p = pipeline_of(ex);
        char problem[HRANA_PROBLEM_BYTES];
        if (read_sole_request(p, p->arena, &p->request, problem) < 0) {
                answer_overloaded(ex);
        } else if (problem[0] != '\0') {
                answer_invalid(ex, problem);
        } else {
                p->run.as_entries = p->form != FORM_SINGLE;
                p->run.goes_on = p->form == FORM_CURSOR || p->run.lock.named != NULL ? NULL : never;
                p->run.done = on_sole_done;
                hrana_run_start(&p->run, &p->request);
        }
}

static void run_body(exchange *ex) {
        pipeline *p = pipeline_of(ex);
        if (p->form != FORM_PIPELINE)
                run_sole_request(ex);
        else if (!p->body.is_pipeline)
                answer_invalid(ex, "the body is to be {\"baton\":...,\"requests\":[...]}");
        else if (hrana_put_begin(&p->results, p->body.encoding) < 0)
                answer_overloaded(ex);
        else
                go_on(ex);
}

/* --- sent again with the same key: hrana/memory.h ------------------------------------ */

static void answer_expired(exchange *ex) {
        answer_error(ex, 404,
                     "this stream is not open here (any more): its transaction has ended, and was kept only if its "
                     "COMMIT was done. " ROUTING_HINT_WITH_URL,
                     "STREAM_EXPIRED", ERROR_SESSION_EXPIRED);
}

static void answer_failed(exchange *ex, const call_result *result) {
        char text[FAILURE_TEXT_BYTES];
        answer_error(ex, result->status, call_failure_text(result, text, sizeof text),
                     result->status != 503 && error_code_effect(result->fields.error) == EFFECT_UNKNOWN
                             ? "OUTCOME_UNKNOWN"
                             : code_of_status(result->status),
                     result->fields.error);
}

static bool brings_its_texts(const hrana_request *request, void *stream) {
        const hrana_sql *sql = &request->statement.sql;
        if (request->kind == HRANA_STORE_SQL && sql->has_text && sql->has_id)
                (void) hrana_texts_store(&((hrana_stream *) stream)->texts, sql->id, sql->text);
        return !hrana_request_lacks_text(stream, request);
}

/* Without its SQL a statement would be reported as failed, although the first attempt may have committed it. */
static bool can_replay(const pipeline *p) {
        hrana_stream scratch = {0};
        const bool can = !p->lost_texts || visit_requests(p, brings_its_texts, &scratch);
        hrana_stream_end(&scratch);
        return can;
}

static bool may_resume(const pipeline *p) {
        return p->run.is_retried && hrana_baton_has_transaction(p->body.baton) &&
               json_tree_member(p->body.root, RELAYED_RESUME) != NULL;
}

/* The baton's transaction was not committed, and never will be. If an earlier attempt has written after its end, the
 * statements before that write are replayed as those of an open transaction. */
static void resume(exchange *ex) {
        pipeline *p = pipeline_of(ex);
        session *s = &p->stream.session;
        if (!hrana_stream_begin_again(&p->stream, p->body.baton)) {
                p->run.lost = s->transaction;
                s->phase = hrana_memory_is_empty(&p->memory) ? PHASE_IN_DOUBT : PHASE_OPEN;
        }
        run_body(ex);
}

static void on_known(void *arg, const call_result *result) {
        exchange *ex = arg;
        pipeline *p = pipeline_of(ex);
        if (result->status != 200) {
                answer_failed(ex, result);
                return;
        }
        const rq_err r = hrana_memory_learn(&p->memory, result->document);
        if (r >= 0)
                idempotency_check_replay(ex, p->memory.other_request);
        if (r == RQ_EEXIST)
                answer_error(ex, 409, KEPT_OF_OTHER_USER_TEXT, "SQLITE_AUTH", ERROR_KEY_OF_OTHER_USER);
        else if (r == RQ_ETOOBIG)
                answer_error(ex, 409, KEPT_TOO_LARGE_TEXT, "RESULT_LOST", ERROR_RESULT_LOST);
        else if (r == RQ_ETIMEOUT)
                answer_error(ex, 504, KEPT_LATE_TEXT, "OUTCOME_UNKNOWN", ERROR_DEADLINE_PASSED);
        else if (r < 0)
                answer_overloaded(ex);
        else if (p->expired && may_resume(p) && can_replay(p))
                resume(ex);
        else if (p->expired && hrana_memory_is_empty(&p->memory))
                answer_expired(ex);
        else if (!can_replay(p))
                answer_error(ex, 409,
                             "this request was received before under this Idempotency-Key, and its writes may be done, "
                             "but the SQL that its stream had stored is gone. Send it again with the same key and "
                             "baton, and with \"sql\" in place of each \"sql_id\"",
                             "OUTCOME_UNKNOWN", ERROR_OUTCOME_UNKNOWN);
        else
                run_body(ex);
}

static void look_back(exchange *ex) {
        RQ_CLEANUP(rq_buf_done) rq_buf statements = {0};
        const rq_err r = hrana_memory_question(&pipeline_of(ex)->memory, ex->gw, &statements);
        const call c = { .kind = CALL_REQUEST, .may_be_read = true, .typed = true, .reads_records = true,
                         .statements = rq_buf_bytes(&statements) };
        if (r < 0)
                answer_overloaded(ex);
        else
                call_start(ex, &c, on_known, ex);
}

static void on_asked(void *arg, const call_result *result) {
        exchange *ex = arg;
        pipeline *p = pipeline_of(ex);
        if (result->status != 200) {
                answer_failed(ex, result);
                return;
        }
        p->memory.told.size = 0;
        /* Without a COMMIT there may still be writes by themselves. */
        p->expired = result->fields.error == ERROR_NOT_COMMITTED;
        p->stream.session.phase = PHASE_OPEN; /* until the first write, whose result is known */
        look_back(ex);
}

/* The stream was taken by an earlier attempt, whose answer was lost. If that one hasn't committed the transaction yet,
 * it never will. */
static void ask_for_commit(exchange *ex) {
        pipeline *p = pipeline_of(ex);
        call c = { .kind = CALL_REQUEST, .typed = true };
        if (hrana_memory_name(&p->memory, &c) < 0)
                answer_overloaded(ex);
        else
                call_start(ex, &c, on_asked, ex);
}

static void find_earlier_writes(exchange *ex) {
        if (pipeline_of(ex)->is_open)
                look_back(ex);
        else
                ask_for_commit(ex);
}

static void on_fenced(void *arg, const call_result *result) {
        exchange *ex = arg;
        if (result->status != 200)
                answer_failed(ex, result);
        else if (result->fields.error != ERROR_NONE)
                answer_error(ex, 503, "earlier attempts could not be fenced, and nothing was done: try again",
                             "SQLITE_BUSY", ERROR_UNAVAILABLE);
        else
                find_earlier_writes(ex);
}

/* After this entry no earlier attempt can write, so the records that are found then are complete. */
static void fence(exchange *ex) {
        call c = { .kind = CALL_REQUEST, .typed = true };
        if (hrana_memory_fence(&pipeline_of(ex)->memory, &c) < 0)
                answer_overloaded(ex);
        else
                call_start(ex, &c, on_fenced, ex);
}

static bool only_reads(const hrana_request *request, void *stream) { return hrana_request_only_reads(stream, request); }

/* Whether no other attempt can have written anything. */
static bool has_nothing_to_find(pipeline *p, unsigned attempt) {
        if (!p->is_open || attempt == 0)
                return false;
        return attempt == 1 || visit_requests(p, only_reads, &p->stream);
}

static bool add_to_fingerprint(const hrana_request *request, void *f) { return hrana_fingerprint_add(f, request) >= 0; }

static void start_on_session(exchange *ex) {
        pipeline *p = pipeline_of(ex);
        const rq_bytes key = http_conn_request(ex->conn)->idempotency_key;
        const bool has_key = key.size > 0 && ex->may_write;
        if (key.size > HTTP_KEY_BYTES_MAX) {
                answer_invalid(ex, API_KEY_TOO_LONG);
                return;
        }
        if (has_key && rq_buf_append_bytes(&p->memory.key, key) < 0) {
                answer_overloaded(ex);
                return;
        }
        fingerprint requests = {0};
        const unsigned attempt = key.size > 0 && p->run.lock.named == NULL ? ex->op->attempt : 0;
        if (has_key && attempt != 1 && visit_requests(p, add_to_fingerprint, &requests))
                ex->op->key_use.request = fingerprint_value(&requests);
        p->memory.use = ex->op->key_use;
        p->memory.for_0_3 = ex->gw->node.feature_level < SQL_RULES_0_4;
        p->memory.deadline_us = ex->op->has_deadline && !p->memory.for_0_3 ? ex->op->key_deadline_us : 0;
        p->memory.keeps_order = p->run.is_retried = attempt != 0 && !p->memory.for_0_3;
        p->run.memory = has_key ? &p->memory : NULL;
        bool is_open = hrana_streams_take(ex, p->body.baton, &p->stream);
        if (p->run.lock.named != NULL)
                named_resume_stream(&p->run.lock, &p->stream.session);
        if (has_key && p->stream.session.phase == PHASE_IN_DOUBT) { /* an earlier attempt may have left its answers */
                (void) session_fire(&p->stream.session, ON_RESET);
                is_open = false;
        }
        if (!is_open)
                p->run.work.session = &p->stream.session;
        p->lost_texts = !is_open && p->stream.texts.count == 0;
        p->memory.inherited = p->run.work.session->transaction;
        p->memory.ends_inherited = !is_open;
        p->is_open = is_open;
        if (!is_open && !has_key)
                answer_expired(ex);
        else if (!has_key && p->stream.session.phase == PHASE_IN_DOUBT && may_resume(p)) /* its user can't commit */
                resume(ex);
        else if (!has_key || has_nothing_to_find(p, attempt))
                run_body(ex);
        else if (p->memory.deadline_us != 0)
                fence(ex);
        else
                find_earlier_writes(ex);
}

static void on_granted(session_work *work, const named_refusal *refusal) {
        exchange *ex = work->client;
        pipeline *p = pipeline_of(ex);
        p->run.goes_on = NULL; /* the session does */
        p->run.is_continued = p->body.baton.size > 0 && !p->relay.shares;
        if (refusal != NULL)
                answer_error(ex, refusal->status, refusal->text,
                             refusal->status == 503 ? "SQLITE_BUSY" : "SESSION_EXPIRED", refusal->error);
        else
                start_on_session(ex);
}

static named_need need_of(pipeline *p) {
        if (hrana_baton_has_transaction(p->body.baton))
                return NAMED_CONTINUES;
        return visit_requests(p, only_reads, &p->stream) ? NAMED_ONLY_READS : NAMED_MAY_WRITE;
}

static bool writes_nothing(const hrana_request *request, void *stream) {
        return !hrana_request_writes(stream, request);
}

/* Without its stream, a request may be replaying a commit. */
static void supersede(exchange *ex, bool is_same) {
        if (is_same && pipeline_of(ex)->is_open)
                answer_error(ex, 409, HRANA_SUPERSEDED_TEXT, "SQLITE_ABORT", ERROR_NOT_COMMITTED);
        else
                answer_error(ex, 504, HRANA_SUPERSEDED_TEXT, "OUTCOME_UNKNOWN", ERROR_OUTCOME_UNKNOWN);
}

static void start(exchange *ex) {
        pipeline *p = pipeline_of(ex);
        named_refusal refusal;
        p->is_of_socket = socket_relay_read(p->body.root, &p->relay);
        if (p->relay.lost != 0 && !visit_requests(p, writes_nothing, &p->stream)) {
                char text[HRANA_SEQUEL_TEXT_BYTES];
                p->report.refused = hrana_sequels_explain(p->relay.lost, text);
                answer_error(ex, 409, text, "SQLITE_ERROR", ERROR_CONFLICT);
                return;
        }
        p->run.goes_on = goes_on;
        p->run.ends_stream = ends_stream;
        hrana_claim_take(&p->claim, &p->run.work, p->body.baton, supersede);
        if (ex->params.named.size == 0) {
                start_on_session(ex);
                return;
        }
        named_session *n = named_find_for(ex, ex->params.named, &refusal);
        if (n != NULL)
                named_acquire(n, &p->run.lock, &p->run.work, need_of(p), on_granted);
        else
                on_granted(&p->run.work, &refusal);
}

static void on_settled(exchange *ex, const failure_answer *refusal) {
        const rq_bytes baton = pipeline_of(ex)->body.baton;
        if (refusal != NULL)
                answer_refusal(ex, refusal);
        else if (baton.size > 0 && database_mark_of(baton) != ex->params.database)
                answer_invalid(ex, DATABASE_TOKEN_IS_FOREIGN("baton"));
        else
                start(ex);
}

static bool is_no_describe(const hrana_request *request, void *arg) {
        (void) arg;
        return request->kind != HRANA_DESCRIBE;
}

/* A new stream begins with the cached number, which its first call confirms. A describe cannot: it reads this node's
 * store at no consistency level, and would bind the stream to a database that was dropped a moment ago. */
static void settle_database(exchange *ex) {
        const pipeline *p = pipeline_of(ex);
        if (p->body.baton.size > 0)
                database_settle(ex, database_mark_of(p->body.baton), on_settled);
        else if (ex->params.database_is_hint && p->form == FORM_PIPELINE && !visit_requests(p, is_no_describe, NULL) &&
                 visit_requests(p, leaves_open, NULL))
                database_check_hint(ex, on_settled);
        else
                on_settled(ex, NULL);
}

/* --- requests over HTTP --------------------------------------------------------------- */

/* kind: that of the request of FORM_SINGLE. */
static void complete(exchange *ex, body_form form, hrana_kind kind) {
        hrana_exchange *own = exchange_own(ex);
        char problem[JSON_TREE_PROBLEM_BYTES];
        pipeline *p = own->pipeline = new_pipeline(ex);
        rq_err r = RQ_ENOMEM;
        if (p != NULL)
                r = hrana_body_open(p->arena, own->encoding, rq_buf_bytes(&ex->body), &p->body, problem);
        if (r == RQ_ETOOBIG) {
                answer_error(ex, 413,
                             "the request has more than 4000000 values and members; send fewer at a time, or use "
                             "/db/load for bulk data",
                             "SQLITE_TOOBIG", ERROR_REQUEST_TOO_LARGE);
        } else if (r < 0) {
                answer_overloaded(ex);
        } else if (problem[0] != '\0') {
                answer_invalid(ex, problem);
        } else {
                p->form = form;
                p->is_empty = form == FORM_PIPELINE && own->encoding == HRANA_JSON && p->body.next == NULL;
                p->request.kind = kind;
                if (form == FORM_SINGLE || form == FORM_STATEMENTS)
                        p->body.baton = (rq_bytes) {0};
                settle_database(ex);
        }
}

static void complete_pipeline(exchange *ex) { complete(ex, FORM_PIPELINE, HRANA_BATCH); }
static void complete_cursor(exchange *ex) { complete(ex, FORM_CURSOR, HRANA_BATCH); }
static void complete_execute(exchange *ex) { complete(ex, FORM_SINGLE, HRANA_EXECUTE); }
static void complete_batch(exchange *ex) { complete(ex, FORM_SINGLE, HRANA_BATCH); }
static void complete_statements(exchange *ex) { complete(ex, FORM_STATEMENTS, HRANA_BATCH); }

static void begin_statements(exchange *ex) {
        ((hrana_exchange *) exchange_own(ex))->before_hrana = true;
        begin(ex);
}

/* DBeaver shows it, and finds a version only between two other words. */
static void answer_server(gateway *gw, http_conn *conn, rq_bytes path) {
        (void) gw;
        (void) path;
        http_answer(conn, &(http_head) { .status = 200, .content_type = "text/plain" },
                    rq_bytes_text("rq " RQ_VERSION " (replicated SQLite)\n"), (rq_bytes) {0});
}

static void answer_version(gateway *gw, http_conn *conn, rq_bytes path) {
        (void) gw;
        (void) path;
        http_answer(conn, &(http_head) { .status = 200, .content_type = "text/plain" }, rq_bytes_text("Hrana\n"),
                    (rq_bytes) { 0 });
}

const endpoint_functions server_version_endpoint = { .answer = answer_server };
const endpoint_functions hrana_statements_endpoint = {
        .begin = begin_statements, .body = take_body, .complete = complete_statements
};
const endpoint_functions hrana_version_endpoint = { .answer = answer_version };
const endpoint_functions hrana_pipeline_endpoint = {
        .begin = begin, .body = take_body, .complete = complete_pipeline
};
const endpoint_functions hrana_execute_endpoint = { .begin = begin, .body = take_body, .complete = complete_execute };
const endpoint_functions hrana_batch_endpoint = { .begin = begin, .body = take_body, .complete = complete_batch };
const endpoint_functions hrana_cursor_endpoint = { .begin = begin, .body = take_body, .complete = complete_cursor };
const endpoint_functions hrana_protobuf_pipeline_endpoint = {
        .begin = begin_protobuf, .body = take_body, .complete = complete_pipeline
};
const endpoint_functions hrana_protobuf_cursor_endpoint = {
        .begin = begin_protobuf, .body = take_body, .complete = complete_cursor
};
