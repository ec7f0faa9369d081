/* The tasks that keep a local copy of a database. */
#ifndef RQ_RQCTL_MIRROR_TASKS_H
#define RQ_RQCTL_MIRROR_TASKS_H

#include "task/control.h"

/* mirror.c */
void control_mirror(control *c, int count, char **words);

/* mirror_index.c */
void control_mirror_wait(control *c, int count, char **words);
void control_mirror_status(control *c, int count, char **words);

#endif
