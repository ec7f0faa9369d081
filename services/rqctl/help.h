/* Prints --help on stdout, from the tables of tasks and options. */
#ifndef RQ_RQCTL_HELP_H
#define RQ_RQCTL_HELP_H

#include "task_table.h"

void help_print(void);

/* Lists the tasks whose first word this is, such as "database". If there are none, prints nothing and returns false. */
bool help_print_subcommands(const char *word);

/* task: a row of task_table. */
void help_print_task(const control_task *task);

#endif
