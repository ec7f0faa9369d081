/* See proto/backup_log.h. */
#ifndef RQ_BACKUP_LOG_COMMAND_H
#define RQ_BACKUP_LOG_COMMAND_H

int log_command(int argc, char **argv); /* returns the exit code */

#endif
