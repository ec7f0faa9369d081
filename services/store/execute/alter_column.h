/* ALTER TABLE t ALTER COLUMN c TO c TEXT DEFAULT 'x', as libSQL has it: the text of the schema is changed, and the
 * table stays where it is. Every row keeps its value, converted to the new type as by INSERT. If a row violates the new
 * definition, the statement fails. Entries below SQL_RULES_0_7 keep the outcomes of version 0.6, even wrong ones. */
#ifndef RQ_STORE_ALTER_COLUMN_H
#define RQ_STORE_ALTER_COLUMN_H

#include "core/sql_alter.h"
#include "execute/applier_entry.h"

enum { ALTER_PROBLEM_BYTES = 400 };

/* Within a transaction; the caller undoes it if it fails, and drops its prepared statements before and after. Returns
 * SQLITE_OK, or an extended code of SQLite, and then the cause. */
int alter_column(entry_context *c, const sql_alter *alter, char problem[static ALTER_PROBLEM_BYTES]);

/* After a statement has succeeded. Refuses ADD COLUMN if existing rows get a default that their REAL column rounds:
 * SQLite would later corrupt an index on it. Returns as above. */
int alter_check_added_column(entry_context *c, rq_bytes sql, char problem[static ALTER_PROBLEM_BYTES]);

#endif
