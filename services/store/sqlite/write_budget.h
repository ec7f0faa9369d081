/* Bounds the bytes that one write of a database with a size limit stores and sorts. The count is the same on all nodes
 * (docs/internals/databases.md#write-budget, packaging/sqlite/39-write-budget.patch). Used by the connection's
 * thread. */
#ifndef RQ_STORE_WRITE_BUDGET_H
#define RQ_STORE_WRITE_BUDGET_H

#include <sqlite3.h>
#include <stdbool.h>
#include <stdint.h>

/* Outcomes of log entries depend on these, so a change needs a new feature level. */
enum { WRITE_BUDGET_FACTOR = 4, WRITE_BUDGET_EXTRA_BYTES = 16 * 1024 * 1024 };

extern const char write_budget_text[];

/* {0} has no limit. The first four members are those of RqWriteBudget in the patch. */
typedef struct write_budget {
        int64_t bytes_max;      /* 0: nothing is counted */
        int64_t stored_bytes;   /* in tables and indexes, by the request so far */
        int64_t temporary_bytes; /* in sorters and ephemeral tables, now */
        int is_exceeded;        /* by the last statement, which then fails with SQLITE_TOOBIG */

        int64_t stored_before;  /* the last statement */
        bool was_exceeded;      /* by any statement; the caller resets it */
} write_budget;

/* Sets the budget from the database's size limit (0: none) and its size, whichever is larger. */
void write_budget_set(write_budget *b, uint64_t limit, uint64_t database_bytes);

/* Around each statement that counts. b must stay where it is. */
void write_budget_begin_statement(write_budget *b, sqlite3 *db);
void write_budget_end_statement(write_budget *b, sqlite3 *db);

/* Sums the records of the main database as the budget counts them. Unlike the file's size, that is the same on all
 * nodes, and never more than the pages in use. Reads every page but overflow pages. Returns SQLite's code. */
int write_budget_measure(sqlite3 *db, uint64_t *ret_bytes);

#endif
