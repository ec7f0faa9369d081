/* The tasks that run other programs on this machine. */
#ifndef RQ_RQCTL_HOST_TASKS_H
#define RQ_RQCTL_HOST_TASKS_H

#include "task/control.h"

/* host.c */
void control_logs(control *c, int count, char **words);
void control_doctor(control *c, int count, char **words);
void control_bundle(control *c, int count, char **words);
void control_restore(control *c, int count, char **words);
void control_recover(control *c, int count, char **words);
void control_rebuild(control *c, int count, char **words);

#endif
