/* Finds what a loaded schema does differently in rq than where it came from. To add a check, add a row to the table in
 * schema_checks.c. The checks have a connection of their own, and change nothing. */
#ifndef RQ_STORE_SCHEMA_CHECKS_H
#define RQ_STORE_SCHEMA_CHECKS_H

#include "load/load_warnings.h"
#include "storage/files.h"

/* Both run on the writer's thread, so the time that they spend on rows is limited. A check that fails or runs out of
 * time adds no warning. path: of a verified database file. load_ns: how long the SQL has taken that changed f. */
void schema_checks_of_file(files *f, const char *path, load_warnings *warnings);
void schema_checks_of_sql(files *f, uint64_t load_ns, load_warnings *warnings);

/* Adds a warning if such a difference may be why a load has failed with this error. db still has the load's schema. */
void schema_checks_explain(sqlite3 *db, const char *error, load_warnings *warnings);

#endif
