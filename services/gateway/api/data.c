/* /db/execute, /db/query, /db/request, /db/sql: the body becomes statements,
 * and they go the way that endpoint, level and first words say. */
#include <stdio.h>
#include <strings.h>

#include "api/session_request.h"
#include "api/sql_body.h"
#include "base/cleanup.h"
#include "base/clock.h"
#include "cluster/backend.h"
#include "cluster/idempotency.h"
#include "cluster/leader_wait.h"
#include "cluster/queue.h"
#include "core/sql_hint.h"
#include "json/json_results.h"
#include "json/json_seconds.h"
#include "json/json_writer.h"
#include "messages/statement.h"
#include "request/endpoint.h"
#include "request/scanning.h"
#include "request/tally.h"
#include "store.pb-c.h"

extern const endpoint_functions execute_endpoint, query_endpoint, sql_endpoint;

typedef struct data_request {
        sql_body body;          /* the first member: sql_body.h */
        bool all_may_be_read;   /* by the first words of its statements */
        request_plan plan;      /* only if needs_plan() */
        void (*after_plan)(exchange *ex);
} data_request;

_Static_assert(sizeof(data_request) <= EXCHANGE_OWN_BYTES, "it has its place in the exchange");

static bool is_of(const exchange *ex, const endpoint_functions *functions) {
        return ex->endpoint->functions == functions;
}

static void begin(exchange *ex) {
        if (http_conn_request(ex->conn)->method == METHOD_POST)
                sql_body_begin(ex, !is_of(ex, &sql_endpoint));
}

/* --- statements ------------------------------------------------------------- */

static bool is_queued(const exchange *ex) { return is_of(ex, &execute_endpoint) && ex->params.queue; }

static void refuse_pragma(exchange *ex) {
        static const char plain[] = "{\"results\":[{\"error\":\"disallowed pragma\",\"code\":\"SQLITE_AUTH\"}],"
                                    "\"error\":\"disallowed pragma\",\"code\":\"SQLITE_AUTH\"}";
        RQ_CLEANUP(rq_buf_done) rq_buf pretty = {0};
        const http_head head = { .status = 200, .error = ERROR_SQLITE_AUTH, .content_type = API_JSON };
        tally_failure(ex, head.error);
        const bool is_pretty = ex->params.pretty && json_indent(&pretty, rq_bytes_text(plain)) >= 0;
        api_respond(ex, &head, is_pretty ? rq_buf_bytes(&pretty) : rq_bytes_text(plain), (rq_bytes) {0});
}

/* Takes the statements of a complete body. False: the request was answered. */
static bool take_statements(exchange *ex) {
        json_body_result result;
        data_request *request = exchange_own(ex);
        if (!sql_body_end(ex, &result))
                return false;
        /* An empty body is a mark in the queue, or asks what became of a key. The key of attempt 1 is new. */
        const bool may_be_empty = is_of(ex, &execute_endpoint) &&
                                  (is_queued(ex) ? ex->params.wait
                                                 : http_conn_request(ex->conn)->idempotency_key.size > 0 &&
                                                           ex->key.attempt != 1);
        if (result.problem[0] != '\0' && !(may_be_empty && result.is_empty)) {
                sql_body_refuse(ex, &result);
                return false;
        }
        operation_prepare(ex)->statement_count = result.statement_count;
        if (!is_of(ex, &sql_endpoint))
                tally_statements(ex, result.statement_count);
        idempotency_note_statements(ex);
        request->all_may_be_read = result.all_may_be_read;
        if (result.refused_pragma && !is_of(ex, &sql_endpoint)) {
                refuse_pragma(ex);
                return false;
        }
        return true;
}

static const request_plan *plan_of(exchange *ex) { return &((const data_request *) exchange_own(ex))->plan; }

static bool needs_plan(const exchange *ex) {
        return ex->params.has_session || ex->params.named.size > 0 || ex->key.attempt > 1;
}

static void scan_request(rq_bytes run, void *plan) { plan_request(run, plan); }

static void on_planned(void *arg, void *plan) {
        data_request *request = exchange_own(arg);
        request->plan = *(const request_plan *) plan;
        request->after_plan(arg);
}

/* Takes the statements and plans them. Unless it responds, it calls next, at once or later. */
static void prepare(exchange *ex, void (*next)(exchange *ex)) {
        data_request *request = exchange_own(ex);
        rq_buf *statements = &operation_prepare(ex)->statements;
        if (!take_statements(ex))
                return;
        if (needs_plan(ex)) {
                request->plan = (request_plan) { .has_token = ex->params.has_session };
                request->after_plan = next;
                if (statements->size > SCANNING_LOOP_BYTES_MAX &&
                    scanning_start(ex, &(scanning) { .input = statements, .state = &request->plan,
                                                     .state_bytes = sizeof request->plan, .scan = scan_request,
                                                     .done = on_planned, .arg = ex }))
                        return;
                plan_request(rq_buf_bytes(statements), &request->plan);
        }
        next(ex);
}

/* --- responses -------------------------------------------------------------- */

