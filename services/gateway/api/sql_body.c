#include "api/sql_body.h"

#include <stdio.h>
#include <strings.h>

#include "base/cleanup.h"
#include "messages/statement.h"
#include "request/answers.h"
#include "request/endpoint.h"
#include "request/parsing.h"
#include "request/reasons.h"
#include "request/shares.h"
#include "request/warnings.h"
#include "state/gateway.h"

static bool is_text_type(rq_bytes type) {
        return type.size >= 10 && strncasecmp((const char *) type.data, "text/plain", 10) == 0;
}

void sql_body_done(exchange *ex) {
        gateway *gw = ex->gw;
        sql_body *request = exchange_own(ex);
        if (request->parser == NULL)
                return;
        json_body_abandon(request->parser);
        if (gw->body_count < JSON_BODIES_KEPT)
                gw->bodies[gw->body_count++] = request->parser;
        else
                (void) json_body_free(request->parser);
}

/* Refuses a body that is still coming: what is left of it is not waited for. */
static void refuse_too_large(exchange *ex, const char *text) {
        const http_head head = { .status = 413, .error = ERROR_REQUEST_TOO_LARGE, .content_type = API_TEXT,
                                 .nosniff = true, .close = true };
        ex->gw->metrics.server.body_limit++;
        api_respond(ex, &head, rq_bytes_text(text), rq_bytes_text("\n"));
}

static void refuse_body(exchange *ex) {
        char text[160];
        (void) snprintf(text, sizeof text,
                        "request body larger than the limit of %llu bytes (-max-body-size); use /db/load for bulk data",
                        (unsigned long long) ex->gw->config->max_body_bytes);
        refuse_too_large(ex, text);
}

static rq_err begin_parser(exchange *ex) {
        gateway *gw = ex->gw;
        sql_body *request = exchange_own(ex);
        rq_err r = RQ_OK;
        if (gw->body_count > 0)
                request->parser = gw->bodies[--gw->body_count];
        else
                r = json_body_new(&request->parser);
        return r < 0 ? r : json_body_begin(request->parser, &operation_prepare(ex)->statements);
}

void sql_body_begin(exchange *ex, bool or_text) {
        const http_request *http = http_conn_request(ex->conn);
        sql_body *request = exchange_own(ex);
        ex->on_free = sql_body_done;
        if (http->has_length && http->content_length > ex->gw->config->max_body_bytes) {
                refuse_body(ex);
                return;
        }
        if (ex->params.has_q) {
                api_refuse_invalid(ex, "a POST request has its SQL in the body: omit q, or use GET");
                return;
        }
        request->wanted = true;
        if (http->has_body)
                rq_list_append(&ex->gw->arriving, &ex->arriving);
        request->gathers = request->is_text = or_text && is_text_type(http->content_type);
        if (begin_parser(ex) < 0)
                api_refuse_busy(ex);
}

/* Counts the memory of a body: what has come of it, or what was made of it, if that is more. */
static bool charge(exchange *ex) {
        const sql_body *request = exchange_own(ex);
        const size_t parsed = ex->op->request.statements.size;
        return share_take_body(ex, parsed > request->bytes ? parsed : request->bytes);
}

void sql_body_take(exchange *ex, rq_bytes piece) {
        gateway *gw = ex->gw;
        sql_body *request = exchange_own(ex);
        if (!request->wanted) {
                api_refuse_unwanted_body(ex, piece);
                return;
        }
        request->bytes += piece.size;
        if (request->bytes > gw->config->max_body_bytes) {
                refuse_body(ex);
                return;
        }
        if (!charge(ex)) {
                share_refuse(ex, RESOURCE_BODY_BYTES);
                return;
        }
        if (request->bytes > PARSING_LOOP_BYTES_MAX && json_body_is_heavy(request->parser))
                request->gathers = true;
        rq_err r = request->gathers ? rq_buf_append_bytes(&ex->body, piece) : json_body_feed(request->parser, piece);
        if (r == RQ_ETOOBIG)
                refuse_too_large(ex, STATEMENTS_TOO_LARGE);
        else if (r < 0)
                api_refuse_busy(ex);
        else if (!charge(ex))
                share_refuse(ex, RESOURCE_BODY_BYTES);
}

/* --- gathered bodies -------------------------------------------------------------------- */

typedef struct large_body {
        parsing parsing;
        json_body *parser;
        rq_buf text, statements;
        bool is_text;
} large_body;

/* json_body_end() reports any error. */
static void parse(json_body *parser, rq_bytes text, bool is_text) {
        if (is_text)
                json_body_take_text(parser, text);
        else
                (void) json_body_feed(parser, text);
}

static void parse_large(parsing *job) {
        large_body *body = RQ_LIST_ENTRY(job, large_body, parsing);
        parse(body->parser, rq_buf_bytes(&body->text), body->is_text);
        rq_buf_done(&body->text);
}

static void on_parsed(parsing *job, exchange *ex) {
        RQ_CLEANUP(rq_freep) large_body *body = RQ_LIST_ENTRY(job, large_body, parsing);
        if (ex == NULL) {
                (void) json_body_free(body->parser);
                rq_buf_done(&body->text);
                rq_buf_done(&body->statements);
                return;
        }
        operation_prepare(ex)->statements = body->statements;
        json_body_move(body->parser, &operation_prepare(ex)->statements);
        ((sql_body *) exchange_own(ex))->parser = body->parser;
        if (charge(ex))
                ex->endpoint->functions->complete(ex);
        else
                share_refuse(ex, RESOURCE_BODY_BYTES);
}

/* False: that happens on the thread. */
static bool parse_gathered(exchange *ex) {
        sql_body *request = exchange_own(ex);
        request->gathers = false;
        /* No SQL begins with a bracket, and JavaScript's fetch() sends a string as text/plain by default. */
        if (request->is_text && ex->body.size > 0 && ex->body.data[0] == '[')
                warnings_add(ex->gw, ex->conn, "the body looks like JSON, but text/plain is read as SQL; send "
                                               "Content-Type: application/json");
        large_body *large = request->bytes > PARSING_LOOP_BYTES_MAX ? malloc(sizeof *large) : NULL;
        if (large == NULL) {
                parse(request->parser, rq_buf_bytes(&ex->body), request->is_text);
                return true;
        }
        *large = (large_body) { .parsing = { .run = parse_large, .done = on_parsed },
                                .parser = RQ_TAKE(request->parser, NULL), .text = RQ_TAKE(ex->body, (rq_buf) {0}),
                                .statements = RQ_TAKE(operation_prepare(ex)->statements, (rq_buf) {0}),
                                .is_text = request->is_text };
        json_body_move(large->parser, &large->statements);
        parsing_start(&large->parsing, ex);
        return false;
}

void sql_body_refuse(exchange *ex, const json_body_result *result) {
        reason_add(ex->conn, result->reason[0] != '\0' ? result->reason : NULL);
        api_refuse_invalid(ex, result->problem);
}

bool sql_body_end(exchange *ex, json_body_result *ret_result) {
        sql_body *request = exchange_own(ex);
        rq_err r = RQ_OK;
        if (request->gathers && !parse_gathered(ex))
                return false;
        if (request->parser != NULL)
                r = json_body_end(request->parser, ret_result);
        else if (ex->params.has_q)
                r = json_body_of_text(ex->params.q, &operation_prepare(ex)->statements, ret_result);
        else
                *ret_result = (json_body_result) { .all_may_be_read = true };
        if (r == RQ_ETOOBIG)
                refuse_too_large(ex, STATEMENTS_TOO_LARGE);
        else if (r < 0)
                api_refuse_busy(ex);
        return r >= 0;
}
