/* X-Rq-Reason for a result with a failed statement. */
#ifndef RQ_GATEWAY_SQL_REASONS_H
#define RQ_GATEWAY_SQL_REASONS_H

#include "request/exchange.h"

/* result: the store's whole JSON, none of which was sent yet. Call it after the request's warnings were read. */
void sql_reason_add(const exchange *ex, error_code first_error, rq_bytes result);

#endif
