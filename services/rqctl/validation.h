/* Checks that the options fit the task, before anything is asked or sent. */
#ifndef RQ_RQCTL_VALIDATION_H
#define RQ_RQCTL_VALIDATION_H

#include "task_table.h"

/* argument: the task's first one, or NULL. Reports only the first problem, and then returns false. */
bool check_usage(const control *c, const control_task *task, const char *argument);

#endif
