/* What our own SQLite tells of changes beyond the pre-update hook (packaging/sqlite/09-row-changes.patch). */
#ifndef RQ_STORE_SQLITE_ROWS_H
#define RQ_STORE_SQLITE_ROWS_H

#include <sqlite3.h>

#include "sqlite/row_hook.h"

enum {
        SQLITE_ROWS_BEGIN    = 0, /* the main database has n savepoints now, those of statements among them */
        SQLITE_ROWS_RELEASE  = 1, /* the n-th one ends, from 0 on, and those behind it */
        SQLITE_ROWS_ROLLBACK = 2, /* what came after the n-th one is undone; -1: all of the transaction */

        SQLITE_TABLE_NO_ROWID = 1,
        SQLITE_TABLE_SHADOW   = 2,
        SQLITE_COLUMN_VIRTUAL = 1, /* its values aren't stored */
        SQLITE_COLUMN_REAL    = 2, /* a whole number is a REAL, though the row has an INTEGER */
};

void rq_sqlite_savepoint_hook(sqlite3 *db, void (*hook)(void *arg, int op, int n), void *arg);

/* While it is set, DELETE without WHERE empties a table at once, as it does without a pre-update hook. That hook sees
 * the rows before, as long as `wants_row` says so, which gets the same arg. None of that counts as steps
 * (packaging/sqlite/18-clear-rows.patch). */
void rq_sqlite_clear_hook(sqlite3 *db, int (*wants_row)(void *arg));

/* Whether the transaction has written to a virtual table (packaging/sqlite/20-writes-virtual.patch). */
int rq_sqlite_writes_virtual(sqlite3 *db);

/* Whether a statement that has failed, and hasn't been reset, is meant to keep its changes: by OR FAIL, ON CONFLICT
 * FAIL or RAISE(FAIL) (packaging/sqlite/25-ended-by-fail.patch). */
int rq_sqlite_ended_by_fail(sqlite3_stmt *stmt);

/* Both only inside the pre-update hook. */
void rq_sqlite_changed_table(sqlite3 *db, const void *ret_id[3], int *ret_flags);
const char *rq_sqlite_changed_column(sqlite3 *db, int i, int *ret_flags);

#endif
