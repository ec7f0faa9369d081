/* A quick way to find out that a database is sound, indexes included. integrity_check looks each
 * row up in each index, which takes minutes for some GiB. The SQLite that is built in
 * (packaging/sqlite/10-index-sums.patch) can compare sums instead: one over the entries that the rows want, and
 * one over those that the index has. Both are made in the order of the file, side by side on
 * threads. */
#ifndef RQ_STORE_INDEX_SUMS_H
#define RQ_STORE_INDEX_SUMS_H

#include <sqlite3.h>
#include <stdatomic.h>
#include <stdbool.h>

#include "sqlite/pulse.h"

/* Opens one more connection to the same file, with the same functions and collations. NULL: it
 * can't be. Called on other threads. */
typedef sqlite3 *(*index_sums_open)(void *arg);

/* True: integrity_check would find nothing. False: nothing is known, and integrity_check has to
 * judge. *stop ends it soon, and progress is told of the other threads' work; both may be NULL. The
 * calling thread works on db, which has no statement open. If open is NULL, it works alone, and db may be in a
 * transaction. */
bool index_sums_agree(sqlite3 *db, index_sums_open open, void *open_arg, const atomic_bool *stop, pulse *progress);

#endif
