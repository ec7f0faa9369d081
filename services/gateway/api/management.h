/* What the endpoints that manage databases share: strict parameters, and JSON responses. */
#ifndef RQ_GATEWAY_MANAGEMENT_H
#define RQ_GATEWAY_MANAGEMENT_H

#include <jansson.h>

#include "request/exchange.h"

/* Refuses a request to a session URL. False: it was refused. */
bool management_check_session(exchange *ex);

/* Refuses the request unless all members have OPERATOR_LEVEL. False: it was refused. */
bool management_check_level(exchange *ex);

/* Adds a time in RFC 3339, unless it is 0. */
void management_put_time(json_t *object, const char *name, uint64_t us);

/* index: the position in the log that the response shows. A NULL document means that memory was short. */
void management_respond(exchange *ex, unsigned status, uint64_t index, json_t *take_document);

#endif
