/* GET /db/changes: passes on complete events, and resumes on another node after the last of them. */
#ifndef RQ_PROXY_CHANGES_H
#define RQ_PROXY_CHANGES_H

#include "relay/exchange.h"

/* To be called from on_headers. False: the request names an unknown format, and is left to a node to refuse. */
bool changes_begin(proxy *p, http_conn *conn, const traffic *t);

/* For a graceful stop: ends the streams that have no end of their own. */
void changes_stop(proxy *p);

#endif
