/* A request to /db/execute, /db/query or /db/request whose session goes on behind it: one with a name (named.h), or one
 * that its client names by a text. Several statements are one call, as far as no transaction begins or ends among them
 * that other requests have a part in. */
#ifndef RQ_GATEWAY_SESSION_REQUEST_H
#define RQ_GATEWAY_SESSION_REQUEST_H

#include "request/exchange.h"
#include "session/plan.h"

/* Whether such a request is more than notes and statements: a transaction is open, it leaves one open, or it only sets
 * something. */
bool session_request_is_needed(const exchange *ex, const request_plan *plan);

/* Whether a read-only connection cannot serve it: its session has temporary tables, or it changes a setting. */
bool session_request_needs_writer(const exchange *ex, const request_plan *plan);

/* Whether the request names a session that has temporary objects or an open transaction. */
bool session_request_has_private_state(const exchange *ex);

/* Runs ex->op->request.statements, and answers. as_query: as /db/query. */
void session_request_start(exchange *ex, request_plan plan, bool as_query);

#endif
