/* A table of today, on which changes that were recorded with some columns are taken back. Each row is looked at before:
 * what isn't as the change has left it stays. Part of undo_run.
 *
 * Rows are found by their rowid, or by the primary key where there is none. Columns that the table has lost since are
 * passed over, new ones keep what they have, and generated ones are computed. */
#ifndef RQ_STORE_UNDO_TABLE_H
#define RQ_STORE_UNDO_TABLE_H

#include <sqlite3.h>
#include <stdbool.h>

#include "base/table.h"
#include "changes/change_walk.h"
#include "sqlite/writer_functions.h"
#include "undo/undo_outcome.h"

typedef struct undo_table undo_table;

/* described: as the changes describe it; piece: where. db and functions are the writer's. *ret_table always has one, on
 * which undo_table_problem() tells why nothing can be taken back. Returns SQLite's code. */
int undo_table_new(sqlite3 *db, writer_functions *functions, rq_bytes piece, const change_table *described,
                   undo_table **ret_table);
undo_table *undo_table_free(undo_table *t); /* accepts NULL, returns NULL */

/* Whether it was made for this description. */
bool undo_table_is_for(const undo_table *t, rq_bytes piece, const change_table *described);
const char *undo_table_name(const undo_table *t);
/* NULL: it can be used. */
const char *undo_table_problem(const undo_table *t);

typedef enum undo_result {
        UNDO_DONE,
        UNDO_WAS_SO,    /* all is as before the change already */
        UNDO_LEFT,      /* others have changed the row since, or its place is taken: undo_table_why() */
        UNDO_IN_PART,   /* likewise, but some of its columns were taken back */
        UNDO_MOVED,     /* the row is back with another rowid, which is no column of the table */
        UNDO_FAILED,    /* undo_table_code() is SQLite's code */
        UNDO_DAMAGED,   /* the bytes are no change */
        UNDO_NO_MEMORY,
} undo_result;

/* kept: what has to stay, as others have made it. This adds to it, and earlier changes of the same rows heed it. The
 * same table is to be given for all changes, which come from the last one on. */
undo_result undo_table_take_back(undo_table *t, rq_bytes piece, const change_item *item, rq_table *kept);

/* Chooses the row of this change as it was before. *ret_later: undo_table_key() of it behind the change. False: the
 * bytes are no change. */
bool undo_table_choose(undo_table *t, rq_bytes piece, const change_item *item, uint64_t *ret_later);
/* Whether it is so now: UNDO_WAS_SO, else UNDO_LEFT. */
undo_result undo_table_look(undo_table *t, const change_item *item);

const char *undo_table_why(const undo_table *t);
int undo_table_code(const undo_table *t);
/* The row at hand for people, and as a number that no other row of any table has. */
void undo_table_row(const undo_table *t, char ret_row[static UNDO_ROW_BYTES]);
uint64_t undo_table_key(const undo_table *t);

#endif
