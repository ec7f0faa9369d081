/* The tables of a schema that declare foreign keys, whether they are enforced or not. */
#ifndef RQ_STORE_DECLARED_KEYS_H
#define RQ_STORE_DECLARED_KEYS_H

#include <sqlite3.h>

/* Selects their names. */
#define DECLARED_KEYS_TABLES_SQL                                                                                       \
        "SELECT s.name FROM main.sqlite_schema s WHERE s.type = 'table' AND s.rootpage > 0 AND "                       \
        "instr(upper(s.sql), 'REFERENCES') AND EXISTS (SELECT 1 FROM pragma_foreign_key_list(s.name, 'main'))"

/* Returns their number, or -1 after an error. */
int declared_keys_count_tables(sqlite3 *db);

#endif
