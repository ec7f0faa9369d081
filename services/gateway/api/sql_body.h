/* A request's body that has statements, as JSON or as SQL text. While the body comes, they become a
 * run of messages/statement.h in ex->op->request.statements. This is for endpoints whose body is BODY_SQL. Their own
 * state (exchange_own) begins with a sql_body.
 *
 * From a very large value or object on, the rest of the body is gathered, and parsed on a thread. */
#ifndef RQ_GATEWAY_SQL_BODY_H
#define RQ_GATEWAY_SQL_BODY_H

#include "cluster/operation.h"
#include "json/json_body.h"

typedef struct sql_body {
        json_body *parser;      /* takes the body apart; NULL: there is none, or the thread has it */
        uint64_t bytes;         /* bytes of the body that have come */
        bool is_text, wanted;
        bool gathers;           /* ex->body has what is still to be parsed */
} sql_body;

/* To be called when the headers are complete and a body is wanted. or_text: by its content type the
 * body may be SQL text. Each of these functions may answer the request. */
void sql_body_begin(exchange *ex, bool or_text);
void sql_body_take(exchange *ex, rq_bytes piece);
/* To be called when the body is complete. Without a body the statement is that of the parameter q.
 * The result has problems of the body. False: the request was answered, or the endpoint's complete() will be
 * called again. */
bool sql_body_end(exchange *ex, json_body_result *ret_result);

/* Responds with 400 to a body that has a problem. */
void sql_body_refuse(exchange *ex, const json_body_result *result);
/* Releases what the body holds. sql_body_begin() makes it ex->on_free; a function that replaces it must call it. */
void sql_body_done(exchange *ex);

#endif
