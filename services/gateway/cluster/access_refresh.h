/* Keeps the gateway's copy of the access catalog current (auth/access_copy.h). It is read when the store announces a
 * change. While access control is enabled, a linearizable read confirms it at intervals. Requests that need a read
 * share the next one that starts. */
#ifndef RQ_GATEWAY_ACCESS_REFRESH_H
#define RQ_GATEWAY_ACCESS_REFRESH_H

#include "request/exchange.h"

/* on_checked: as for access_hooks. recheck: the copy has changed, or time has passed. Errors: RQ_ENOMEM. */
rq_err access_refresh_init(gateway *gw, access_checked *on_checked, void (*recheck)(void *gw));
void access_refresh_done(gateway *gw); /* after all exchanges have ended */

/* refusal: NULL if the copy is at least as new as the catalog was when the wait began. */
typedef void access_refreshed(exchange *ex, const failure_answer *refusal);

/* Holds the exchange, at most until its deadline. done is called later, unless the exchange ends first. */
void access_refresh(exchange *ex, bool linearizable, access_refreshed *done);

uint64_t access_refresh_read_catalog(void *gw, bool linearizable); /* for access_hooks */

/* Whether an anonymous write must wait for a linearizable read. A node that is new or restored finds access control off
 * until it has caught up with the log. */
bool access_refresh_doubts_off(const gateway *gw);

/* Events of the links. */
void access_refresh_on_state(gateway *gw, const Rq__AccessState *state);
void access_refresh_on_store_up(gateway *gw, const ipc_link *link);
void access_refresh_on_node_state(gateway *gw);

#endif
