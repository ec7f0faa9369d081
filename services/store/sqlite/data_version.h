/* PRAGMA data_version and the table pragma_data_version (docs/internals/determinism.md#local-reads). SQLite's own value
 * belongs to one connection, and a client's statements run on many. FTS5 still needs that value, so only clients get
 * ours. */
#ifndef RQ_STORE_DATA_VERSION_H
#define RQ_STORE_DATA_VERSION_H

#include <sqlite3.h>
#include <stdbool.h>
#include <stdint.h>

/* Replaces the table. *changed_index is borrowed until a call with NULL. Returns SQLite's code. */
int data_version_install(sqlite3 *db, uint64_t *changed_index);

/* pragma: a prepared PRAGMA. */
bool data_version_is_asked(sqlite3_stmt *pragma);

/* Prepares a statement that replaces the PRAGMA. It must not be cached. Returns SQLite's code. */
int data_version_prepare(sqlite3 *db, uint64_t changed_index, sqlite3_stmt **ret_stmt);

#endif
