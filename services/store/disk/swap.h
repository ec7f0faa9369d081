/* Replaces the whole database by a staged file (hazard 17): a snapshot that came from another node,
 * a binary load, a VACUUM. The same steps finish a swap at once and after a crash:
 *
 *   staged file and its sums complete and synced -> intent {swap, position, facts of the file},
 *   synced -> rename both -> sync folder -> WAL emptied -> *state*
 *
 * How to do a swap:
 *   1. Write the new database to SWAP_FILE_NAME in the store's folder. There is one at a time:
 *      whoever stages a file owns the name until the swap is done. A crash before step 2 leaves
 *      a file that the next start deletes.
 *   2. Call files_swap() on the writer's thread, while no transaction or statement is open. From
 *      its success on, the old files take no commit and no checkpoint. Readers are still served
 *      from them.
 *   3. The loop ends readers and writer, frees the files and opens them anew. Recovery does the
 *      rest, so that there is one way only. registry/slot.c does that after a load, and
 *      snapshots/replace.c after a snapshot.
 * If step 2 fails, nothing has changed. */
#ifndef RQ_STORE_SWAP_H
#define RQ_STORE_SWAP_H

#include "base/bytes.h"
#include "base/err.h"
#include "disk/database_file.h"
#include "disk/files_io.h"
#include "disk/state_file.h"

#define SWAP_FILE_NAME "db.sqlite.swap"

/* Checks that a staged file is a SQLite database (core/database_header.h), and as large as its
 * header says. Puts page 1 into rollback mode, as it is on disk, and syncs file and folder. The
 * content behind page 1 isn't looked at. *ret_problem: one sentence.
 * Errors: RQ_ECORRUPT (no such database), RQ_ENOENT, RQ_EIO, RQ_ENOSPC, RQ_ENOMEM. */
rq_err swap_prepare(const files_io *io, int folder_fd, database_facts *ret_facts, rq_buf *ret_problem);

/* Writes the sums of the prepared file, durably. *ret_id is for the intent. Errors: RQ_EIO, RQ_ENOSPC, RQ_ENOMEM. */
rq_err swap_write_sums(const files_io *io, int folder_fd, const database_facts *facts, uint64_t *ret_id);

/* Makes the prepared file the database of a directory that has none yet: writes its sums, an empty intent, and last
 * *state*, in which it sets the sums. state->database must be the file's facts. Errors: as above. */
rq_err swap_into_empty(const files_io *io, int folder_fd, state_file *state);

/* Deletes a staged file that no intent names, and its sums. Errors are logged. */
void swap_discard(const files_io *io, int folder_fd);

/* Puts the file with these facts in the place of the database. It is the staged file, which is
 * renamed now, or the database itself, if it was renamed before. Its sums follow it. Then syncs the folder.
 * database_fd is open for DATABASE_FILE_NAME; if the file was renamed now, a descriptor of the new one replaces it.
 * Errors: RQ_EDIVERGED (neither file has these facts), RQ_EIO. */
rq_err swap_finish(const files_io *io, int folder_fd, const database_facts *facts, int *database_fd);

#endif
