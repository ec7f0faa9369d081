/* Removes a database's own users and roles (access_own.h). A role stays if a remaining user or a JWT key has it. */
#ifndef RQ_GATEWAY_OWNER_REMOVAL_H
#define RQ_GATEWAY_OWNER_REMOVAL_H

#include "cluster/access_order.h"

/* Adds their removal to the order, on the condition that the access catalog stays as it is. Accepts a NULL catalog. */
void owner_removal_plan(const Rq__AccessCatalog *c, uint64_t database, access_order *o);

#endif
