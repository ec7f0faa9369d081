/* Ends the requests of mirrors (POST /db/pages) that may no longer wait. api/recheck.h covers the catalog's users. */
#ifndef RQ_GATEWAY_PAGES_H
#define RQ_GATEWAY_PAGES_H

#include "state/gateway.h"

rq_err pages_init(gateway *gw);
void pages_done(gateway *gw); /* after all exchanges have ended */

/* The -auth file was read again. */
void pages_on_users(gateway *gw);

/* gateway.node may have changed. */
void pages_on_node_state(gateway *gw);

#endif
