#include "api/session_request.h"

#include <stdlib.h>

#include "api/ending.h"
#include "api/sql_body.h"
#include "base/cleanup.h"
#include "cluster/backend_results.h"
#include "cluster/database_names.h"
#include "hrana/lost_transaction.h"
#include "hrana/streams.h"
#include "json/json_results.h"
#include "json/json_writer.h"
#include "messages/statement.h"
#include "request/answers.h"
#include "request/conversion.h"
#include "request/reasons.h"
#include "session/named.h"
#include "state/gateway.h"

#define NOT_RUN_TEXT "not run, because an earlier statement of the request failed"

typedef struct session_request {
        session_work work;       /* the first member */
        named_lock lock;
        hrana_stream stream;     /* a session without a URL. With a transaction, its text is a baton */
        hrana_claim claim;
        bool may_write, pretty;
        bool has_failed;         /* a statement of an atomic request has, so only a ROLLBACK may follow */
        bool is_failed_over;     /* a proxy has sent the token of a transaction that this node does not hold */
        rq_bytes run;            /* its statements, */
        size_t at, next;         /* and those at hand */
        size_t cut;              /* step_plan.cut */
        request_plan plan;
        rq_buf results;          /* "{...},{...}" */
        rq_buf error;            /* of the request as a whole, as a JSON string; empty: none */
        error_code code;         /* of that error, or of the refusal */
        unsigned status;         /* not 0: the request is refused as a whole */
        rq_buf refusal;
        rq_buf document;         /* the response */
        uint64_t index;          /* of the last call */
        bool via_log;
} session_request;

/* Replaces the endpoint's state. */
typedef struct own_state {
        sql_body body;           /* the first member: sql_body.h */
        session_request *request;
} own_state;

_Static_assert(sizeof(own_state) <= EXCHANGE_OWN_BYTES, "it has its place in the exchange");

/* --- statements ------------------------------------------------------------------------ */

static rq_bytes at_hand(const session_request *r) { return rq_bytes_of(r->run.data + r->at, r->next - r->at); }

static rq_err put(session_work *work) {
        return rq_buf_append_bytes(&work->statements, at_hand((session_request *) work));
}

static void refuse_all(session_request *r, unsigned status, error_code code, const char *text) {
        r->status = status;
        r->code = code;
        r->at = r->next = r->run.size;
        r->work.no_memory |= rq_buf_append_text(&r->refusal, text) < 0;
}

static void start_step(session_request *r, const step_plan *step) {
        exchange *client = r->work.client;
        const bool whole = client->params.transaction, has_key = r->work.key.size > 0;
        const bool forgiven = r->work.session->phase == PHASE_COMMIT_FAILED && step->is_rollback;
        /* With parameters something follows the text. */
        const bool is_text = step->sql.data + step->sql.size == r->run.data + step->next && !client->params.associative;
        r->next = step->next;
        r->cut = step->cut;
        r->work.share.gathered_bytes = r->results.size;
        /* A query may commit what other requests have written. */
        client->may_write = r->may_write && (!step->as_query || step->only_moves);
        if (step->open && whole) {
                refuse_all(r, 400, ERROR_INVALID_REQUEST,
                           "a transaction is open in this session: `transaction` can't begin another one");
        } else if (has_key && (step->open || step->cut < r->run.size)) {
                refuse_all(r, 400, client->key.attempt != 0 ? ERROR_UNSUPPORTED : ERROR_INVALID_REQUEST,
                           "an Idempotency-Key is for a whole write: send BEGIN, the statements and COMMIT in one "
                           "request");
        } else if (r->has_failed && !(step->open && step->is_rollback)) {
                if (step->sql.size > 0)
                        session_refuse(&r->work, step->open ? NOT_RUN_TEXT ". The transaction is still open"
                                                            : NOT_RUN_TEXT, ERROR_ROLLED_BACK);
                r->at = r->next;
        } else if (step->only_rollback && !step->is_rollback) {
                session_refuse(&r->work, "not done: the answers before it are larger than 64 MiB together",
                               ERROR_SQLITE_TOOBIG);
        } else if (step->is_empty) {
                r->at = r->next; /* it has no result */
        } else if (step->open) {
                r->next = step->end;
                session_run(&r->work, step->writer.size > 0 ? step->writer : step->sql, is_text);
        } else if ((step->end > step->next && !forgiven) || whole || (has_key && !r->plan.is_one_setting)) {
                r->next = step->end;
                client->may_write = r->may_write && !step->as_query;
                session_run_together(&r->work,
                                     (call) { .may_be_read = step->writer.size == 0, .all_or_nothing = whole });
        } else {
                session_run(&r->work, step->sql, is_text);
        }
}

