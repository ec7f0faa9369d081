/* ALTER TABLE t ALTER COLUMN c TO c TEXT DEFAULT 'x', which is SQL of libSQL: what a statement says, and the text of a
 * table with another definition of a column. */
#ifndef RQ_STORE_SQL_ALTER_H
#define RQ_STORE_SQL_ALTER_H

#include <stdbool.h>

#include "base/bytes.h"

/* Borrowed from the statement. Names are as they stand there, with their quotes; schema is empty if there is none. */
typedef struct sql_alter {
        rq_bytes schema, table, column;
        rq_bytes new_name;
        rq_bytes definition; /* the new one, which begins with new_name */
        bool is_closed;      /* its parentheses match, and no comma is outside of them */
        rq_bytes text;       /* the whole statement */
} sql_alter;

/* Whether the text begins with such a statement. *ret_rest: what follows it. */
bool sql_alter_read(rq_bytes sql, sql_alter *ret, rq_bytes *ret_rest);

/* What a valid statement does to a table. The names are borrowed, and have their quotes. */
typedef struct sql_table_change {
        enum { SQL_DROPS_TABLE, SQL_RENAMES_TABLE, SQL_ADDS_COLUMN } kind;
        rq_bytes table, new_name;
} sql_table_change;

/* False: it is none of these. */
bool sql_table_change_read(rq_bytes sql, sql_table_change *ret);

/* Appends a name without its quotes, and a NUL. Errors: RQ_ENOMEM. */
rq_err sql_alter_name(rq_bytes name, rq_buf *out);

/* Where the definition of a column is in CREATE TABLE t(...). column: without quotes. *ret_body: where the parenthesis
 * begins. False: it isn't there. */
bool sql_alter_find(rq_bytes create, const char *column, rq_bytes *ret_definition, size_t *ret_body);

#endif
