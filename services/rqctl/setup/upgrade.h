/* rqctl install --upgrade: replaces the one file on the machines that rqctl install has copied it to. */
#ifndef RQ_RQCTL_SETUP_UPGRADE_H
#define RQ_RQCTL_SETUP_UPGRADE_H

#include "setup/machine.h"

/* Inspects the machine, and chooses its program. Changes nothing. False after a message. */
bool upgrade_check(control *c, machine *m, const machine_programs *programs);

/* The machines have passed that check. is_named: the user has named exactly one node, which then need not be healthy
 * beforehand. */
void upgrade_run(control *c, const cluster_members *members, const machine *machines, size_t count, bool is_named);

#endif
