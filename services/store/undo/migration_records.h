/* Keeps rq_migrations, the table of rqctl migrate, true to the schema. An undo reverts no schema changes, so it deletes
 * the row of a migration only if that has changed nothing but rows, and no later migration builds on it. */
#ifndef RQ_STORE_MIGRATION_RECORDS_H
#define RQ_STORE_MIGRATION_RECORDS_H

#include "undo/planning.h"

bool is_migration_table(const catalog_table *t);

/* For each schema change of the chosen requests that stays, in order. Failures go to planning_note(). */
void migration_records_note_statement(planning *p, const change_item *statement);

/* True: the step deletes a row that must stay, and the reason is written. db: with the steps so far. */
bool migration_records_keep(planning *p, sqlite3 *db, const crossing *planned, char ret_why[static UNDO_WHY_BYTES]);

#endif
