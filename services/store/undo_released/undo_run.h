/* The undo of version 0.3, which runs only for log entries of that version. Its outcomes must never change.
 *
 * Takes changes of rows back, from a file of them (proto/load_changes.h), in the transaction at hand. What others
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
#include "undo/undo_outcome.h"

/* Whether the file has changes to take back. */
bool undo_is_for(const files_io *io, int fd);

/* foreign_keys: whether those of the tables that were written are checked at the end. */
void undo_run(sqlite3 *db, writer_functions *functions, const files_io *io, int fd, bool foreign_keys,
              undo_outcome *ret_outcome);

#endif
