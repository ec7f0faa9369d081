/* Tries steps on a private copy of the database. Only SQLite knows whether a step violates a constraint, and only the
 * data shows what a rebuild has done to a row. */
#ifndef RQ_STORE_TRIAL_H
#define RQ_STORE_TRIAL_H

#include "storage/files.h"
#include "undo/effects.h"
#include "undo/plan_run.h"
#include "undo/plan_writer.h"

typedef struct trial trial;

/* On the database as it is now. Failures go to planning_note(). NULL: there was one. */
trial *trial_new(files *f, effects *e);
trial *trial_free(trial *t);
sqlite3 *trial_connection(const trial *t);
/* Takes all steps back. */
void trial_restart(trial *t);

/* Returns SQLITE_OK, SQLITE_NOTFOUND or the extended code of an error, whose message is on the connection. */
int trial_make(trial *t, const step *s);

/* Takes all steps back, and executes a complete plan as the log would. The caller frees the outcome's lists. */
void trial_run_plan(trial *t, int fd, undo_outcome *ret_outcome);

/* A column of the current row. It borrows from the statement. */
change_cell trial_read_cell(sqlite3_stmt *row, int at);

/* Whether a row has the key that this child refers to. */
bool trial_has_parent(trial *t, const catalog_link *link, const change_cell *child);

typedef enum equal_search { EQUAL_FOUND, EQUAL_NONE, EQUAL_AMBIGUOUS } equal_search;

/* Finds a row without a key by its content. Each row is found once, unless trial_add_equal() adds it again. */
equal_search trial_find_equal(trial *t, const row_change *c, int64_t *ret_rowid);
void trial_add_equal(trial *t, const catalog_table *table, uint64_t identity, int64_t rowid);

#endif
