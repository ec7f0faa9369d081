/* The audit trail: the journal tells who has asked what of the endpoints for administrators, and how it was
 * answered. */
#ifndef RQ_GATEWAY_AUDIT_H
#define RQ_GATEWAY_AUDIT_H

#include "request/exchange.h"

/* The request may be served. If it is an administrator's, its answer is told to the journal. path: decoded. */
void audit_begin(http_conn *conn, const endpoint *e, rq_bytes database, rq_bytes path);

/* The same request's body, where it says what is to be done (gathered in ex->body). */
void audit_body(const exchange *ex);

void audit_on_answer(void *arg, http_conn *conn, unsigned status); /* of http_handlers */

#endif
