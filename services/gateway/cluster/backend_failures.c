/* Ends an operation without a result: counts the failure, and gives it to the client or to `done`. */
#include "cluster/backend_private.h"

#include "cluster/backend_messages.h"
#include "cluster/size_trials.h"
#include "cluster/writers.h"
#include "request/answers.h"
#include "request/audit.h"
#include "request/tally.h"

const failure_answer backend_wait_has_no_leader = {
        .status = 503, .error = ERROR_NO_LEADER, .retry_after_s = 1,
        .text = "leader not found: this node cannot tell whether the database has changed, ask another one",
};

static void count(exchange *ex, const failure_answer *answer) {
        const operation_outcome *outcome = &ex->op->outcome;
        const failure_outcome effect = operation_is_write(ex) ? outcome->effect : FAILED_REFUSED;
        metrics *m = &ex->gw->metrics;
        tally_failure(ex, answer->error);
        if (answer->server_error)
                exchange_log_error(ex, answer->text);
        if (answer->status == 504 && operation_is_write(ex))
                m->gateway.answers_unknown++;
        if (!operation_is_own(ex))
                m->failures[failure_place(effect, outcome->reason)]++;
}

static void finish(exchange *ex, failure_outcome effect, failure_reason reason, const failure_answer *answer) {
        const operation_request *request = &ex->op->request;
        operation_outcome *outcome = &ex->op->outcome;
        const bool is_streaming = progress_of(ex)->phase == OP_STREAMING;
        writers_end_write(ex);
        size_trials_leave(ex);
        outcome->status = (result_status) {0};
        outcome->effect = effect;
        outcome->reason = reason;
        if (request->waits_for_news && !is_streaming && (reason == FAILED_TIMEOUT || answer->error == ERROR_CANCELED)) {
                if (leader_is_known(ex->gw)) {
                        api_respond(ex, &(http_head) { .status = 204, .is_terse = true }, (rq_bytes) {0},
                                    (rq_bytes) {0});
                        return;
                }
                answer = &backend_wait_has_no_leader;
        }
        count(ex, answer);
        if (request->kind != EXCHANGE_ANSWERS) {
                outcome->error = answer->error;
                progress_end(ex);
                request->done(ex, answer->status, rq_bytes_text(answer->text));
        } else if (is_streaming) {
                http_conn *conn = ex->conn;
                exchange_free(ex);
                http_answer_cut(conn);
        } else {
                api_refuse_failed(ex, answer);
        }
}

void backend_refuse(exchange *ex, failure_reason reason, const failure_answer *answer) {
        finish(ex, FAILED_REFUSED, reason, answer);
}

void backend_fail_with(exchange *ex, failure_outcome effect, failure_reason reason, const char *text) {
        const failure f = { .outcome = effect, .reason = reason, .text = rq_bytes_text(text),
                            .write = operation_is_write(ex), .private_write = backend_is_private_write(ex) };
        failure_answer answer;
        failure_answer_of(&f, &answer);
        finish(ex, effect, reason, &answer);
}

void backend_fail(exchange *ex, const failure *f) {
        failure whole = *f;
        failure_answer answer;
        whole.write = operation_is_write(ex);
        whole.database = ex->database_name.text[0] != '\0' ? ex->database_name.text : NULL;
        whole.typed = ex->op->request.typed || ex->params.typed;
        if (f->reason == FAILED_NO_LEADER || f->reason == FAILED_NOT_LEADER) {
                ex->gw->metrics.http.leader_not_found++;
                if (!whole.write && backend_may_be_stale(ex)) /* without a leader, the bound can't be met */
                        whole.reason = FAILED_STALE;
        }
        if (ex->gw->node.left_behind[0] != '\0')
                whole.no_leader = ex->gw->node.left_behind;
        failure_answer_of(&whole, &answer);
        if (ex->identity != NULL && answer.error == ERROR_SQLITE_AUTH)
                audit_denial(ex, rq_bytes_text(answer.text));
        ex->op->outcome.index = whole.index;
        finish(ex, whole.outcome, whole.reason, &answer);
}
