/* The tasks that manage access control. */
#ifndef RQ_RQCTL_ACCESS_TASKS_H
#define RQ_RQCTL_ACCESS_TASKS_H

#include "task/control.h"

/* access.c. An ignored option must not leave a credential with more rights or a longer life than was meant. Returns the
 * message for such an option, or for a missing one; otherwise NULL. */
const char *control_misused_access_option(const control *c, control_run run);
void control_access_enable(control *c, int count, char **words);
void control_access_disable(control *c, int count, char **words);
void control_access_status(control *c, int count, char **words);
void control_access_check(control *c, int count, char **words);
void control_access_export(control *c, int count, char **words);
void control_access_diff(control *c, int count, char **words);
void control_access_import(control *c, int count, char **words);
void control_whoami(control *c, int count, char **words);

/* roles.c. first: an object with "permissions" and "grants"; those after it are shown, too. */
void control_show_rights(control *c, const json_value *first, bool are_roles);
void control_role_list(control *c, int count, char **words);
void control_role_create(control *c, int count, char **words);
void control_role_drop(control *c, int count, char **words);
void control_grant(control *c, int count, char **words);
void control_revoke(control *c, int count, char **words);

/* credentials.c */
void control_user_list(control *c, int count, char **words);
void control_user_create(control *c, int count, char **words);
void control_user_roles(control *c, int count, char **words);
void control_user_password(control *c, int count, char **words);
void control_user_drop(control *c, int count, char **words);
void control_token_list(control *c, int count, char **words);
void control_token_create(control *c, int count, char **words);
void control_token_revoke(control *c, int count, char **words);
void control_key_list(control *c, int count, char **words);
void control_key_add(control *c, int count, char **words);
void control_key_revoke(control *c, int count, char **words);
void control_key_remove(control *c, int count, char **words);

/* passwords.c */
/* From the terminal, twice; or the first line of stdin. The caller wipes and frees it. NULL after a message. */
char *control_read_password(control *c);
void control_hash_password(control *c, int count, char **words);

#endif
