/* Recognizes the statements that create, drop or rename a table or a column. The statement is known to be valid. */
#ifndef RQ_STORE_SQL_DDL_H
#define RQ_STORE_SQL_DDL_H

#include "base/bytes.h"

/* A dump of a past state begins its CREATE statements with this, the state's index and the end of the comment. SQLite
 * doesn't store the comment. It tells an undo that the table is a restored one, and not another of the same name. */
#define SQL_DDL_AS_OF "CREATE /* as of request "

typedef enum sql_ddl_kind {
        DDL_OTHER,
        DDL_CREATE_TABLE,
        DDL_DROP_TABLE,
        DDL_RENAME_TABLE,  /* to new_name */
        DDL_ADD_COLUMN,
        DDL_DROP_COLUMN,
        DDL_RENAME_COLUMN, /* to new_name */
} sql_ddl_kind;

/* The names are unquoted. Those that the kind doesn't have are NULL. */
typedef struct sql_ddl {
        sql_ddl_kind kind;
        char *table, *column, *new_name;
        uint64_t as_of; /* of a CREATE with SQL_DDL_AS_OF; else 0 */
        size_t columns_at; /* in the SQL, for sql_ddl_next_column(); 0: it is no CREATE TABLE with a list of columns */
} sql_ddl;

/* Errors: RQ_ENOMEM. Call sql_ddl_done() after a failure, too. */
rq_err sql_ddl_read(rq_bytes sql, sql_ddl *ret_ddl);
void sql_ddl_done(sql_ddl *ddl);

/* Puts the name of the next column of a CREATE TABLE into ddl->column. Errors: RQ_ENOENT after the last, RQ_ENOMEM. */
rq_err sql_ddl_next_column(rq_bytes sql, sql_ddl *ddl);

/* The table or view that a CREATE, ALTER or DROP concerns; for CREATE INDEX and CREATE TRIGGER, the one after ON.
 * *ret_name is the caller's. NULL: the statement doesn't name it, or is CREATE TABLE ... AS. Errors: RQ_ENOMEM. */
rq_err sql_ddl_read_subject(rq_bytes sql, char **ret_name);

/* Whether the name occurs in the SQL as a word or in quotes. Errors: RQ_ENOMEM. */
rq_err sql_ddl_mentions(rq_bytes sql, const char *name, bool *ret_found);

/* Reads the name or string at *at, which moves past it, and removes its quotes. NULL: out of memory. */
char *sql_ddl_read_name(rq_bytes sql, size_t *at);

#endif
