#include "sqlite/write_budget.h"

#include <stddef.h>

void rq_sqlite_write_budget(sqlite3 *db, write_budget *budget);
int rq_sqlite_sum_records(sqlite3 *db, sqlite3_int64 *sum);

const char write_budget_text[] = "the write stores or sorts more than 4 times the database's size limit plus 16 MiB: "
                                 "split it into smaller requests, or raise the limit";

void write_budget_set(write_budget *b, uint64_t limit, uint64_t database_bytes) {
        const uint64_t larger = limit > database_bytes ? limit : database_bytes;
        const bool is_bounded = limit != 0 && larger < INT64_MAX / 2 / WRITE_BUDGET_FACTOR;
        b->bytes_max = is_bounded ? (int64_t) larger * WRITE_BUDGET_FACTOR + WRITE_BUDGET_EXTRA_BYTES : 0;
}

void write_budget_begin_statement(write_budget *b, sqlite3 *db) {
        b->is_exceeded = false;
        b->temporary_bytes = 0;
        b->stored_before = b->stored_bytes;
        rq_sqlite_write_budget(db, b->bytes_max != 0 ? b : NULL);
}

void write_budget_end_statement(write_budget *b, sqlite3 *db) {
        b->was_exceeded |= b->is_exceeded != 0;
        rq_sqlite_write_budget(db, NULL);
}

int write_budget_measure(sqlite3 *db, uint64_t *ret_bytes) {
        sqlite3_stmt *reading = NULL;
        sqlite3_int64 sum = 0;
        int code = sqlite3_prepare_v2(db, "SELECT 1 FROM main.sqlite_schema", -1, &reading, NULL);
        if (code == SQLITE_OK)
                code = sqlite3_step(reading);
        if (code == SQLITE_ROW)
                code = rq_sqlite_sum_records(db, &sum);
        (void) sqlite3_finalize(reading);
        if (code != SQLITE_OK && code != SQLITE_DONE)
                return code;
        *ret_bytes = (uint64_t) sum;
        return SQLITE_OK;
}
