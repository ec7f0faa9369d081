/* The database that a command line names, and how it appears in URLs and in suggested commands. Pure. */
#ifndef RQ_CLIENT_CORE_DATABASE_CHOICE_H
#define RQ_CLIENT_CORE_DATABASE_CHOICE_H

#include <stdbool.h>

#include "base/bytes.h"

#define DATABASE_CHOICE_RULE "a database name has 1 to 63 of the characters a-z, 0-9, - and _"

/* An empty name means that none was chosen. Requests then have no base URL, as older nodes require. */
typedef struct database_choice { char name[64]; } database_choice;

/* False: the text is not a name that can be put in a URL. The node checks the other rules. */
bool database_choice_read(rq_bytes text, database_choice *ret_choice);

/* If the path ends in /databases/NAME, with or without slashes after it, removes that end and returns NAME, which may
 * be invalid. Otherwise returns no bytes. */
rq_bytes database_choice_take_from_path(rq_bytes *path);

/* Appends the text, with the option that chooses a database in each rqctl or rqsql command that concerns one.
 * option: "" for none. Errors: RQ_ENOMEM. */
rq_err database_choice_put_advice(const char *option, rq_bytes text, rq_buf *out);

#endif
