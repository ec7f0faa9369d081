/* Keeps DROP TABLE from leaving rows without a parent (docs/internals/determinism.md#dropped-parents).
 *
 * With sql_rules.drops_keep_other_tables, a drop runs no foreign key action, and SQLite counts no violation for it.
 * Instead, the transaction notes the table's name, and its commit checks the tables that refer to that name. A rebuild
 * has replaced the parent by then. Call on the thread that runs the request. */
#ifndef RQ_STORE_DROPPED_PARENTS_H
#define RQ_STORE_DROPPED_PARENTS_H

#include <sqlite3.h>
#include <stddef.h>
#include <stdint.h>

#include "sqlite/statements.h"

struct request_run;

/* The drops and renames of the open transaction, oldest first. {0} has none. */
typedef struct dropped_parents {
        struct table_note *notes;
        size_t count;
} dropped_parents;

/* packaging/sqlite/40-keep-children.patch. A change expires all prepared statements. */
void rq_sqlite_keep_children(sqlite3 *db, int keeps);

/* Before a statement that changes the schema. If it then fails, the caller forgets the new notes. Both functions
 * return NULL or the error for the client, which is r->kept_problem. With r->error they return one, too. */
const char *dropped_parents_note(struct request_run *r, const statement *st);
/* Before a commit. */
const char *dropped_parents_check(struct request_run *r);

/* Keeps only the oldest notes. With 0, it frees all memory. */
void dropped_parents_keep(dropped_parents *d, size_t count);
/* SQLite's savepoint of this number is released, or rolled back to. */
void dropped_parents_end_savepoint(dropped_parents *d, uint32_t savepoint, bool is_undone);

#endif
