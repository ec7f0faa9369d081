/* Replaces all databases of the store at once, by a store directory that was staged inside it.
 *
 *   incoming/ is complete and synced -> renamed to installing/ (the commit point) -> the old files are removed ->
 *   the new ones are moved up -> installing/ is deleted
 *
 * A start deletes incoming/, and repeats whatever is left of the steps after the commit point. Any thread may call. */
#ifndef RQ_STORE_INCOMING_H
#define RQ_STORE_INCOMING_H

#include "disk/files_io.h"

#define INCOMING_DIRECTORY   "incoming"
#define INSTALLING_DIRECTORY "installing"

/* Deletes what was staged and not committed. Errors are logged. */
void incoming_discard(int folder_fd);

/* Errors: RQ_EIO: nobody knows what the disk has, and the next start decides. After others nothing has changed. */
rq_err incoming_commit(const files_io *io, int folder_fd);

/* Does nothing unless a commit is unfinished. No database may be open.
 * Errors: RQ_EIO and the like; the call may be repeated. */
rq_err incoming_finish(const files_io *io, int folder_fd);

#endif