/* --- answers ---------------------------------------------------------------------------- */

/* With types, each result begins a line (proto/README.md, Results). */
static rq_err add_result(session_request *r, rq_bytes result) {
        const bool typed = r->work.client->params.typed;
        if (result.size == 0)
                return RQ_OK;
        rq_err e = r->results.size > 0 ? rq_buf_append_text(&r->results, ",") : RQ_OK;
        if (e >= 0 && typed)
                e = rq_buf_append_text(&r->results, "\n");
        return e < 0 ? e : rq_buf_append_bytes(&r->results, result);
}

static rq_err add_nothing(session_request *r) {
        static const char typed[] = "{\"cols\":[],\"rows\":[\n],\"affected_row_count\":0,\"last_insert_rowid\":null}";
        return add_result(r, rq_bytes_text(r->work.client->params.typed ? typed : "{}"));
}

static rq_err add_refusal(session_request *r, const session_result *outcome) {
        const bool typed = r->work.client->params.typed;
        RQ_CLEANUP(rq_buf_done) rq_buf result = {0};
        json_writer w = json_writer_of(&result, false);
        writer_open(&w, NULL, '{');
        writer_string(&w, "error", rq_bytes_text(outcome->refusal));
        writer_text(&w, "code", error_code_name(typed ? outcome->code : outcome->error));
        if (typed)
                writer_text(&w, "extended_code", error_code_name(outcome->error));
        writer_close(&w, '}');
        return w.err < 0 ? w.err : add_result(r, rq_buf_bytes(&result));
}

/* A statement has ended the transaction: what follows it wasn't run. */
static void end_behind(session_request *r, size_t count) {
        rq_bytes sql;
        size_t next = r->at;
        while (count-- > 0 && next < r->next)
                (void) statements_next(r->run, &next, &sql);
        r->next = next;
}

/* Whether the first call of a new session has found that its database is missing. */
static bool lacks_database(const session_request *r, const session_result *result) {
        const exchange *ex = r->work.client;
        return result->error == ERROR_NO_DATABASE && ex->op->outcome.index == 0 && ex->params.session.size == 0 &&
               r->lock.named == NULL;
}

static void on_result(session_work *work, const session_result *result) {
        session_request *r = (session_request *) work;
        rq_bytes results, error;
        rq_err e = RQ_OK;
        if (result->refusal != NULL && result->status != 0 && (r->at == 0 || lacks_database(r, result))) {
                refuse_all(r, result->status, result->is_partial ? ERROR_OUTCOME_UNKNOWN : result->error,
                           result->refusal);
        } else if (result->refusal != NULL && result->status == 0 && result->code == ERROR_SQLITE_ABORT &&
                   r->is_failed_over) {
                e = add_refusal(r, &(session_result) { .refusal = LOST_TRANSACTION_TEXT, .code = ERROR_SQLITE_BUSY,
                                                       .error = ERROR_NOT_COMMITTED });
        } else if (result->refusal != NULL) {
                e = add_refusal(r, result);
                if (result->status != 0)
                        r->next = r->run.size; /* what follows would meet the same */
        } else if (result->document.size == 0) {
                e = add_nothing(r);
        } else {
                json_results_split(result->document, &results, &error);
                if (result->call->ended)
                        end_behind(r, json_results_count(results));
                e = add_result(r, results);
                if (e >= 0 && error.size > 0 && r->error.size == 0) {
                        e = rq_buf_append_bytes(&r->error, error);
                        /* The header speaks for the whole request. */
                        const bool is_first = r->at == 0 && !result->is_partial;
                        r->code = is_first && r->next == r->run.size ? result->call->fields.request_error
                                                                     : ERROR_OUTCOME_UNKNOWN;
                }
                r->index = result->call->index;
                r->via_log = result->call->via_log;
        }
        const bool has_failed = result->refusal != NULL ||
                                (result->call != NULL && result->call->fields.error != ERROR_NONE);
        r->has_failed |= has_failed && work->client->params.atomic;
        r->at = r->next;
        work->no_memory |= e < 0;
}

