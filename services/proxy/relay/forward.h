/* Forwards a request of the HTTP API, or any other that needs no protocol of its own, and relays the response. */
#ifndef RQ_PROXY_FORWARD_H
#define RQ_PROXY_FORWARD_H

#include "relay/exchange.h"

/* To be called from on_headers. */
void forward_begin(proxy *p, http_conn *conn, const traffic *t);

#endif