/* Answers /db/sql. SQL is not rewritten here (the clock and random() are the log's), so what runs
 * is what was sent. */
static void answer_sql(exchange *ex) {
        RQ_CLEANUP(rq_buf_done) rq_buf document = {0};
        json_writer w = json_writer_of(&document, ex->params.pretty);
        rq_bytes run = rq_buf_bytes(&ex->op->request.statements), sql;

        writer_open(&w, NULL, '{');
        writer_open(&w, "results", '[');
        for (size_t at = 0; statements_next(run, &at, &sql);) {
                writer_open(&w, NULL, '{');
                writer_string(&w, "original", sql);
                writer_string(&w, "rewritten", sql);
                writer_close(&w, '}');
        }
        writer_close(&w, ']');
        if (ex->params.timings) {
                char seconds[JSON_SECONDS_BYTES];
                (void) json_seconds(rq_clock_mono_ns() - ex->started_ns, seconds);
                writer_raw(&w, "time", seconds);
        }
        writer_close(&w, '}');
        api_answer_json(ex, w.err, &document);
}

static void redirect_or_start(exchange *ex) {
        /* Any node serves level none. */
        if (ex->op->request.way == WAY_QUERY || !leader_redirect(ex, redirect_or_start))
                backend_start(ex);
}

static bool accepts(rq_bytes accept, const char *type) {
        return accept.size > 0 && memmem(accept.data, accept.size, type, strlen(type)) != NULL;
}

/* Whether the client wants this type of file. A client that takes JSON as well gets that, as ever. */
static bool asks_for(const exchange *ex, const char *type, const char *name) {
        rq_bytes accept = http_conn_request(ex->conn)->accept;
        if (ex->params.fmt.size > 0)
                return rq_bytes_equal(ex->params.fmt, rq_bytes_text(name));
        return accepts(accept, type) && !accepts(accept, "application/json");
}

/* Checks the form that the client asks for. Version 0.1 ignored both parameters and answered in JSON, so `json` is
 * still allowed. False: the request was answered. */
static bool check_form(exchange *ex) {
        static const char *const forms[] = { "", "csv", "ndjson", "json" };
        size_t i = 0;
        while (i < sizeof forms / sizeof forms[0] && !rq_bytes_equal(ex->params.fmt, rq_bytes_text(forms[i])))
                i++;
        if (i == sizeof forms / sizeof forms[0])
                api_refuse_invalid(ex, "fmt must be one of csv, ndjson, json");
        else if (ex->params.reader.size > 0 && !rq_bytes_equal(ex->params.reader, rq_bytes_text("spreadsheet")))
                api_refuse_invalid(ex, "for must be spreadsheet");
        else
                return true;
        return false;
}

/* Chooses the form of the rows. CSV and NDJSON come from the store as a backup does, in pieces that are passed on
 * unchanged. */
static rq_err choose_file(exchange *ex) {
        Rq__Rows file = RQ__ROWS__INIT;
        if (asks_for(ex, "text/csv", "csv")) {
                file.format = rq_bytes_equal(ex->params.reader, rq_bytes_text("spreadsheet"))
                                      ? RQ__ROWS__FORMAT__SPREADSHEET
                                      : RQ__ROWS__FORMAT__CSV;
                operation_expect_file(ex, "text/csv; charset=utf-8");
        } else if (asks_for(ex, "application/x-ndjson", "ndjson")) {
                file.format = RQ__ROWS__FORMAT__NDJSON;
                operation_expect_file(ex, "application/x-ndjson");
        } else {
                return RQ_OK;
        }
        return message_put_export(&operation_prepare(ex)->more, RQ__EXPORT__CONTENT_ROWS, &file.base);
}

/* Takes the key of a write: sent again with the same key, the write isn't done again. False: the
 * request was answered. */
static bool take_key(exchange *ex) {
        rq_bytes key = http_conn_request(ex->conn)->idempotency_key;
        if (key.size == 0)
                return true;
        const message_key field = idempotency_key_fields(ex, key);
        if (key.size > HTTP_KEY_BYTES_MAX)
                api_refuse_invalid(ex, API_KEY_TOO_LONG);
        else if (is_queued(ex) && idempotency_refuse_late(ex)) /* once accepted, it must run */
                return false;
        else if (message_put_key(&operation_prepare(ex)->more, &field) < 0)
                api_refuse_busy(ex);
        else
                return true;
        return false;
}

/* False: the request was answered. */
static bool take_session(exchange *ex) {
        if (!ex->params.has_session)
                return true;
        if (node_view_lacks_sessions(&ex->gw->node))
                api_refuse(ex, 503, ERROR_UPGRADE_PENDING, API_NO_SESSIONS);
        else if (!operation_enter_session(ex, ex->params.session) &&
                 (ex->params.has_branch || !session_request_is_needed(ex, plan_of(ex))))
                api_refuse_invalid(ex, API_BAD_SESSION);
        else
                return true;
        return false;
}

