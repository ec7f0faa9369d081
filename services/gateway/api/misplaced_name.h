/* Refuses a request that names a database where rq does not look for one, and would therefore reach another database:
 * after the endpoint's path, or in a host name (docs/internals/databases.md#addressing). */
#ifndef RQ_GATEWAY_MISPLACED_NAME_H
#define RQ_GATEWAY_MISPLACED_NAME_H

#include "request/endpoint.h"

/* For an authenticated request. path: decoded, without the base URL. False: the request was refused. */
bool misplaced_name_check(exchange *ex, rq_bytes path);

#endif
