/* Keeps vectors of the wrong type or size out of indexed columns, on the writer's connection
 * (docs/internals/determinism.md#vectors).
 *
 * A vector index is empty, so SQLite checks nothing. The guard watches the rows that a statement writes, and judges
 * them when the statement has ended. The caller undoes a statement that the guard refuses. Rows that the statement does
 * not touch are never checked: a database from an earlier release may hold such rows. */
#ifndef RQ_STORE_VECTOR_GUARD_H
#define RQ_STORE_VECTOR_GUARD_H

#include "sqlite/row_hook.h"
#include "sqlite/statements.h"
#include "sqlite/vector_index.h"

typedef enum vector_watch {
        VECTOR_WATCH_NOTHING,
        VECTOR_WATCH_ROWS,    /* the rows that are inserted or updated */
        VECTOR_WATCH_INDEXES, /* all rows of an index that is new, or whose column gets another type */
} vector_watch;

/* Starts as all zeros, except for db. It must stay at its address. */
typedef struct vector_guard {
        sqlite3 *db;
        bool is_on; /* from SQL_RULES_0_4 on; may be set between statements */
        char problem[VECTOR_INDEX_PROBLEM_BYTES];
        /* private */
        vector_watch watch;
        int code;            /* of a failure since vector_guard_begin() */
        sqlite3_stmt *probe; /* SQLite prepares it again whenever the schema has changed */
        bool is_current;
        struct guarded_index *indexes;
        size_t count;
        row_hook hook;
} vector_guard;

vector_watch vector_watch_of(const statement *st);

/* Whether the schema may have an index to enforce. */
bool vector_guard_is_needed(vector_guard *g);

/* Call it before the statement runs, and one of the next two functions afterwards. */
void vector_guard_begin(vector_guard *g, vector_watch watch);

/* The statement has succeeded. Returns SQLITE_OK, SQLITE_ERROR for a wrong vector, or the code of another failure.
 * g->problem then has the message. */
int vector_guard_end(vector_guard *g);

/* The statement has failed. Runs no SQL, so the connection's error stays. Returns whether the rows that OR FAIL keeps
 * may include a wrong vector. */
bool vector_guard_cancel(vector_guard *g);

/* Call it before the connection is closed. */
void vector_guard_done(vector_guard *g);

#endif
