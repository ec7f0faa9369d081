/* Ends the WebSockets, streams and downloads that their users may no longer have. */
#ifndef RQ_GATEWAY_RECHECK_H
#define RQ_GATEWAY_RECHECK_H

#include "state/gateway.h"

/* Called at each change of the access catalog, and every second for expiry and staleness. */
void recheck_all(gateway *gw);

#endif
