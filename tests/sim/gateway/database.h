/* A model of the database that the stores of gateway mode share: two tables to which rows are only added, idempotency
 * records, and loads. The checkers of the log guarantee that all stores apply the same entries. So each entry runs
 * once, at the first store that reaches it, and a store's state is the history up to its applied index.
 *
 * Its SQL is `INSERT INTO tN VALUES(REQUEST)`, `SELECT count(*) FROM tN`, and any other text, which returns 1. */
#ifndef RQ_SIM_DATABASE_H
#define RQ_SIM_DATABASE_H

#include "base/table.h"
#include "log_entry.pb-c.h"
#include "record.h"
#include "result.h"

typedef struct world world;

enum { TABLES = 2, SQL_BYTES = 64 };

typedef struct table_row { uint64_t index; int64_t id; uint64_t request; } table_row;

typedef struct sql_statement {
        enum { SQL_CONSTANT, SQL_COUNT, SQL_INSERT } kind;
        unsigned table;
        uint64_t request; /* that inserts */
} sql_statement;

/* All that statements can see of one state. */
typedef struct database_view { int64_t count[TABLES], last_id[TABLES]; } database_view;

/* The result of an entry, and the gateway that waits for it. */
typedef struct entry_result {
        rq_uuid gateway;
        uint64_t request_id;
        error_code error;
        rq_buf payload;
} entry_result;

typedef struct sim_database {
        rq_buf rows[TABLES];                /* table_row */
        rq_table results;                   /* index -> entry_result */
        rq_table records;                   /* hash of a key -> one of those */
        rq_table loads;                     /* group -> staged_load */
        uint64_t contended_since[TABLES];   /* the first entry that conflicted at an insert; 0: none */
} sim_database;

void database_done(sim_database *d);

sql_statement statement_parse(rq_bytes sql);
void statement_format(sql_statement s, char sql[static SQL_BYTES]);

database_view database_view_at(const sim_database *d, uint64_t index);
/* Returns the count, the new row's id, or 1. floor: of that id; 0: none. */
int64_t database_view_run(database_view *view, sql_statement s, int64_t floor);
/* Appends the JSON of a result with that value. */
void database_put_result(rq_buf *out, sql_statement s, int64_t value);

/* NULL: the entry has no result. */
const entry_result *database_apply(world *w, const record_header *header, rq_bytes body);

#endif
