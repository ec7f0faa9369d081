/* Ends what a client may no longer have: requests in progress, and what it holds between them (request/holding.h).
 * The cause is a dropped database, a lost credential or privilege, or an administrator. */
#ifndef RQ_GATEWAY_RECHECK_H
#define RQ_GATEWAY_RECHECK_H

#include "request/exchange.h"

/* Fails a client's request, or that of a WebSocket's stream, and frees what it holds. False: it continues, as a write
 * does that may be in the log. */
bool request_end(exchange *ex, const failure_answer *why);

/* Called when the store announces a change of the catalog, and every second while access control is enabled.
 * arg: the gateway. */
void recheck_all(void *arg);

#endif
