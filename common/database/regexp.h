/* SQL's REGEXP, with PCRE2. Its work counts as steps, equally on every node
 * (docs/internals/determinism.md#functions). */
#ifndef RQ_DATABASE_REGEXP_H
#define RQ_DATABASE_REGEXP_H

#include <sqlite3.h>
#include <stdatomic.h>
#include <stdbool.h>

/* Version 0.5 miscompiled some large classes, and its log entries must keep those results
 * (docs/internals/determinism.md#functions). Connections on several threads may share one of these. */
typedef struct regexp_rules {
        atomic_bool is_legacy;     /* compile such a class as version 0.5 did */
        atomic_bool saw_affected;  /* set whenever such a class is compiled; only the owner clears it */
} regexp_rules;

/* db borrows rules until it closes, or until the next call. Without rules (NULL), results are correct. Returns SQLite's
 * code. */
int regexp_set_rules(sqlite3 *db, regexp_rules *rules);
regexp_rules *regexp_rules_of(sqlite3 *db);
/* Gives db legacy rules of its own. Returns SQLite's code. */
int regexp_keep_legacy(sqlite3 *db);

/* Called by the patched PCRE2 (packaging/Pcre2.cmake). */
int rq_pcre2_corrects_class(void *compiling);

/* SQL functions of two arguments: (pattern, text) and (text, pattern). */
void regexp_operator(sqlite3_context *context, int count, sqlite3_value **values);
void regexp_like(sqlite3_context *context, int count, sqlite3_value **values);

#endif
