/* Makes statements (messages/statement.h) of a request body in JSON, piece by piece as it comes from the
 * socket. docs/reference/http-api.md#request-bodies, says what is accepted and how the rest is answered. It
 * never holds the body, only the string that is being read and the statements so far. */
#ifndef RQ_GATEWAY_JSON_BODY_H
#define RQ_GATEWAY_JSON_BODY_H

#include <stdbool.h>

#include "base/bytes.h"

typedef struct json_body json_body;

enum { JSON_BODY_PROBLEM_BYTES = 224 };

typedef struct json_body_result {
        uint32_t statement_count;
        bool all_may_be_read;    /* so says the first word of each statement */
        bool refused_pragma;     /* a statement is a refused pragma: core/sql_hint.h */
        bool is_empty;           /* its only problem is that the list has no statements */
        char problem[JSON_BODY_PROBLEM_BYTES]; /* not empty: the text of a 400 */
        char reason[JSON_BODY_PROBLEM_BYTES];  /* not empty: the place and the remedy, which that text lacks */
} json_body_result;

rq_err json_body_new(json_body **ret_body); /* Errors: RQ_ENOMEM */
json_body *json_body_free(json_body *body); /* accepts NULL, returns NULL */

/* One object serves one body after another. Statements are appended to *out, which is borrowed
 * until json_body_end(). That function tells what is wrong with the body. Errors of all three:
 * RQ_ENOMEM; RQ_ETOOBIG (the statements are above STATEMENTS_BYTES_MAX, and the rest of the body
 * isn't looked at). */
rq_err json_body_begin(json_body *body, rq_buf *out);
rq_err json_body_feed(json_body *body, rq_bytes piece);
rq_err json_body_end(json_body *body, json_body_result *ret_result);

/* Instead of json_body_feed(): the body is this SQL text. json_body_end() reports any error. */
void json_body_take_text(json_body *body, rq_bytes sql);

/* The same without a body. Errors: RQ_ENOMEM. */
rq_err json_body_of_text(rq_bytes sql, rq_buf *out, json_body_result *ret_result);

/* Whether the value or object that is being read is so large that its end takes more than a few milliseconds. */
bool json_body_is_heavy(const json_body *body);

/* *out of json_body_begin() has moved. */
void json_body_move(json_body *body, rq_buf *out);

/* To be called after json_body_begin(), instead of json_body_end(), when the client is gone. */
void json_body_abandon(json_body *body);

#endif
