/* Keeps a lost PRAGMA foreign_keys=OFF from causing a cascade (docs/internals/sessions.md#cascade-guard).
 *
 * A request that ends with that pragma unused starts a guard for its user in this database. The guard ends when the
 * same session uses the pragma or turns foreign keys on, or after CASCADE_GUARD_S. Until then, the user's statements
 * fail if a foreign key action changes a row, unless their own session or request has set foreign_keys. A statement
 * uses the pragma if it drops a table that a foreign key refers to, or changes rows of one.
 *
 * Guards are stored with the idempotency records, so all nodes and all open transactions see the same ones. They exist
 * from SQL_RULES_0_6 on. Call on the thread that runs the request. */
#ifndef RQ_STORE_CASCADE_GUARD_H
#define RQ_STORE_CASCADE_GUARD_H

#include "execute/request_run.h"

enum { CASCADE_GUARD_S = 300 };

/* Rows that foreign key actions have changed on this connection (packaging/sqlite/26-cascaded-rows.patch). */
sqlite3_uint64 rq_sqlite_cascaded_rows(sqlite3 *db);

/* The request has run PRAGMA foreign_keys with a value. */
void cascade_guard_note_pragma(request_run *r, bool on);
/* Another statement has just succeeded. May run SQL, and set r->error. */
void cascade_guard_note_statement(request_run *r, const statement *st);

/* For a statement that has just cascaded. Returns the error for which it must be undone, which is r->kept_problem, or
 * NULL. It replaces the connection's error message, and may set r->error. */
const char *cascade_guard_refusal(request_run *r);

/* After a request of an entry: starts and ends guards, and updates r->notes. Errors: as entry_run(). */
rq_err cascade_guard_settle(request_run *r);

#endif
