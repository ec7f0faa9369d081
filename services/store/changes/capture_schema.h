/* Records statements that change the schema or the file's header. The pre-update hook is silent about them, and about
 * the rows that CREATE TABLE ... AS SELECT makes. */
#ifndef RQ_STORE_CAPTURE_SCHEMA_H
#define RQ_STORE_CAPTURE_SCHEMA_H

#include "changes/capture.h"

/* SQLite's number of the schema as it is now. */
int64_t capture_schema_number(sqlite3 *db);
/* To be called behind a statement that may have changed the schema. before: its number until then. */
void capture_statement(capture *c, sqlite3_stmt *done, int64_t before);

/* The same for a statement that may set user_version or application_id. */
typedef struct header_values { int64_t user_version, application_id; } header_values;
header_values capture_header_values(sqlite3 *db);
void capture_header(capture *c, sqlite3 *db, header_values before);

#endif
