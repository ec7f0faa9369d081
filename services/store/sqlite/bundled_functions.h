/* The UUID functions and REGEXP, which Turso and sqld bundle with SQLite (docs/internals/determinism.md#functions). A
 * connection that decides the outcome of an entry below SQL_RULES_0_5 must not have them: the authorizer doesn't see a
 * DEFAULT. */
#ifndef RQ_STORE_BUNDLED_FUNCTIONS_H
#define RQ_STORE_BUNDLED_FUNCTIONS_H

#include <sqlite3.h>
#include <stdbool.h>

#include "base/err.h"

struct extensions;

/* Registers those that no extension defines. e may be NULL. For writes, call it after writer_functions_install(), while
 * no statement runs. Errors: RQ_ENOMEM. */
rq_err bundled_functions_install(sqlite3 *db, const struct extensions *e);
bool bundled_functions_are_installed(sqlite3 *db);

/* Whether the name refers to one of these functions, and not to an extension's. */
bool bundled_functions_have(const char *name, const struct extensions *e);

#endif
