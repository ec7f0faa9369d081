#include "request/answers.h"

#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/cleanup.h"
#include "request/endpoint.h"
#include "request/holding.h"
#include "request/reasons.h"
#include "request/tally.h"
#include "server/fields.h"

enum { HELD_BYTES_MIN = 256 * 1024 };

/* A large response whose client has yet to read it. */
typedef struct unsent_response {
        holding holding;
        http_conn *conn;
} unsent_response;

static void cut_unsent(gateway *gw, holding *h) {
        (void) gw;
        http_answer_cut(RQ_LIST_ENTRY(h, unsent_response, holding)->conn);
}

void api_on_sent(void *arg, void *note) {
        unsent_response *response = note;
        (void) arg;
        holding_return(&response->holding);
        free(response);
}

/* NULL: it is small, nothing can end it, or memory is short. */
static unsent_response *hold_response(const exchange *ex, size_t size) {
        static const holding_kind kind = { .end = cut_unsent };
        unsent_response *response = size >= HELD_BYTES_MIN && holding_can_end(ex) ? calloc(1, sizeof *response) : NULL;
        if (response != NULL) {
                response->conn = ex->conn;
                holding_acquire(&response->holding, &kind, ex);
        }
        return response;
}

static http_conn *end_exchange(exchange *ex, unsigned status, error_code error) {
        http_conn *conn = ex->conn;
        if (status >= 400)
                tally_failure(ex, error);
        exchange_free(ex);
        return conn;
}

void api_respond(exchange *ex, const http_head *head, rq_bytes first, rq_bytes second) {
        unsent_response *held = hold_response(ex, first.size + second.size);
        http_conn *conn = end_exchange(ex, head->status, head->error);
        http_answer(conn, head, first, second);
        if (held != NULL)
                http_conn_await_sent(conn, held);
}

void api_respond_take(exchange *ex, const http_head *head, rq_buf *take_body) {
        rq_buf body = RQ_TAKE(*take_body, (rq_buf) {0}); /* it may lie in the exchange */
        unsent_response *held = hold_response(ex, body.size);
        http_conn *conn = end_exchange(ex, head->status, head->error);
        http_answer_take(conn, head, &body);
        if (held != NULL)
                http_conn_await_sent(conn, held);
}

void api_answer_empty(exchange *ex, unsigned status) {
        api_respond(ex, &(http_head) { .status = status, .error = ERROR_NONE }, (rq_bytes) {0}, (rq_bytes) {0});
}

void api_answer_json(exchange *ex, rq_err built, rq_buf *take_document) {
        RQ_CLEANUP(rq_buf_done) rq_buf document = RQ_TAKE(*take_document, (rq_buf) {0});
        const http_head head = { .status = 200, .content_type = API_JSON };
        if (built >= 0)
                api_respond_take(ex, &head, &document);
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
        reason_add_for(ex->conn, error, text);
        http_refuse(end_exchange(ex, status, error), status, error, text);
}

void api_refuse_invalid(exchange *ex, const char *text) { api_refuse(ex, 400, ERROR_INVALID_REQUEST, text); }

void api_refuse_for_now(exchange *ex, error_code error, const char *text) {
        const http_head head = { .status = 503, .error = error, .retry_after_s = 1 };
        http_refuse_with(end_exchange(ex, 503, error), head, text);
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
        const char *type = answer->json ? API_JSON : endpoint_text_type(ex->endpoint, answer->status);
        const http_head head = { .status = answer->status, .error = answer->error, .nosniff = !answer->json,
                                 .content_type = type,
                                 .retry_after_s = answer->retry_after_s, .authenticate = answer->status == 401 };
        reason_add_for(ex->conn, answer->error, answer->text);
        api_respond(ex, &head, rq_bytes_text(answer->text), rq_bytes_text(answer->json ? "" : "\n"));
}

void api_refuse_unwanted_body(exchange *ex, rq_bytes piece) {
        if (field_trim_any(piece, " \t\r\n{}[]").size > 0)
                api_refuse_invalid(ex, "nothing was done: this request takes no body. Put its parameters in the URL, "
                                       "and send SQL with a POST request for statements");
}
