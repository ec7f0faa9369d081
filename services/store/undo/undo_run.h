/* Takes changes of rows back, from a file of them (proto/load_changes.h), in the transaction at hand. What others
 * have changed since stays, and is named.
 *
 * Changes are taken back from the last one to the first. So each step leads to a state that was there before, and no
 * two rows want the same place at once. Triggers and actions of foreign keys don't run, since what they did was
 * recorded, too. Virtual tables: undo_virtual.h.
 *
 * The changes of a branch are made in the same way: their opposites are taken back. But if a row would have to stay,
 * nothing is done, since the others may rely on it.
 *
 * The outcome is a function of file and database. Knows neither records nor clients. */
#ifndef RQ_STORE_UNDO_RUN_H
#define RQ_STORE_UNDO_RUN_H

#include <sqlite3.h>
#include <stdbool.h>

#include "disk/files_io.h"
#include "sqlite/writer_functions.h"
#include "undo/undo_table.h"

enum { UNDO_LISTED_MAX = 100, UNDO_NAME_BYTES = 128, UNDO_PROBLEM_BYTES = 400 };

/* A row that stayed, or, without `row`, all that the table had to take back. */
typedef struct undo_left {
        char table[UNDO_NAME_BYTES], row[UNDO_ROW_BYTES], why[UNDO_WHY_BYTES];
        uint64_t key; /* undo_table_key() */
} undo_left;

typedef struct undo_outcome {
        uint64_t done;         /* changes of rows, but for those within virtual tables */
        uint64_t left_count;
        undo_left *left;       /* the first ones, at most UNDO_LISTED_MAX; the caller frees them */
        /* If one of these is set, the caller rolls back. */
        char problem[UNDO_PROBLEM_BYTES]; /* why nothing can be taken back; "": nothing is against it */
        int code;              /* SQLite's code of a failure that no row's content explains; its words are in problem */
        rq_err error;          /* RQ_EIO, RQ_ENOMEM */
} undo_outcome;

/* Whether the file has changes to take back. */
bool undo_is_for(const files_io *io, int fd);

/* foreign_keys: whether those of the tables that were written are checked at the end. */
void undo_run(sqlite3 *db, writer_functions *functions, const files_io *io, int fd, bool foreign_keys,
              undo_outcome *ret_outcome);

#endif
