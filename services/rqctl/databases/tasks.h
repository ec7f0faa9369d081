/* The tasks that manage databases. */
#ifndef RQ_RQCTL_DATABASES_TASKS_H
#define RQ_RQCTL_DATABASES_TASKS_H

#include "task/tasks.h"

/* databases.c */
#define CONTROL_SIZE_FORM "a size such as 500MB or 2GiB, or 0 for no limit"
/* Warns of a small number without a unit. */
bool control_read_size(const session *s, const char *text, uint64_t *ret_bytes);

#endif
