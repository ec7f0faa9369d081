/* The tasks that change the cluster's members, leader and clock. */
#ifndef RQ_RQCTL_CLUSTER_TASKS_H
#define RQ_RQCTL_CLUSTER_TASKS_H

#include "task/control.h"

/* nodes.c */
void control_nodes(control *c, int count, char **words);
void control_remove(control *c, int count, char **words);
void control_demote(control *c, int count, char **words);
void control_promote(control *c, int count, char **words);
void control_transfer(control *c, int count, char **words);
void control_drain(control *c, int count, char **words);
void control_undrain(control *c, int count, char **words);

/* clock.c */
void control_clock(control *c, int count, char **words);
void control_clock_reset(control *c, int count, char **words);
void control_clock_confirm(control *c, int count, char **words);

#endif
