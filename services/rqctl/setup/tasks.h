/* The tasks that create and install the files of nodes. */
#ifndef RQ_RQCTL_SETUP_TASKS_H
#define RQ_RQCTL_SETUP_TASKS_H

#include "task/control.h"

/* install.c */
void control_install(control *c, int count, char **words);

/* start_stop.c */
void control_start(control *c, int count, char **words);
void control_stop(control *c, int count, char **words);

/* renewal.c */
void control_renew(control *c, int count, char **words);

/* new_cluster.c */
void control_init(control *c, int count, char **words);
void control_add(control *c, int count, char **words);

#endif
