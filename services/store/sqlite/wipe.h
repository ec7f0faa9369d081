/* Takes the bytes of deleted rows out of the database file (packaging/sqlite/19-wipe.patch,
 * docs/internals/history.md#erasure). */
#ifndef RQ_STORE_WIPE_H
#define RQ_STORE_WIPE_H

#include <sqlite3.h>

/* From now on, a page that this connection writes has zeros wherever it has no content. So has its VACUUM INTO. */
void rq_sqlite_wipe_deleted(sqlite3 *db);

/* Writes zeros to free pages, which SQLite leaves as they were. To be called after BEGIN. It writes *left pages at
 * most, and reads few more. It counts that down: if some are left, all free pages are done. Returns SQLite's code. */
int rq_sqlite_wipe_free_pages(sqlite3 *db, int *left);

#endif
