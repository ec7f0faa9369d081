/* The tasks that apply schema migrations. */
#ifndef RQ_RQCTL_MIGRATE_TASKS_H
#define RQ_RQCTL_MIGRATE_TASKS_H

#include "task/control.h"

/* migrate.c */
void control_migrate(control *c, int count, char **words);

#endif
