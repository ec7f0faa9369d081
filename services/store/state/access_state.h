/* Tells the gateways when the access catalog, or the names or switches of the databases, have changed. */
#ifndef RQ_STORE_ACCESS_STATE_H
#define RQ_STORE_ACCESS_STATE_H

#include "state/store.h"

/* Sends ACCESS_STATE to all gateways if it has changed, and in any case to new_link, unless that is NULL. */
void store_tell_access(store *s, ipc_link *new_link);

#endif
