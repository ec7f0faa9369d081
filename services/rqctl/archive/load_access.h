/* rqctl load --all and --with-access: the archive's users, roles and tokens. */
#ifndef RQ_RQCTL_ARCHIVE_LOAD_ACCESS_H
#define RQ_RQCTL_ARCHIVE_LOAD_ACCESS_H

#include "archive/archive.h"
#include "task/control.h"

/* Whether --access replace was given. */
bool load_access_replaces(const control *c);

/* The sentence to append to the confirmation prompt, or "". */
const char *load_access_question(const control *c, const archive *a);

/* Unless --access replace was given, names each database of the archive on which the cluster's roles have grants that
 * they lack in the archive. It only warns. */
void load_access_warn_of_grants(control *c, const archive *a);

/* Restores them as --access says, or warns that it doesn't. has_databases: all loads have succeeded. */
void load_access(control *c, const archive *a, bool has_databases);

/* For a single archive. The first asks whether the cluster would accept its users, also if the database doesn't exist
 * yet, and the second adds them. False after a message. */
bool load_access_may_add(control *c, const archive *a);
bool load_access_add(control *c, const archive *a);

#endif
