/* Finds what tools write into a dump for a database of one's own, and what a load does in another
 * way: transactions, settings of the connection, SQLite's own tables. Only looks at the text. */
#ifndef RQ_STORE_SQL_DUMP_H
#define RQ_STORE_SQL_DUMP_H

#include <stdbool.h>

#include "base/bytes.h"

enum { SQL_LOAD_STATEMENT_BYTES_MAX = 64 * 1024 * 1024 };

typedef enum dump_part {
        DUMP_STATEMENT, /* anything else: it runs as it stands */
        DUMP_BEGIN,
        DUMP_COMMIT,
        DUMP_ROLLBACK,         /* it undoes everything: a shell ends a dump so if it met errors */
        DUMP_SETTING,          /* a pragma about how a file is kept, or how fast; it says nothing of content */
        DUMP_SCHEMA_WRITTEN,   /* PRAGMA writable_schema=OFF: from here on the virtual tables are there */
        /* The row of sqlite_schema for a virtual table. sqlite3 writes it, since the tables behind
         * the virtual one come by themselves. */
        DUMP_VIRTUAL_TABLE,
        DUMP_SEQUENCE_TABLE,   /* CREATE TABLE sqlite_sequence */
        DUMP_SEQUENCE,         /* a statement that writes into it */
        DUMP_STATISTICS_TABLE, /* CREATE TABLE sqlite_stat1 and the like */
        DUMP_STATISTICS,       /* a statement that writes into such a table */
} dump_part;

/* Both as they stand in the text, where a quote is doubled. Borrowed from the statement. */
typedef struct dump_table { rq_bytes name, sql; } dump_table;

/* statement: one statement, perhaps behind comments. level: the load's feature level. *ret_table: for
 * DUMP_VIRTUAL_TABLE the table; for DUMP_STATISTICS its name. */
dump_part sql_dump_judge(rq_bytes statement, uint32_t level, dump_table *ret_table);

/* Whether CREATE VIRTUAL TABLE makes the table of this name. Both are without doubled quotes. */
bool sql_dump_makes(rq_bytes create_virtual_table, rq_bytes name);

/* Appends a quoted text without its doubled quotes. Errors: RQ_ENOMEM. */
rq_err sql_dump_unquote(rq_bytes quoted, rq_buf *out);

#endif
