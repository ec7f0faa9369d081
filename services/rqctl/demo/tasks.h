/* The task that runs a temporary cluster on this machine. */
#ifndef RQ_RQCTL_DEMO_TASKS_H
#define RQ_RQCTL_DEMO_TASKS_H

#include "task/control.h"

/* demo.c */
void control_demo(control *c, int count, char **words);

#endif
