/* Puts a backup plan on the machine of a packaged node, through ssh. Functions that return false have printed a
 * message. */
#ifndef RQ_RQCTL_SETUP_BACKUP_MACHINE_H
#define RQ_RQCTL_SETUP_BACKUP_MACHINE_H

#include "setup/backup_plan.h"
#include "task/control.h"

/* Changes nothing. It is an error if the machine has backup settings that rqctl has not written. */
bool backup_machine_inspect(control *c, const backup_plan *plan, const cluster_member *node, bool *ret_is_current);

/* Creates the plan's directory on each node's machine, and checks that rq-backup there can read what it writes on the
 * machine of `writer`. */
bool backup_machine_share(control *c, const backup_plan *plan, const cluster_member *writer,
                          const cluster_member *const *nodes, size_t count);

/* Installs the files, keeps a copy of the earlier ones, and restarts only rq-backup. */
bool backup_machine_install(control *c, const backup_plan *plan, const cluster_member *node);

bool backup_machine_restart_node(control *c, const cluster_member *node);

#endif
