/* The tasks that manage access control. */
#ifndef RQ_RQCTL_ACCESS_TASKS_H
#define RQ_RQCTL_ACCESS_TASKS_H

#include "task/tasks.h"

/* access.c. An ignored option must not leave a credential with more rights or a longer life than was meant. Returns the
 * message for such an option, or for a missing one; otherwise NULL. */
const char *control_misused_access_option(const control *c, control_run run);

/* roles.c. first: an object with "permissions" and "grants"; those after it are shown, too. */
void control_show_rights(control *c, const json_value *first, bool are_roles);

/* passwords.c */
/* From the terminal, twice; or the first line of stdin. The caller wipes and frees it. NULL after a message. */
char *control_read_password(control *c);

#endif