/* The text by which the client goes on with a session that has no name. */
static rq_err put_session(exchange *ex, session_request *r, json_writer *w) {
        session *s = &r->stream.session;
        char text[HRANA_BATON_BYTES];
        if (r->lock.named != NULL)
                return RQ_OK;
        if (!session_in_transaction(s)) {
                session_mark_state(s, ex->params.database);
                writer_string(w, "session", rq_bytes_text(s->state));
                return RQ_OK;
        }
        const rq_err e = hrana_streams_keep(ex, &r->stream, text);
        if (e >= 0)
                writer_string(w, "session", rq_bytes_text(text));
        return e;
}

static rq_err put_document(exchange *ex, session_request *r, rq_buf *document) {
        json_writer w = json_writer_of(document, false);
        writer_open(&w, NULL, '{');
        writer_open(&w, "results", '[');
        rq_err e = rq_buf_append_bytes(document, rq_buf_bytes(&r->results));
        if (e >= 0 && ex->params.typed)
                e = rq_buf_append_text(document, "\n");
        writer_close(&w, ']');
        if (r->error.size > 0)
                e = rq_buf_append(&r->error, "", 1);
        if (r->error.size > 0 && e >= 0)
                writer_raw(&w, "error", (const char *) r->error.data);
        if (e >= 0)
                e = put_session(ex, r, &w);
        if (e >= 0)
                e = w.err;
        return e < 0 ? e : backend_put_tail(ex, r->index, r->via_log, document);
}

/* e: of putting it together. */
static void send_document(void *arg, rq_err e) {
        session_request *r = arg;
        exchange *ex = r->work.client;
        char token[OPERATION_TOKEN_BYTES];
        const http_head head = { .status = 200, .error = r->code, .content_type = API_JSON, .served_by = true,
                                 .fields = operation_token(ex, ex->op->outcome.index, token) };
        reason_add(ex->conn, r->work.reason);
        if (e < 0)
                api_refuse(ex, 500, ERROR_OUTCOME_UNKNOWN, "out of memory: what the request did is not known");
        else
                api_respond_take(ex, &head, &r->document);
}

static rq_err indent(rq_buf *out, rq_bytes document, const void *how) {
        (void) how;
        return json_indent(out, document);
}

static void respond(session_request *r) {
        exchange *ex = r->work.client;
        rq_err e = r->work.no_memory ? RQ_ENOMEM : RQ_OK;
        if (r->status != 0 && e >= 0 && rq_buf_append(&r->refusal, "", 1) >= 0) {
                RQ_CLEANUP(rq_buf_done) rq_buf refusal = RQ_TAKE(r->refusal, (rq_buf) {0});
                if (session_in_transaction(&r->stream.session)) /* a refusal doesn't end it */
                        hrana_streams_put_back(ex, &r->stream);
                api_refuse(ex, r->status, r->code, (const char *) refusal.data);
                return;
        }
        if (e >= 0)
                e = put_document(ex, r, &r->document);
        if (e < 0 || !r->pretty) {
                send_document(r, e);
                return;
        }
        rq_buf_done(&r->results);
        r->results = RQ_TAKE(r->document, (rq_buf) {0});
        conversion_run(ex, &(conversion) { .convert = indent, .in = &r->results, .out = &r->document,
                                           .done = send_document, .arg = r });
}

static void on_database_checked(exchange *ex, const failure_answer *refusal) {
        if (refusal != NULL)
                api_refuse_failed(ex, refusal);
        else
                respond(((own_state *) exchange_own(ex))->request);
}

static void resume(session_work *work);

static void scan_step(rq_bytes run, void *step) { (void) plan_step(run, run.size, step); }

static void on_step_planned(void *arg, void *step) {
        session_request *r = arg;
        session_scan_done(&r->work);
        start_step(r, step);
        if (!r->work.waiting)
                resume(&r->work);
}

/* A step that reaches beyond the limit is planned on the thread. So is one after many that made no call, to give the
 * loop a pause. */
static void resume(session_work *work) {
        enum { STEPS_MAX = 1000 };
        session_request *r = (session_request *) work;
        exchange *ex = work->client;
        const size_t limit = r->at + SCANNING_LOOP_BYTES_MAX;
        for (unsigned steps = 0; r->at < r->run.size; steps++) {
                step_plan step = { .at = r->at, .open = session_in_transaction(work->session), .cut = r->cut,
                                   .needs_cut = work->key.size > 0, .as_query = ex->op->request.as_query,
                                   .only_rollback = r->results.size > SESSION_RESULTS_BYTES_MAX };
                if (steps >= STEPS_MAX || !plan_step(r->run, limit, &step)) {
                        if (session_scan(work, &(scanning) { .input = &operation_prepare(ex)->statements,
                                                             .state = &step,
                                                             .state_bytes = sizeof step, .scan = scan_step,
                                                             .done = on_step_planned, .arg = r }))
                                return;
                        scan_step(r->run, &step);
                }
                start_step(r, &step);
                if (work->waiting)
                        return;
        }
        database_check_hint(ex, on_database_checked); /* a new session's text names the database */
}

