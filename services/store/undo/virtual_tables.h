/* Keeps virtual tables consistent with a plan.
 *
 * Their shadow tables have recorded changes like any table. These are patched either completely or not at all, since a
 * partly patched index is corrupt. In the second case, the rows of a full-text table are patched and its index is
 * rebuilt. So is an index over external content that the plan writes. Any other virtual table that may no longer match
 * is reported. */
#ifndef RQ_STORE_VIRTUAL_TABLES_H
#define RQ_STORE_VIRTUAL_TABLES_H

#include "undo/plan_writer.h"

/* Before the first attempt: decides for which ones an exact patch is tried. */
void virtual_tables_begin(planning *p, sqlite3 *db);
/* Whether the steps of this shadow table count. */
bool virtual_tables_patch(const planning *p, const catalog_table *shadow);
/* After the last attempt. */
void virtual_tables_finish(planning *p, sqlite3 *db, plan_writer *script);

#endif
