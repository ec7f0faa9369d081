/* Finds what a loaded schema does differently in rq than where it came from. To add a check, add a row to the table in
 * schema_checks.c. The checks have a connection of their own, and change nothing. */
#ifndef RQ_STORE_SCHEMA_CHECKS_H
#define RQ_STORE_SCHEMA_CHECKS_H

#include "load/load_warnings.h"
#include "storage/files.h"

/* path: a verified database file; NULL: the database of f. A check that fails with an error adds no warning. */
void schema_checks_run(files *f, const char *path, load_warnings *warnings);

/* Adds a warning if such a difference may be why a load has failed with this error. */
void schema_checks_explain(const char *error, load_warnings *warnings);

#endif
