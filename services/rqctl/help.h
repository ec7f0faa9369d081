/* Prints --help on stdout, from the tables of tasks and options. */
#ifndef RQ_RQCTL_HELP_H
#define RQ_RQCTL_HELP_H

#include "task_table.h"

void help_print(void);

/* task: a row of task_table. */
void help_print_task(const control_task *task);

#endif
