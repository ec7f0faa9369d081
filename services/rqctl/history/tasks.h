/* The tasks that manage history, and undo writes. */
#ifndef RQ_RQCTL_HISTORY_TASKS_H
#define RQ_RQCTL_HISTORY_TASKS_H

#include "task/control.h"

/* history.c */
void control_history_on(control *c, int count, char **words);
void control_history_off(control *c, int count, char **words);
void control_history_forget(control *c, int count, char **words);

/* requests.c */
void control_history(control *c, int count, char **words);

/* restore.c */
void control_database_restore(control *c, int count, char **words);

/* undo.c */
void control_undo(control *c, int count, char **words);

#endif
