/* rqctl backup --with-access: who has access to the database, but is not in its archive. */
#ifndef RQ_RQCTL_ARCHIVE_LEFT_BEHIND_H
#define RQ_RQCTL_ARCHIVE_LEFT_BEHIND_H

#include "archive/archive.h"
#include "task/control.h"

/* Names the cluster's roles, users and JWT keys that have grants on the database of a single archive, and that the
 * archive lacks. The archive itself must not name them. It only warns. */
void left_behind_warn(control *c, const archive *a);

#endif
