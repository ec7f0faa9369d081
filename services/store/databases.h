/* Joins the named databases (registry/) to the service: their results, conditions and sizes. */
#ifndef RQ_STORE_DATABASES_H
#define RQ_STORE_DATABASES_H

#include "service.h"

/* Makes s->router and s->registry. The default database must be running. Errors: RQ_ENOMEM. */
rq_err store_databases_new(store *s);

/* Finishes the installation of a snapshot, if one was committed. No database may be open. Errors are logged. */
rq_err store_finish_install(const store *s);

/* Reads whether another node's snapshot is wanted. That request ends once all databases have reached its index. */
void store_read_wanted(store *s);

/* Databases may be ahead of the floor, and so of the log. After a forced recovery the log may continue with other
 * entries than they have. True: these records do, and a snapshot was requested instead. */
bool store_rejects_records(store *s, rq_bytes records);

/* Reads the catalog file, and the request for a snapshot. Errors, which are logged: those of router_open(). */
rq_err store_open_databases(store *s);
/* Ends all reads, closes the named databases and forgets the catalog, so that their files may be replaced. The caller
 * resets the stream, and reopens the default database. */
void store_close_databases(store *s);

/* Whether the databases that aren't stuck have applied their entries before index. Only then may the store say that it
 * is stuck there: consensus concludes that it has applied all earlier entries. */
bool store_has_all_before(const store *s, uint64_t index);

/* Its requests are refused, and the log keeps its entries. */
void store_database_damaged(store *s, uint64_t number, const char *why);

/* Tells consensus which databases are above their size limit, if that has changed, or `again`. */
void store_tell_full_databases(store *s, bool again);

/* Sends ACCESS_STATE to all gateways if it has changed, and in any case to new_link, unless that is NULL. */
void store_tell_access(store *s, ipc_link *new_link);

#endif
