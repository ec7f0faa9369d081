/* The step of rqctl install that gives the directory's backup plan to the nodes (docs/internals/packaging.md). */
#ifndef RQ_RQCTL_SETUP_BACKUP_SETUP_H
#define RQ_RQCTL_SETUP_BACKUP_SETUP_H

#include "setup/cluster_directory.h"
#include "task/control.h"

/* nodes: those members that the command is for; they are ready. Does nothing if rqctl init --backup has not run. A node
 * that runs without backups is restarted, one at a time. If all voters are among the nodes, a new plan is tested with
 * a backup. Every step can be repeated. */
void backup_setup_apply(control *c, const cluster_members *members, const cluster_member *const *nodes, size_t count);

#endif
