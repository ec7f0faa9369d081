/* Switches off rq's corrections of SQLite's wrong results (packaging/sqlite/29-keep-bugs.patch,
 * docs/internals/determinism.md#corrections-of-sqlite). */
#ifndef RQ_STORE_KEEP_BUGS_H
#define RQ_STORE_KEEP_BUGS_H

#include <sqlite3.h>

/* With keeps, the connection has the results and step counts of the levels below SQL_RULES_0_7. A new connection has
 * the corrections. A change expires all prepared statements, including those of virtual tables. Call between
 * statements, on the connection's thread. */
void rq_sqlite_keep_bugs(sqlite3 *db, int keeps);

#endif
