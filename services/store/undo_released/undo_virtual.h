/* Virtual tables keep their rows in tables of their own, whose changes are recorded. These are taken back all, or, if
 * others have written to them since, not at all: half an index is worse than an old one. A full-text index is then
 * built anew from its rows. Part of undo_run. */
#ifndef RQ_STORE_UNDO_VIRTUAL_H
#define RQ_STORE_UNDO_VIRTUAL_H

#include <sqlite3.h>
#include <stdbool.h>

#include "undo_released/undo_table.h"

/* The virtual table that keeps data in a table of this name. */
typedef struct undo_owner {
        char *name;       /* NULL: there is none any more. The caller frees it */
        bool is_exact;    /* what others have written can't escape whoever looks at the rows that a change has written.
                           * Not so for FTS3 and FTS4, whose pieces have numbers without gaps */
        bool is_text;     /* FTS3 to FTS5: it can be built anew */
        bool is_content;  /* the table has the rows from which that is done */
} undo_owner;

/* Returns SQLite's code. */
int undo_virtual_owner(sqlite3 *db, const char *table, undo_owner *ret_owner);

/* Builds a full-text index anew. Returns SQLite's code: SQLITE_ERROR if it has no rows of its own to do it from. */
int undo_virtual_rebuild(sqlite3 *db, const char *name);

#endif
