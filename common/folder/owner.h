/* For commands that change the files of a stopped service. */
#ifndef RQ_FOLDER_OWNER_H
#define RQ_FOLDER_OWNER_H

#include "base/err.h"

/* As root, becomes the user that owns the directory, since the service couldn't open files that root creates there.
 * Errors were logged. */
rq_err rq_become_owner(int dir_fd, const char *dir_path);

#endif
