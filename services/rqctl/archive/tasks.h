/* The tasks that download, check and load backups. */
#ifndef RQ_RQCTL_ARCHIVE_TASKS_H
#define RQ_RQCTL_ARCHIVE_TASKS_H

#include "task/control.h"

/* backup_all.c, load_all.c */
void control_backup_all(control *c, int count, char **words);
void control_load_all(control *c, int count, char **words);

/* copy_check.c: for session.is_damaged. */
bool control_copy_is_damaged(const char *path, rq_buf *finding);

#endif