/* --- the request -------------------------------------------------------------------------- */

static void on_free(exchange *ex) {
        session_request *r = ((own_state *) exchange_own(ex))->request;
        sql_body_done(ex);
        hrana_claim_release(&r->claim);
        session_work_done(&r->work);
        named_unlock(&r->lock);
        hrana_stream_end(&r->stream);
        rq_buf_done(&r->results);
        rq_buf_done(&r->error);
        rq_buf_done(&r->refusal);
        rq_buf_done(&r->document);
        free(r);
}

bool session_request_needs_writer(const exchange *ex, const request_plan *plan) {
        return session_has_temporary(ex->params.session) || plan->is_one_setting;
}

bool session_request_is_needed(const exchange *ex, const request_plan *plan) {
        const rq_bytes text = ex->params.session;
        session_notes notes;
        return plan->needs_session || (text.size > 0 && (!session_notes_read(text, &notes) || notes.temporary != 0));
}

bool session_request_has_private_state(const exchange *ex) {
        const rq_bytes text = ex->params.session;
        named_refusal refusal;
        if (ex->params.named.size == 0)
                return hrana_baton_has_transaction(text) || session_has_temporary(text);
        const named_session *n = named_find_for(ex, ex->params.named, &refusal);
        return n != NULL && named_has_private_state(n);
}

static void on_granted(session_work *work, const named_refusal *refusal) {
        if (refusal != NULL)
                api_refuse(work->client, refusal->status, refusal->error, refusal->text);
        else
                resume(work);
}

static void supersede(exchange *ex, bool is_same) {
        api_refuse(ex, is_same ? 409 : 504, is_same ? ERROR_NOT_COMMITTED : ERROR_OUTCOME_UNKNOWN,
                   HRANA_SUPERSEDED_TEXT);
}

static void enter(exchange *ex, session_request *r) {
        const rq_bytes text = ex->params.session;
        named_refusal refusal;
        hrana_claim_take(&r->claim, &r->work, text, supersede);
        if (ex->params.named.size > 0) {
                named_session *n = named_find_for(ex, ex->params.named, &refusal);
                const named_need need = r->plan.only_reads ? NAMED_ONLY_READS : NAMED_MAY_WRITE;
                if (n != NULL)
                        named_acquire(n, &r->lock, &r->work, need, on_granted);
                else
                        on_granted(&r->work, &refusal);
        } else if (text.size == 0 || session_restore_state(&r->stream.session, text) ||
                   hrana_streams_take(ex, text, &r->stream)) {
                r->is_failed_over = ex->key.attempt != 0 && r->stream.session.phase == PHASE_IN_DOUBT;
                resume(&r->work);
        } else {
                api_refuse_invalid(ex, API_BAD_SESSION);
        }
}

static bool confirm_ending(exchange *ex, bool only_ends) {
        rq_uuid id;
        return ending_confirm(ex, only_ends, hrana_transaction_of(ex, ex->params.session, &id) ? &id : NULL);
}

void session_request_start(exchange *ex, request_plan plan, bool as_query) {
        static const session_protocol protocol = { .put = put, .on_result = on_result, .resume = resume };
        if (ending_is_unconfirmed(ex) && !confirm_ending(ex, plan.only_ends))
                return;
        session_request *r = calloc(1, sizeof *r);
        if (r == NULL) {
                api_refuse_busy(ex);
                return;
        }
        r->stream.session.gw = ex->gw;
        session_work_init(&r->work, &protocol, &r->stream.session, ex);
        operation_prepare(ex)->as_query = as_query;
        operation_prepare(ex)->may_write_later = as_query && ex->may_write;
        r->may_write = ex->may_write;
        r->pretty = ex->params.pretty;
        ex->params.pretty = false; /* the calls' documents are put together before that */
        r->work.key = http_conn_request(ex->conn)->idempotency_key;
        r->run = rq_buf_bytes(&ex->op->request.statements);
        r->cut = ex->params.transaction ? r->run.size : CUT_UNKNOWN;
        r->plan = plan;
        ex->on_free = on_free;
        ((own_state *) exchange_own(ex))->request = r;
        enter(ex, r);
}
