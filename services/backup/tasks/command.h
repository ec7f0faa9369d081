/* Does a task of rqctl backups (proto/backup_task.h). */
#ifndef RQ_BACKUP_TASKS_COMMAND_H
#define RQ_BACKUP_TASKS_COMMAND_H

/* argv[0] is the request, and the node's flags follow. Returns the exit code. */
int task_command(int argc, char **argv);

#endif
