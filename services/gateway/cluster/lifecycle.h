/* Creates, forks, configures, drops and restores databases, for any protocol (docs/internals/databases.md). */
#ifndef RQ_GATEWAY_LIFECYCLE_H
#define RQ_GATEWAY_LIFECYCLE_H

#include "cluster/access_order.h"
#include "cluster/catalog_requests.h"

typedef struct lifecycle_order {
        Rq__CatalogChange__Operation operation;
        database_name name, source;
        database_settings settings;     /* the others are initial, or inherited by a fork */
        bool is_namespace;
        uint64_t number;                /* as in CatalogChange */
        uint64_t as_of_index, as_of_us; /* of a fork; both 0: the current state */
        access_order *owner;            /* of CREATE: applied in the same entry, or NULL. lifecycle_start() takes it */
        bool with_owner;                /* of DROP: `owner` becomes their removal (owner_removal.h) */
} lifecycle_order;

/* Takes exchange_own() and ex->on_free. The request's Idempotency-Key applies. done responds to the client, except that
 * a load which fails within a fork of a past state does so itself. */
void lifecycle_start(exchange *ex, const lifecycle_order *order, catalog_change_done *done);

/* For done: the order, borrowed. */
const lifecycle_order *lifecycle_order_of(exchange *ex);
/* For done, after a fork: the number of its source. */
uint64_t lifecycle_source_of(exchange *ex);

/* For endpoint_functions.gone. */
void lifecycle_gone(exchange *ex);

#endif
