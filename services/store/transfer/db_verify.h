/* Tells whether a file that somebody sent is a whole, sound SQLite database, so that it may replace
 * ours. The file counts as hostile until then. The verdict is a function of the bytes and the rules
 * alone, so that it is the same on all nodes. Synchronous. */
#ifndef RQ_STORE_DB_VERIFY_H
#define RQ_STORE_DB_VERIFY_H

#include <stdatomic.h>
#include <stdbool.h>

#include "base/bytes.h"
#include "base/err.h"
#include "sqlite/pulse.h"

/* *ret_problem "": the file may be used. Else one sentence says why not. The result is RQ_OK in
 * both cases, and the file is marked as of rollback mode. fd and path are of the same file.
 * Errors: RQ_EIO, RQ_ENOMEM, RQ_ENOSPC: trouble of this machine. Nothing is known of the file then.
 * After such an error in a rebuild of indexes the file is unlinked, and every later call gives RQ_EIO. */
enum { DB_VERIFY_PROBLEM_BYTES = 256 };
struct extensions;
typedef struct db_verify_rules {
        const struct extensions *extensions; /* whose functions and collations the schema may use; or NULL */
        bool any_function; /* an index may use every function, not only those that SQLite calls innocuous */
        bool any_rowid;    /* the largest rowid may be used, also in a table without AUTOINCREMENT (hazard 8) */
        /* Indexes on expressions may be built anew. Another version of SQLite made them, and its
         * functions gave other answers. */
        bool may_rebuild;
        bool any_column;   /* a virtual generated column may fail for some row. All indexes are then rebuilt */
        bool bundled_functions; /* the schema may use those of sqlite/bundled_functions.h */
        bool corrected_regexp;  /* REGEXP has the results of SQL_RULES_0_6, and a partial index may be rebuilt */
        const atomic_bool *stop; /* true ends the check soon, with RQ_ECANCELED; or NULL */
        pulse *pulse;            /* is told of the check's progress; or NULL */
} db_verify_rules;
rq_err db_verify(int fd, const char *path, const db_verify_rules *rules,
                 char ret_problem[static DB_VERIFY_PROBLEM_BYTES]);

#endif
