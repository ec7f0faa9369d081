/* X-Rq-Reason: the remedy for an error whose body must stay as it was released. Call these just before responding.
 * auth/denials.h has the reasons for refused credentials. */
#ifndef RQ_GATEWAY_REASONS_H
#define RQ_GATEWAY_REASONS_H

#include "server/http_conn.h"

/* text: nothing that a client has sent; NULL: none. */
void reason_add(http_conn *conn, const char *text);

/* Adds the hint that proto/hints.h has for this refusal, if any. */
void reason_add_for(http_conn *conn, error_code code, const char *refusal);

/* The hint for a store's JSON result whose first error has this code, or NULL. statements: messages/statement.h. */
const char *reason_of_result(error_code first_error, rq_bytes result, rq_bytes statements);

/* For POST /databases/NAME, which was meant for the base URL: the remedy. Else NULL. */
const char *reason_of_missing_slash(const http_conn *conn);

#endif
