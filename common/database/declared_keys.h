/* The foreign keys that a schema declares, whether they are enforced or not. Reads no rows. Any thread may call. */
#ifndef RQ_DATABASE_DECLARED_KEYS_H
#define RQ_DATABASE_DECLARED_KEYS_H

#include <sqlite3.h>

/* Selects the names of the tables that declare one. It avoids rootpage, which the writer reads as NULL. */
#define DECLARED_KEYS_TABLES_SQL                                                                                       \
        "SELECT s.name FROM main.sqlite_schema s WHERE s.type = 'table' AND instr(upper(s.sql), 'REFERENCES') AND "    \
        "EXISTS (SELECT 1 FROM pragma_foreign_key_list(s.name, 'main'))"

/* Returns their number, or -1 after an error. */
int declared_keys_count_tables(sqlite3 *db);

enum { DECLARED_KEYS_TEXT_BYTES = 200 };

/* Says why no row can be written to this table while foreign keys are enforced: a parent table is missing, or a parent
 * key is missing or not unique. "": its keys can work. Returns SQLite's primary result code. */
int declared_keys_find_fault(sqlite3 *db, const char *table, char ret_fault[static DECLARED_KEYS_TEXT_BYTES]);

/* Counts tables. The texts describe the last table of each kind in the schema, which is the newest. */
typedef struct declared_keys {
        int cascading_count; /* with CASCADE, SET NULL or SET DEFAULT */
        int faulty_count;
        char cascading_table[DECLARED_KEYS_TEXT_BYTES], fault[DECLARED_KEYS_TEXT_BYTES];
} declared_keys;

/* Returns SQLite's primary result code. */
int declared_keys_survey(sqlite3 *db, declared_keys *ret_keys);

#endif
