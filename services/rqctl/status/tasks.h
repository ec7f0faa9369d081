/* The tasks that show the state of the cluster. */
#ifndef RQ_RQCTL_STATUS_TASKS_H
#define RQ_RQCTL_STATUS_TASKS_H

#include "task/control.h"

/* status.c */
void control_status(control *c, int count, char **words);

/* consistency.c */
void control_consistency(control *c, int count, char **words);

/* mirrors.c */
void control_mirrors(control *c, int count, char **words);

/* requests.c */
void control_requests(control *c, int count, char **words);
void control_cancel(control *c, int count, char **words);

#endif
