/* Opens the databases at the start, and again when a snapshot has replaced them. */
#ifndef RQ_STORE_REPLACE_H
#define RQ_STORE_REPLACE_H

#include "state/store.h"

/* Finishes the installation of a snapshot, if one was committed. Then opens the default database, and reads the
 * catalog. Errors are logged. */
rq_err store_open_databases(store *s);

/* After files_swap() or incoming_commit(). The stream ends, new reads wait, and running ones get some time. */
void store_begin_replacing(store *s);
/* Once no use has entered the default database: closes all databases, and opens the new ones. Results of writes that
 * are on their way stay. After an error, which is logged, the service must end. */
rq_err store_finish_replacing(store *s);

#endif
