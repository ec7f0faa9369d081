/* Finds the users and roles that exist only for one database.
 *
 * A role is *confined* to a database if it has grants there, none elsewhere, and no cluster permission. A user goes if
 * it has roles, and all are confined. A confined role goes unless a remaining user or a JWT key has it. */
#ifndef RQ_GATEWAY_OWNER_REMOVAL_H
#define RQ_GATEWAY_OWNER_REMOVAL_H

#include "cluster/access_order.h"

/* Adds their removal to the order, on the condition that the access catalog stays as it is. Accepts a NULL catalog. */
void owner_removal_plan(const Rq__AccessCatalog *c, uint64_t database, access_order *o);

#endif
