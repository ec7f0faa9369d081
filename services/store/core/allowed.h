/* What SQL may use on the writer: the allow lists of the authorizer. Whatever isn't listed could
 * differ from node to node, or change the connection that all entries share (hazards 5, 7, 10, 11).
 * docs/sql.md explains it. */
#ifndef RQ_STORE_ALLOWED_H
#define RQ_STORE_ALLOWED_H

#include <stdbool.h>

/* All names are case-insensitive. */
bool allowed_function(const char *name);
/* ALTER TABLE changes the schema's text by these functions. SQLite calls them; a statement can't. */
bool allowed_alter_function(const char *name);
bool allowed_module(const char *name);
/* Allowed from SQL_RULES_0_2 on: the SQLite of version 0.1 doesn't know it. */
bool allowed_is_newer_function(const char *name);
/* Allowed from SQL_RULES_0_3 on. */
bool allowed_is_vector_function(const char *name);

/* Whether a call costs no more than its arguments are long. A statement that calls only such
 * functions is cheap if it takes few steps. */
bool allowed_brief_function(const char *name);

/* The allowed modules, NULL-terminated, for sqlite3_drop_modules. A reader also has dbstat, and
 * sqlite_dbpage for what the store itself asks. */
const char **allowed_modules(bool reader);

/* Whether only a statement that writes nothing replicated may call it. */
bool allowed_is_local_function(const char *name);

#endif
