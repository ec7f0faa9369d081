/* Steps a statement and writes its rows with core/json_rows. */
#ifndef RQ_STORE_STMT_ROWS_H
#define RQ_STORE_STMT_ROWS_H

#include <sqlite3.h>
#include <stdbool.h>

#include "core/json_rows.h"
#include "value.pb-c.h"

/* The options of an answer as its client wants it. NULL: the default of everything. */
json_options stmt_rows_options(const Rq__Render *render, bool codes);

/* Called after each row. It may send the writer's bytes and reset them. False: stop, since the
 * client is gone; the rows are left unfinished. */
typedef bool (*stmt_rows_flush)(void *arg, json_writer *w);

/* Runs stmt to its end (SQLITE_DONE) or to an error, and returns SQLite's code (SQLITE_ABORT if
 * flush said stop). Rows are written if there are columns.
 *
 * *ret_begun: rows were begun, and the caller ends them. It calls json_rows_end(), or
 * json_rows_failed(); the latter also if all went well but what the statement did can't be kept.
 * Else nothing was written.
 *
 * qualify: names are table.column (docs/reference/http-api.md#query-parameters). flush may be NULL. */
int stmt_rows_run(sqlite3_stmt *stmt, json_writer *w, bool qualify, stmt_rows_flush flush, void *arg, bool *ret_begun);

#endif
