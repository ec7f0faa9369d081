/* Restores by hand: "rqd restore" makes a database file, or the folder of a node that doesn't run;
 * "rqd verify-backup" proves a backup. Programs of their own: they read the configuration of backups, not that of a
 * node. */
#ifndef RQ_BACKUP_COMMAND_H
#define RQ_BACKUP_COMMAND_H

#include <stdbool.h>

bool restore_is_command(const char *word);

/* argv[1] is that word. Returns the exit code: 0, 1 (it failed), 78 (the command line or the file is wrong). */
int restore_command(int argc, char **argv);

#endif
