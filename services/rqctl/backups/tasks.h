/* The tasks that list, make, verify and restore automatic backups. */
#ifndef RQ_RQCTL_BACKUPS_TASKS_H
#define RQ_RQCTL_BACKUPS_TASKS_H

#include "task/tasks.h"

/* The message for options of these tasks that don't fit together, or NULL. */
const char *control_misused_backups_option(const control *c, control_run run);

#endif
