/* What the commands of rqctl database share. */
#ifndef RQ_RQCTL_DATABASES_DATABASES_H
#define RQ_RQCTL_DATABASES_DATABASES_H

#include "task/reply.h"

/* Like reply_fetch(), for /databases/NAME followed by the action. A NULL body stands for the option --id. */
bool database_fetch(control *c, const char *method, const char *name, const char *action, const char *body, reply *r);

/* owner_token.c: like reply_fetch(), for the creation of a database with an owner. It repeats the request while its
 * outcome is unknown. If the response with the token was lost, it replaces that token. */
bool database_create_owned(control *c, const database_choice *database, const char *body, reply *r);

#endif
