/* Replaces the files of one database by a copy that was staged inside its directory. The old files need not open, and
 * other databases are untouched, also if the directory is the store's own.
 *
 *   repair/incoming/ is complete and synced -> renamed to repaired/ (the commit point) -> the old files move to aside/,
 *   and the history is deleted -> the new files move up -> repaired/ is deleted
 *
 * Each opening of the database repeats whatever is left of the steps after the commit point. Any thread may call. */
#ifndef RQ_STORE_REPAIRED_FILES_H
#define RQ_STORE_REPAIRED_FILES_H

#include "disk/state_file.h"

#define REPAIR_DIRECTORY   "repair"
#define REPAIRED_DIRECTORY "repaired"

/* Makes an empty repair/, in which set_staging.h writes incoming/. Errors: those of files_io_error(). */
rq_err repaired_files_begin(const files_io *io, int folder_fd, int *ret_staging_fd);
/* Deletes what was staged and not committed. Errors are logged. */
void repaired_files_discard(int folder_fd);

/* divergence: why a majority has refuted the old files, for the mark in aside/; NULL: none has.
 * Errors: RQ_EIO: nobody knows what the disk has, and the next start decides. After others nothing has changed. */
rq_err repaired_files_commit(const files_io *io, int folder_fd, const char *divergence);
bool repaired_files_are_committed(int folder_fd);

/* Does nothing unless a commit is unfinished. The database must be closed.
 * Errors: RQ_ENOSPC, RQ_EIO and the like; the call may be repeated. */
rq_err repaired_files_finish(const files_io *io, int folder_fd);

/* The store cannot run without an open default database. This replaces its damaged files by an empty *placeholder* at
 * the position of `state`, which must neither be served nor get entries. Errors: as above. */
#define PLACEHOLDER_MARK_NAME "placeholder"
rq_err repaired_files_make_placeholder(const files_io *io, int folder_fd, const state_file *state);
bool repaired_files_are_placeholder(int folder_fd);

#endif
