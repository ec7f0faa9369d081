/* Opens the databases at the start, and again when their files were replaced. */
#ifndef RQ_STORE_REPLACE_H
#define RQ_STORE_REPLACE_H

#include "state/store.h"

/* Opens the files anew, after files_swap(). New reads wait, and running ones get some time. Then
 * the writer's thread, the readers and the files are made again. Results of writes that are on
 * their way stay. */
void store_reopen(store *s);
/* Likewise after incoming_commit(), for all databases. The stream ends. The store must not be reopening. */
void store_replace_all(store *s);
rq_err store_reopen_init(store *s);

rq_err store_open_database(store *s);

/* Finishes the installation of a snapshot, if one was committed. No database may be open. Errors are logged. */
rq_err store_finish_install(const store *s);

/* Reads the catalog file, and the request for a snapshot. Errors, which are logged: those of router_open(). */
rq_err store_open_databases(store *s);
/* Ends all reads, closes the named databases and forgets the catalog, so that their files may be replaced. The caller
 * resets the stream, and reopens the default database. */
void store_close_databases(store *s);

#endif
