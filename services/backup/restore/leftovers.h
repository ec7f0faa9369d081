/* A command's unfinished files are deleted when the command is killed, even by SIGKILL: a process of its own waits for
 * that. The names of all such files and folders end in "PID-XXXXXX", with the command's pid. */
#ifndef RQ_BACKUP_LEFTOVERS_H
#define RQ_BACKUP_LEFTOVERS_H

#include <stddef.h>

/* beginnings: of their paths, before the pid, such as "/srv/new.db.part-". To be called before the command has opened
 * anything, since that process would hold it, too. If it can't be done, a command that is killed leaves what it has
 * made. */
void leftovers_watch(const char *const *beginnings, size_t count);

#endif
