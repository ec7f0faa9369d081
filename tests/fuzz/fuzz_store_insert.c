/* Rows of a dump, which a load runs with parameters instead of literals. SQLite is the oracle: the statement with
 * parameters must store the same values, with the same types, as the original. */
#include <sqlite3.h>

#include "base/cleanup.h"
#include "core/sql_insert.h"
#include "fuzz.h"

static sqlite3 *database(void) {
        static sqlite3 *db;
        if (db == NULL)
                rq_assert(sqlite3_open(":memory:", &db) == SQLITE_OK &&
                          sqlite3_exec(db, "CREATE TABLE t(a, b TEXT, c INTEGER, d REAL)", NULL, NULL, NULL) == 0);
        return db;
}

static int bind_value(sqlite3_stmt *statement, int number, const sql_value *v) {
        const char *bytes = v->bytes.size > 0 ? (const char *) v->bytes.data : "";
        switch (v->kind) {
        case SQL_VALUE_NULL: return sqlite3_bind_null(statement, number);
        case SQL_VALUE_INTEGER: return sqlite3_bind_int64(statement, number, v->integer);
        case SQL_VALUE_BLOB: return sqlite3_bind_blob(statement, number, bytes, (int) v->bytes.size, SQLITE_STATIC);
        default: return sqlite3_bind_text(statement, number, bytes, (int) v->bytes.size, SQLITE_STATIC);
        }
}

static int append_row(void *rows, int count, char **values, char **names) {
        (void) names;
        for (int i = 0; i < count; i++)
                rq_assert(rq_buf_printf(rows, "%s,", values[i]) == RQ_OK);
        return 0;
}

/* Runs the statement on an empty table, appends its rows, and returns SQLite's code. */
static int run(rq_bytes sql, const sql_insert *parameters, rq_buf *rows) {
        sqlite3_stmt *statement;
        rq_assert(sqlite3_exec(database(), "DELETE FROM t", NULL, NULL, NULL) == SQLITE_OK);
        int code = sqlite3_prepare_v2(database(), (const char *) sql.data, (int) sql.size, &statement, NULL);
        for (size_t i = 0; code == SQLITE_OK && parameters != NULL && i < parameters->count; i++)
                code = bind_value(statement, (int) i + 1, &parameters->values[i]);
        if (code == SQLITE_OK)
                code = sqlite3_step(statement);
        (void) sqlite3_finalize(statement);
        rq_assert(sqlite3_exec(database(), "SELECT rowid, quote(a), quote(b), quote(c), quote(d) FROM t", append_row,
                               rows, NULL) == SQLITE_OK);
        return code;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
        RQ_CLEANUP(sql_insert_done) sql_insert split = {0};
        RQ_CLEANUP(rq_buf_done) rq_buf wanted = {0}, found = {0};
        const rq_bytes sql = rq_bytes_of(data, size);
        /* A load refuses a text with a NUL before it looks at rows. */
        if (!sql_insert_split(&split, sql) || memchr(data, '\0', size) != NULL)
                return 0;
        rq_assert(sql_insert_is_next(&split, sql));
        rq_assert(run(sql, NULL, &wanted) == run(rq_buf_bytes(&split.sql), &split, &found));
        rq_assert(fuzz_same_content(&wanted, &found));
        return 0;
}
