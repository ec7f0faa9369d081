/* The proxy's own endpoints, below /proxy/. */
#ifndef RQ_PROXY_STATUS_H
#define RQ_PROXY_STATUS_H

#include "relay/exchange.h"

void status_respond(proxy *p, http_conn *conn, const traffic *t);

#endif
