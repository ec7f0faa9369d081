/* /db/tx: transactions over several requests, for programs without a client library that has them.
 *
 *   POST   /db/tx              begins one; its first statements may be in the body. The answer has its name. With
 *                              `session` it belongs to that, whose new text is in all of its answers.
 *   POST   /db/tx/NAME         its next statements
 *   POST   /db/tx/NAME/commit  at another node, asks the log for the outcome, and prevents a later commit
 *   DELETE /db/tx/NAME         rolls it back
 *
 * Only the store remembers such a transaction. Each request restores a session from the name, issues one command, and
 * passes the result on as it is (docs/internals/sessions.md#protocols). */
#include <stdlib.h>

#include "api/ending.h"
#include "api/sql_body.h"
#include "base/cleanup.h"
#include "base/hex.h"
#include "cluster/backend_results.h"
#include "cluster/database_names.h"
#include "database_mark.h"
#include "request/endpoint.h"
#include "request/reasons.h"
#include "request/tally.h"
#include "routing_hint.h"
#include "session/work.h"

typedef struct tx_step {
        session_work work;       /* the first member */
        session session;
        http_head head;          /* of the response */
        rq_buf response;
} tx_step;

typedef struct tx_request {
        sql_body body;           /* the first member: sql_body.h */
        rq_uuid id;
        uint64_t database;       /* in the mark of its name */
        session_event command;   /* ON_BEGIN, ON_STATEMENT, ON_COMMIT or ON_ROLLBACK */
        tx_step *step;
} tx_request;

_Static_assert(sizeof(tx_request) <= EXCHANGE_OWN_BYTES, "it has its place in the exchange");

/* Reads from the path what is to be done. False: there is no such path. */
static bool understand(const exchange *ex, tx_request *request) {
        static const char commit[] = "/commit";
        const http_request *http = http_conn_request(ex->conn);
        rq_bytes rest = exchange_path_after(ex, "/db/tx");
        if (rest.size == 0 || (rest.size == 1 && rest.data[0] == '/')) {
                request->command = ON_BEGIN;
                request->id = session_id_new(ex->gw);
                return http->method == METHOD_POST;
        }
        if (rest.data[0] != '/')
                return false;
        rest = rq_bytes_of(rest.data + 1, rest.size - 1);
        const size_t suffix = sizeof commit - 1;
        const bool commits = rest.size > suffix && memcmp(rest.data + rest.size - suffix, commit, suffix) == 0;
        request->command = http->method == METHOD_DELETE ? ON_ROLLBACK : commits ? ON_COMMIT : ON_STATEMENT;
        if (commits)
                rest.size -= suffix;
        request->database = database_mark_take(&rest);
        if ((commits && http->method == METHOD_DELETE) || !session_id_parse(rest, &request->id))
                return false;
        request->id = session_id_for(ex, request->id);
        return true;
}

static bool has_statements(const tx_request *request) {
        return request->command == ON_BEGIN || request->command == ON_STATEMENT;
}

static sql_begin_mode mode_of(const params *p) {
        return p->exclusive    ? SQL_BEGINS_EXCLUSIVE
               : p->concurrent ? SQL_BEGINS_CONCURRENT
               : p->write      ? SQL_BEGINS_IMMEDIATE
                               : SQL_BEGINS_DEFERRED;
}

static void begin(exchange *ex) {
        tx_request *request = exchange_own(ex);
        if (ex->params.named.size > 0)
                api_refuse(ex, 404, ERROR_NOT_FOUND, "this URL is a session: send BEGIN to its /db/request");
        else if (!understand(ex, request))
                api_refuse(ex, 404, ERROR_NOT_FOUND, "no such path: POST /db/tx begins a transaction, and names it");
        else if (request->command != ON_BEGIN && mode_of(&ex->params) != SQL_BEGINS_DEFERRED)
                api_refuse_invalid(ex, "write, concurrent and exclusive apply only to the request that begins a "
                                       "transaction");
        else if (request->command != ON_ROLLBACK && http_conn_request(ex->conn)->idempotency_key.size > 0)
                api_refuse_invalid(ex, "/db/tx takes no Idempotency-Key: omit it. Repeating a commit is always safe. "
                                       "To use a key, send all statements in one request to /db/request");
        else if (has_statements(request))
                sql_body_begin(ex, true);
}

/* Borrows the buffer until on_free(). */
static rq_err put(session_work *work) {
        work->statements = RQ_TAKE(operation_prepare(work->client)->statements, (rq_buf) {0});
        return RQ_OK;
}

/* Completes the store's JSON (proto/README.md, Results). */
static rq_err put_end(exchange *ex, const call_result *done, bool ended, rq_buf *document) {
        const tx_request *request = exchange_own(ex);
        const bool pretty = ex->params.pretty;
        const char *before = pretty ? ",\n    " : ",", *colon = pretty ? ": " : ":";
        char name[SESSION_ID_DIGITS + DATABASE_MARK_BYTES_MAX + 1];
        rq_err r = RQ_OK;
        rq_hex_write(session_id_for(ex, request->id).bytes, RQ_UUID_BYTES, name);
        database_mark_append(ex->params.database, name, sizeof name);
        if (request->command == ON_BEGIN && !ended)
                r = rq_buf_printf(document, "%s\"transaction\"%s\"%s\"", before, colon, name);
        else if (has_statements(request) && ended)
                r = rq_buf_printf(document, "%s\"ended\"%strue", before, colon);
        return r < 0 ? r : backend_put_tail(ex, done->index, done->via_log, document);
}

