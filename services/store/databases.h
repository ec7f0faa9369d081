/* Joins the named databases (registry/) to the service: their results, conditions and sizes. */
#ifndef RQ_STORE_DATABASES_H
#define RQ_STORE_DATABASES_H

#include "service.h"

/* Makes s->router and s->registry. The default database must be running. Errors: RQ_ENOMEM. */
rq_err store_databases_new(store *s);

/* Reads the catalog file. Errors, which are logged: those of router_open(). */
rq_err store_open_databases(store *s);
/* Ends all reads, closes the named databases and forgets the catalog, so that their files may be replaced. The caller
 * resets the stream, and reopens the default database. */
void store_close_databases(store *s);

/* Its requests are refused, and the log keeps its entries. */
void store_database_damaged(store *s, uint64_t number, const char *why);

/* Tells consensus which databases are above their size limit, if that has changed, or `again`. */
void store_tell_full_databases(store *s, bool again);

#endif
