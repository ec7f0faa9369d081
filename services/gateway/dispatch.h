/* Routes HTTP requests to the endpoints of proto/http_routes.h, after the checks that all of them share. */
#ifndef RQ_GATEWAY_DISPATCH_H
#define RQ_GATEWAY_DISPATCH_H

#include "state/gateway.h"

extern const http_handlers gateway_http_handlers; /* without arg */

/* A password was checked. arg: the gateway. */
void gateway_on_access(void *arg, uint64_t check, access_stage stage, rq_permissions may);

#endif
