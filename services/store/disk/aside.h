/* Keeps a database that can't be used, out of the way. Its files go to a folder beside them. So the
 * node can begin with an empty database and be seeded anew, and somebody can look at what happened.
 * Each time they get a place of their own. */
#ifndef RQ_STORE_ASIDE_H
#define RQ_STORE_ASIDE_H

#include <stdbool.h>

#include "base/bytes.h"
#include "base/err.h"
#include "folder/aside.h"

#define ASIDE_MARK_NAME   "diverged"

/* Notes that the database here is to be moved aside at the next start, and why. Durable on return.
 * On a full disk the reason is left out. Errors: RQ_EIO, RQ_ENOSPC and the like: it may be noted
 * all the same. */
rq_err aside_mark(int folder_fd, rq_bytes reason);
/* Whether that is noted. ret_reason: the reason is appended, as far as it can be read. */
bool aside_is_marked(int folder_fd, rq_buf *ret_reason);

/* Whether a database that was so marked went aside in the last 7 days, and nobody has deleted it
 * since. */
bool aside_has_marked(int folder_fd);

bool aside_is_there(int folder_fd);

/* Deletes what was set aside before the past was forgotten, or before cutoff_us, as in rq_aside_limit.
 * The mark stays. */
void aside_forget(int folder_fd, const char *path, uint64_t forgotten_us, uint64_t cutoff_us);

/* The files of one database, followed by NULL. */
extern const char *const aside_own_names[];

/* Moves whatever there is of the files of all databases. None of them may be open. It may be repeated
 * after a crash that cut it short. ret_place: where the files are, "aside/2". Errors: RQ_EIO and
 * the like. */
rq_err aside_move(int folder_fd, char ret_place[static RQ_ASIDE_PLACE_BYTES]);
/* The same for one database's own files. divergence: the reason for a mark next to them; empty: they get none. */
rq_err aside_move_own(int folder_fd, rq_bytes divergence);

#endif
