/* The store's part of /status: store.sqlite3 as rqlite has it, and our own. */
#ifndef RQ_STORE_STATUS_H
#define RQ_STORE_STATUS_H

#include "state/store.h"

/* {"sqlite3":{...}, ...}; freed by the caller; NULL: out of memory. only_figures: what /metrics tells.
 * It describes the default database. If the database named_number is another one and is running, the member
 * named_database has the same sections for that one. The member damage is always that of named_number. */
char *status_json(store *s, bool only_figures, uint64_t named_number);

/* {"branches":[...]}, as branches_json() has it; freed by the caller; NULL: out of memory. */
char *status_branches_json(store *s, uint64_t database_number);

#endif
