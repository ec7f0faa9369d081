/* Hands each client request to the part that serves its kind of traffic. */
#ifndef RQ_PROXY_DISPATCH_H
#define RQ_PROXY_DISPATCH_H

#include "server/http_server.h"

/* arg must be set to the proxy. */
extern const http_handlers proxy_http_handlers;

#endif