/* Whether the request belongs to a session that is more than notes, which then answers it. */
static bool goes_to_session(exchange *ex, bool as_query) {
        if (ex->params.named.size == 0 && !ex->params.has_session)
                return false;
        if (is_queued(ex))
                api_refuse_invalid(ex, "queued writes belong to no session: leave out `queue`, or the session");
        else if (ex->op->request.is_file)
                api_refuse_invalid(ex, "rows come as JSON within a session: for CSV and NDJSON leave it out");
        else if (http_conn_request(ex->conn)->idempotency_key.size > HTTP_KEY_BYTES_MAX)
                api_refuse_invalid(ex, API_KEY_TOO_LONG);
        else if (ex->params.has_branch || (ex->params.named.size == 0 && !session_request_is_needed(ex, plan_of(ex))))
                return false;
        else
                session_request_start(ex, *plan_of(ex), as_query);
        return true;
}

/* Whether a request that looks like a read must go through the log, because its key may have a record. */
static bool may_have_record(exchange *ex) {
        return ex->op->request.more.size > 0 &&
               (ex->key.attempt == 0 || (ex->key.attempt > 1 && !plan_of(ex)->only_reads));
}

/* A request whose first words are all reads counts as a read until the store says otherwise. */
static void serve(exchange *ex) {
        const data_request *request = exchange_own(ex);
        if (is_of(ex, &query_endpoint) ? !ex->op->request.is_file
                                       : ex->op->request.request_mode && request->all_may_be_read)
                params_use_read_default(&ex->params);
        /* A user who may write no table adds nothing to the log. The store denies its writes as it does in a query. */
        if (ex->identity != NULL && !ex->may_write && !ex->params.has_branch && !is_of(ex, &query_endpoint)) {
                operation_prepare(ex)->request_mode = true;
                operation_prepare(ex)->more.size = 0; /* its key */
                operation_route(ex, false, false);
                redirect_or_start(ex);
                return;
        }
        const bool writes = is_of(ex, &execute_endpoint) ||
                            (ex->op->request.request_mode && (!request->all_may_be_read || may_have_record(ex)));
        operation_route(ex, writes && !ex->params.has_branch, ex->params.has_branch);
        redirect_or_start(ex);
}

static void start_execute(exchange *ex) {
        gateway *gw = ex->gw;
        if (!take_session(ex) || goes_to_session(ex, false) || !take_key(ex))
                return;
        if (is_queued(ex)) {
                queue_accept(ex);
                return;
        }
        gw->metrics.http.executions++;
        gw->metrics.http.execute_stmts_rx += ex->op->request.statement_count;
        serve(ex);
}

static void start_request(exchange *ex) {
        gateway *gw = ex->gw;
        if (!take_session(ex) || goes_to_session(ex, false) || !take_key(ex))
                return;
        gw->metrics.http.requests++;
        gw->metrics.http.request_stmts_rx += ex->op->request.statement_count;
        operation_prepare(ex)->request_mode = true;
        serve(ex);
}

static void start_query(exchange *ex) {
        gateway *gw = ex->gw;
        if (!take_session(ex))
                return;
        gw->metrics.http.queries++;
        gw->metrics.http.query_stmts_rx += ex->op->request.statement_count;
        if (ex->params.has_branch && ex->params.has_session && session_request_needs_writer(ex, plan_of(ex))) {
                ex->params.branch_step = BRANCH_WRITE;
                operation_prepare(ex)->request_mode = operation_prepare(ex)->as_query = true;
        }
        if (choose_file(ex) < 0)
                api_refuse_busy(ex);
        else if (!goes_to_session(ex, true))
                serve(ex);
}

/* A write is atomic unless its client has chosen otherwise. */
static void prepare_write(exchange *ex, void (*next)(exchange *ex)) {
        params *p = &ex->params;
        const bool is_off = params_is_off(p, PARAM_TRANSACTION) || params_is_off(p, PARAM_ATOMIC);
        if (is_off && (p->transaction || p->atomic)) {
                api_refuse_invalid(ex, "transaction and atomic contradict each other: give only one of them");
                return;
        }
        p->atomic = !is_off && !p->transaction;
        prepare(ex, next);
}

static void complete_execute(exchange *ex) { prepare_write(ex, start_execute); }
static void complete_request(exchange *ex) { prepare_write(ex, start_request); }

static void complete_query(exchange *ex) {
        if (check_form(ex))
                prepare(ex, start_query);
}

static void complete_sql(exchange *ex) {
        const data_request *request = exchange_own(ex);
        if (!request->body.wanted && !ex->params.has_q) {
                api_refuse_invalid(ex, "query not specified");
        } else if (take_statements(ex)) {
                ex->gw->metrics.http.sql_analyze++;
                answer_sql(ex);
        }
}

const endpoint_functions execute_endpoint = { .begin = begin, .body = sql_body_take, .complete = complete_execute },
                         query_endpoint = { .begin = begin, .body = sql_body_take, .complete = complete_query },
                         request_endpoint = { .begin = begin, .body = sql_body_take, .complete = complete_request },
                         sql_endpoint = { .begin = begin, .body = sql_body_take, .complete = complete_sql };
