/* Updates a database when its SQL level rises (feature_levels.h): some functions then return other values, on which
 * indexes and generated columns depend.
 *
 * Call these with the new rules in effect, inside a transaction. The result is the same on all nodes. They return
 * SQLite's code: an error is the machine's, or a damaged file's. */
#ifndef RQ_STORE_LEVEL_RISE_H
#define RQ_STORE_LEVEL_RISE_H

#include <sqlite3.h>
#include <stdbool.h>

/* For SQL_RULES_0_2. Drops the temporary objects of clients, rebuilds indexes on expressions, and recomputes stored
 * generated columns that call a changed function. */
int level_rise(sqlite3 *db);

/* For SQL_RULES_0_6 (docs/internals/determinism.md#functions). Rebuilds the indexes that may depend on REGEXP,
 * recomputes stored generated columns whose pattern was affected, and logs each CHECK that a row no longer satisfies.
 * db has regexp_rules. */
int level_rise_regexp(sqlite3 *db);

/* Whether level_rise_regexp() has anything to examine. Needs no transaction. */
int level_rise_needs_regexp(sqlite3 *db, bool *ret_needs);

#endif
