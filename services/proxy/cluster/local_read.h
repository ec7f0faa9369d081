/* Recognizes the requests that a near node should get. This only chooses the first node: any node serves any request
 * correctly. */
#ifndef RQ_PROXY_LOCAL_READ_H
#define RQ_PROXY_LOCAL_READ_H

#include "base/bytes.h"

/* Whether this consistency level lets a read replica respond by itself. */
bool local_read_allows(rq_bytes level);

/* The same for a request's level: its parameter, its X-Rq-Read-Level, or else by_default. */
bool local_read_is_asked(rq_bytes query, rq_bytes fields, bool by_default);

/* Whether a JSON body of /db/request, /v1/execute or /v1/batch has only queries. A large one is not looked at. */
bool local_read_is_body(rq_bytes body);

#endif
