/* The tasks that measure a node. */
#ifndef RQ_RQCTL_BENCH_TASKS_H
#define RQ_RQCTL_BENCH_TASKS_H

#include "task/control.h"

/* bench.c */
void control_bench(control *c, int count, char **words);

#endif