static void on_result(session_work *work, const session_result *result) {
        tx_step *step = (tx_step *) work;
        const call_result *done = result->call;
        if (done == NULL || rq_buf_append_bytes(&step->response, done->document) < 0) {
                work->no_memory = true;
        } else if (done->status != 200) {
                step->head = (http_head) { .status = done->status, .error = done->fields.error,
                                           .content_type = API_TEXT, .nosniff = true,
                                           .retry_after_s = done->retry_after_s };
                const bool is_misrouted = done->fields.error == ERROR_NOT_COMMITTED &&
                                          session_id_is_foreign(work->client->gw, &step->session.transaction);
                const char *end = is_misrouted ? ". It began at another node. " ROUTING_HINT "\n" : "\n";
                work->no_memory |= rq_buf_append_text(&step->response, end) < 0;
        } else {
                const bool failed = work->kind == CALL_COMMIT && done->fields.error != ERROR_NONE;
                step->head = (http_head) { .status = failed ? 409 : 200,
                                           .error = failed ? done->fields.error : done->fields.request_error,
                                           .content_type = API_JSON, .served_by = true };
                const bool has_ended = !session_in_transaction(&step->session);
                work->no_memory |= put_end(work->client, done, has_ended, &step->response) < 0;
        }
}

static void respond(session_work *work) {
        tx_step *step = (tx_step *) work;
        if (work->no_memory) {
                api_refuse(work->client, 500, ERROR_OUTCOME_UNKNOWN,
                           "out of memory: what the request did is not known");
                return;
        }
        char token[OPERATION_TOKEN_BYTES];
        http_head head = step->head;
        head.fields = operation_token(work->client, work->client->op->outcome.index, token);
        reason_add(work->client->conn, work->reason);
        api_respond_take(work->client, &head, &step->response);
}

/* The session is not ended: its transaction outlives the request. */
static void on_free(exchange *ex) {
        tx_step *step = ((tx_request *) exchange_own(ex))->step;
        sql_body_done(ex);
        if (step->work.statements.data != NULL)
                operation_prepare(ex)->statements = RQ_TAKE(step->work.statements, (rq_buf) {0});
        session_work_done(&step->work);
        rq_buf_done(&step->response);
        free(step);
}

static void start(exchange *ex, session_phase phase) {
        static const session_protocol protocol = { .put = put, .on_result = on_result, .resume = respond,
                                                   .is_stateless = true };
        tx_request *request = exchange_own(ex);
        const bool begins = request->command == ON_BEGIN;
        tx_step *step = request->step = calloc(1, sizeof *step);
        if (step == NULL) {
                api_refuse_busy(ex);
                return;
        }
        ex->on_free = on_free;
        step->session = (session) { .gw = ex->gw, .phase = phase, .database = ex->params.database,
                                    .transaction = request->id, .mode = mode_of(&ex->params) };
        session_work_init(&step->work, &protocol, &step->session, ex);
        if (begins && ex->params.has_session && !session_restore_state(&step->session, ex->params.session)) {
                api_refuse_invalid(ex, API_BAD_SESSION);
                return;
        }
        session_command(&step->work, begins ? ON_STATEMENT : request->command);
        if (!step->work.waiting)
                respond(&step->work);
}

static void on_settled(exchange *ex, const failure_answer *refusal) {
        const tx_request *request = exchange_own(ex);
        if (refusal != NULL)
                api_refuse_failed(ex, refusal);
        else if (request->database != ex->params.database)
                api_refuse_invalid(ex, DATABASE_TOKEN_IS_FOREIGN("transaction"));
        else
                start(ex, PHASE_OPEN);
}

static void complete(exchange *ex) {
        const tx_request *request = exchange_own(ex);
        json_body_result body = { .problem = "" };
        const bool begins = request->command == ON_BEGIN;
        if (has_statements(request) && !(begins && request->body.bytes == 0) && !sql_body_end(ex, &body))
                return;
        if (ending_is_unconfirmed(ex) && !ending_confirm(ex, !has_statements(request), &request->id))
                return;
        tally_statements(ex, body.statement_count);
        ex->params.atomic = !params_is_off(&ex->params, PARAM_ATOMIC);
        const bool writes = sql_begins_to_write(mode_of(&ex->params)) ||
                            (body.statement_count > 0 && !body.all_may_be_read);
        const bool is_foreign = session_id_is_foreign(ex->gw, &request->id);
        if (body.problem[0] != '\0' && !(begins && body.is_empty))
                sql_body_refuse(ex, &body);
        else if (ex->params.concurrent && ex->params.exclusive)
                api_refuse_invalid(ex, "a transaction cannot be both 'concurrent' and 'exclusive': remove one");
        else if (is_foreign && (request->command != ON_COMMIT || !ex->may_write))
                api_refuse(ex, 421, ERROR_WRONG_NODE,
                           "this transaction is open at another node: send its requests to the one where it began. "
                           ROUTING_HINT);
        else if (begins && ex->params.has_session && node_view_lacks_sessions(&ex->gw->node))
                api_refuse(ex, 503, ERROR_UPGRADE_PENDING, API_NO_SESSIONS);
        else if (begins)
                start(ex, writes ? PHASE_IMMEDIATE : PHASE_DEFERRED);
        else
                database_settle(ex, request->database, on_settled);
}

const endpoint_functions tx_endpoint = { .begin = begin, .body = sql_body_take, .complete = complete };
