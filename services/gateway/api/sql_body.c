#include "api/sql_body.h"

#include <stdio.h>
#include <strings.h>

#include "core/sql_hint.h"
#include "messages/statement.h"
#include "request/answers.h"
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

static rq_err take_parser(gateway *gw, json_body **ret_body) {
        if (gw->body_count == 0)
                return json_body_new(ret_body);
        *ret_body = gw->bodies[--gw->body_count];
        return RQ_OK;
}

void sql_body_begin(exchange *ex, bool or_text) {
        const http_request *http = http_conn_request(ex->conn);
        sql_body *request = exchange_own(ex);
        ex->on_free = sql_body_done;
        if (http->has_length && http->content_length > ex->gw->config->max_body_bytes) {
                refuse_body(ex);
                return;
        }
        request->wanted = true;
        if (http->has_body)
                rq_list_append(&ex->gw->arriving, &ex->arriving);
        request->is_text = or_text && is_text_type(http->content_type);
        if (request->is_text)
                return;
        rq_err r = take_parser(ex->gw, &request->parser);
        if (r >= 0)
                r = json_body_begin(request->parser, &ex->op->statements);
        if (r < 0)
                api_refuse_busy(ex);
}

/* Counts the memory of a body: what has come of it, or what was made of it, if that is more. */
static bool charge(exchange *ex) {
        const sql_body *request = exchange_own(ex);
        return share_take_body(ex, ex->op->statements.size > request->bytes ? ex->op->statements.size : request->bytes);
}

void sql_body_take(exchange *ex, rq_bytes piece) {
        gateway *gw = ex->gw;
        sql_body *request = exchange_own(ex);
        if (!request->wanted)
                return;
        request->bytes += piece.size;
        if (request->bytes > gw->config->max_body_bytes) {
                refuse_body(ex);
                return;
        }
        if (!charge(ex)) {
                share_refuse(ex, RESOURCE_BODY_BYTES);
                return;
        }
        rq_err r = request->is_text ? rq_buf_append_bytes(&ex->body, piece) : json_body_feed(request->parser, piece);
        if (r == RQ_ETOOBIG)
                refuse_too_large(ex, STATEMENTS_TOO_LARGE);
        else if (r < 0)
                api_refuse_busy(ex);
        else if (!charge(ex))
                share_refuse(ex, RESOURCE_BODY_BYTES);
}

static rq_err take_sql(exchange *ex, rq_bytes sql, json_body_result *ret_result) {
        *ret_result = (json_body_result) {
                .statement_count = 1,
                .all_may_be_read = sql_may_be_read(sql),
                .refused_pragma = sql_is_refused_pragma(sql),
        };
        return json_body_is_text(sql, ret_result->problem) ? statement_put(&ex->op->statements, sql) : RQ_OK;
}

/* No SQL begins with a bracket, and JavaScript's fetch() sends a string as text/plain by default. */
static rq_err take_text_body(exchange *ex, json_body_result *ret_result) {
        if (ex->body.size > 0 && ex->body.data[0] == '[')
                warnings_add(ex->gw, ex->conn, "the body looks like JSON, but text/plain is read as SQL; send "
                                               "Content-Type: application/json");
        return take_sql(ex, rq_buf_bytes(&ex->body), ret_result);
}

bool sql_body_end(exchange *ex, json_body_result *ret_result) {
        sql_body *request = exchange_own(ex);
        rq_err r = RQ_OK;
        *ret_result = (json_body_result) { .all_may_be_read = true };
        if (request->parser != NULL)
                r = json_body_end(request->parser, ret_result);
        else if (request->wanted)
                r = take_text_body(ex, ret_result);
        else if (ex->params.has_q)
                r = take_sql(ex, ex->params.q, ret_result);
        if (r == RQ_ETOOBIG)
                refuse_too_large(ex, STATEMENTS_TOO_LARGE);
        else if (r < 0)
                api_refuse_busy(ex);
        return r >= 0;
}
