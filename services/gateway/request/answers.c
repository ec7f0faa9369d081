#include "request/answers.h"

#include <jansson.h>
#include <stdio.h>

#include "base/cleanup.h"

static http_conn *end_exchange(exchange *ex) {
        http_conn *conn = ex->conn;
        exchange_free(ex);
        return conn;
}

void api_respond(exchange *ex, const http_head *head, rq_bytes first, rq_bytes second) {
        http_answer(end_exchange(ex), head, first, second);
}

void api_answer_empty(exchange *ex, unsigned status) {
        api_respond(ex, &(http_head) { .status = status, .error = ERROR_NONE }, (rq_bytes) {0}, (rq_bytes) {0});
}

void api_answer_json(exchange *ex, rq_err built, rq_buf *take_document) {
        RQ_CLEANUP(rq_buf_done) rq_buf document = RQ_TAKE(*take_document, (rq_buf) {0});
        const http_head head = { .status = 200, .content_type = API_JSON };
        if (built >= 0)
                api_respond(ex, &head, rq_buf_bytes(&document), (rq_bytes) {0});
        else if (http_conn_request(ex->conn)->method & (METHOD_GET | METHOD_HEAD))
                api_refuse_for_now(ex, ERROR_OVERLOADED, rq_err_text(built));
        else /* the work precedes the document */
                api_refuse(ex, 503, ERROR_OUTCOME_UNKNOWN, rq_err_text(built));
}

void api_answer_tree(exchange *ex, const json_t *document, size_t flags) {
        RQ_CLEANUP(rq_freep) char *text = json_dumps(document,
                                                     flags | (ex->params.pretty ? JSON_INDENT(4) : JSON_COMPACT));
        rq_buf copy = {0};
        api_answer_json(ex, text != NULL ? rq_buf_append_text(&copy, text) : RQ_ENOMEM, &copy);
}

void api_refuse(exchange *ex, unsigned status, error_code error, const char *text) {
        http_refuse(end_exchange(ex), status, error, text);
}

void api_refuse_invalid(exchange *ex, const char *text) { api_refuse(ex, 400, ERROR_INVALID_REQUEST, text); }

void api_refuse_for_now(exchange *ex, error_code error, const char *text) {
        http_refuse_with(end_exchange(ex), (http_head) { .status = 503, .error = error, .retry_after_s = 1 }, text);
}

void api_refuse_busy(exchange *ex) { api_refuse_for_now(ex, ERROR_OVERLOADED, FAILURE_BUSY_TEXT); }

void api_refuse_no_leader(exchange *ex, unsigned status) {
        char text[FAILURE_TEXT_BYTES + 32];
        ex->gw->metrics.http.leader_not_found++;
        (void) snprintf(text, sizeof text, "leader not found%s%s", ex->gw->node.left_behind[0] != '\0' ? ": " : "",
                        ex->gw->node.left_behind);
        api_refuse(ex, status, ERROR_NO_LEADER, text);
}

void api_refuse_failed(exchange *ex, const failure_answer *answer) {
        const http_head head = { .status = answer->status, .error = answer->error, .nosniff = !answer->json,
                                 .content_type = answer->json ? API_JSON : API_TEXT,
                                 .retry_after_s = answer->retry_after_s, .authenticate = answer->status == 401 };
        api_respond(ex, &head, rq_bytes_text(answer->text), rq_bytes_text(answer->json ? "" : "\n"));
}
