/* A past state (past.h) as a SQLite database. If it may be written to, it keeps its own pages in a file without a
 * name, and nobody else sees them. One thread at a time. */
#ifndef RQ_STORE_PAST_DB_H
#define RQ_STORE_PAST_DB_H

#include <sqlite3.h>

#include "history/past.h"
#include "storage/files.h"

typedef struct past_db past_db;

/* own_bytes_max: what may be written of pages, and again of temporary files; 0: it is only read. Errors: as
 * past_open(), and RQ_ENOSPC. */
rq_err past_db_open(files *f, const history_moment *moment, uint64_t own_bytes_max, past_db **ret_db);
past_db *past_db_close(past_db *d); /* the connection's statements must be finalized */

/* The connection that writes. */
sqlite3 *past_db_connection(const past_db *d);

/* A connection that reads, while the one that writes is in no transaction. The caller closes it. Errors: as above. */
rq_err past_db_open_reader(past_db *d, sqlite3 **ret_db);

past *past_db_past(const past_db *d);

/* The database as a file, with what was committed to it. past_db_read() reads all of size, which must be there.
 * Errors: as past_read(). */
uint64_t past_db_bytes(const past_db *d);
rq_err past_db_read(past_db *d, uint64_t offset, void *data, size_t size);

uint64_t past_db_own_bytes(const past_db *d); /* of the pages that were written */

/* Replaces both limits of one that may write. */
void past_db_limit(past_db *d, uint64_t own_bytes_max, uint64_t temporary_bytes_max);

void past_db_set_clock(past_db *d, uint64_t clock_us); /* of the date functions, if it may write */

/* Why a read or write of SQLite has failed: as past_read(), RQ_ENOSPC, or RQ_ETOOBIG (own_bytes_max). RQ_OK: none
 * has. */
rq_err past_db_failure(const past_db *d);

#endif
