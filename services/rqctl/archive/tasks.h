/* The tasks that download, check and load backups. */
#ifndef RQ_RQCTL_ARCHIVE_TASKS_H
#define RQ_RQCTL_ARCHIVE_TASKS_H

#include "task/tasks.h"

/* copy_check.c: for session.is_damaged. */
bool control_copy_is_damaged(const char *path, rq_buf *finding);

#endif
