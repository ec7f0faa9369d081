/* The tasks that manage databases. */
#ifndef RQ_RQCTL_DATABASES_TASKS_H
#define RQ_RQCTL_DATABASES_TASKS_H

#include "task/control.h"

/* databases.c */
#define CONTROL_SIZE_FORM "a size such as 500MB or 2GiB, or 0 for no limit"
/* Warns of a small number without a unit. */
bool control_read_size(const session *s, const char *text, uint64_t *ret_bytes);
void control_database_list(control *c, int count, char **words);
void control_database_create(control *c, int count, char **words);
void control_database_fork(control *c, int count, char **words);
void control_database_limit(control *c, int count, char **words);
void control_database_transactions(control *c, int count, char **words);
void control_database_switch(control *c, int count, char **words); /* words[0] ends the route of the setting */
void control_database_undrop(control *c, int count, char **words);

/* offboarding.c */
void control_database_drop(control *c, int count, char **words);
void control_database_purge(control *c, int count, char **words);

/* usage.c */
void control_database_usage(control *c, int count, char **words);

/* foreign_keys.c */
void control_foreign_keys(control *c, int count, char **words);
void control_foreign_keys_on(control *c, int count, char **words);
void control_foreign_keys_off(control *c, int count, char **words);
void control_foreign_keys_check(control *c, int count, char **words);

/* database_urls.c */
void control_database_urls(control *c, int count, char **words);

#endif
