/* What a reader of the status learns about damage, repairs and the scrub. The name of a database, and the texts that
 * describe its damage, need the privilege select on it: they can name its tables and indexes. */
#ifndef RQ_GATEWAY_DAMAGE_STATUS_H
#define RQ_GATEWAY_DAMAGE_STATUS_H

#include <jansson.h>

#include "request/exchange.h"

/* Whether the reader may see store.damage, which describes the request's database. */
bool damage_status_may_see(const exchange *ex);

/* Removes from the section `store` what the reader may not see. The store's document is not changed. */
void damage_status_restrict(const exchange *ex, json_t *store);

/* A copy of the result of a comparison, restricted likewise. NULL: original is NULL, or out of memory. */
json_t *damage_status_restricted_comparison(const exchange *ex, json_t *original);

/* store.damage without what concerns the nodes. ex has asked for the store's document. NULL: out of memory. */
json_t *damage_status_for_tenant(const exchange *ex);

#endif
