/* Whole answers, as many endpoints give them. */
#ifndef RQ_GATEWAY_ANSWERS_H
#define RQ_GATEWAY_ANSWERS_H

#include "request/exchange.h"

#define API_JSON "application/json; charset=utf-8"
#define API_TEXT "text/plain; charset=utf-8"
#define API_NO_SESSIONS "a member of the cluster runs a version that knows no sessions: upgrade it"
#define API_BAD_SESSION "session must be the token of the last response, or empty for a new session. Omit it for none"
#define API_KEY_TOO_LONG "the Idempotency-Key is longer than 128 bytes"

/* All of these free the exchange first: a body must not point into its buffers. */
void api_respond(exchange *ex, const http_head *head, rq_bytes first, rq_bytes second);
void api_respond_take(exchange *ex, const http_head *head, rq_buf *take_body); /* this body may be one of them */
void api_answer_empty(exchange *ex, unsigned status); /* below 400 */
/* built: the result of building the document. An error becomes a 503. */
void api_answer_json(exchange *ex, rq_err built, rq_buf *take_document);
/* The same for a document of jansson, which is borrowed. flags: of json_dumps(); `pretty` adds to them. */
struct json_t;
void api_answer_tree(exchange *ex, const struct json_t *document, size_t flags);

/* Refusals. The code must say truthfully whether anything happened: see error_code_effect(). text: "" for none. */
void api_refuse(exchange *ex, unsigned status, error_code error, const char *text);
void api_refuse_invalid(exchange *ex, const char *text);                   /* 400 */
void api_refuse_for_now(exchange *ex, error_code error, const char *text); /* 503 with Retry-After */
void api_refuse_busy(exchange *ex);                                        /* the same, for lack of memory or slots */
void api_refuse_no_leader(exchange *ex, unsigned status);                  /* says why, if there will be none */
void api_refuse_failed(exchange *ex, const failure_answer *answer);

void api_on_sent(void *arg, void *note); /* of http_handlers */

/* For a request that takes no body. It refuses this part of one, unless that has only blanks and brackets: some clients
 * send {} or [] with every POST. */
void api_refuse_unwanted_body(exchange *ex, rq_bytes piece);

#endif
