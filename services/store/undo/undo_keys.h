/* Checks foreign keys at the end of an undo or of applying a branch. */
#ifndef RQ_STORE_UNDO_KEYS_H
#define RQ_STORE_UNDO_KEYS_H

#include <sqlite3.h>
#include <stddef.h>

#include "base/bytes.h"

/* Records the violations of the keys that lead from or to one of these tables, before they are written. It leaves out
 * rows without a rowid, and those beyond the first million. The caller frees `known`. Returns SQLite's code. */
int undo_keys_survey(sqlite3 *db, const char *const *tables, size_t count, rq_buf *known);

/* Checks the same keys. A violation is ignored if it is in `known`, which may be NULL, and its row's foreign key
 * columns are unchanged. *ret_problem: the first other violation; "": there is none. Returns SQLite's code. */
int undo_keys_check(sqlite3 *db, const char *const *tables, size_t count, const rq_buf *known, char *ret_problem,
                    size_t size);

#endif
