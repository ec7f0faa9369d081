/* Checks the -wal and -journal files of a user's SQLite file. SQLite finds them by name only, so it applies them to
 * whatever file has the database's name. Blocks. Don't call these for a database that this process has open: closing
 * a file releases the process's locks on it. */
#ifndef RQ_BASE_SQLITE_FILE_H
#define RQ_BASE_SQLITE_FILE_H

#include "base/bytes.h"
#include "base/err.h"

/* Whether the file is complete by itself, or is no SQLite database. It is not if a WAL or journal may hold recent
 * commits or an unfinished transaction. Errors: RQ_EBUSY, with a sentence; RQ_ENOMEM. */
rq_err sqlite_file_check_complete(const char *name, rq_buf *problem);

/* Whether a new database can get this name, which may exist. It cannot if a WAL or journal has content, or is in use.
 * Nothing is deleted: a WAL may have the only copy of a commit. Errors: RQ_EEXIST, with a sentence; RQ_ENOMEM. */
rq_err sqlite_file_check_replaceable(const char *name, rq_buf *problem);

#endif
