/* The built-in SQLite sorts by the beginnings of keys (packaging/sqlite/13-sort.patch). With temp_store=MEMORY
 * it does as its authors wrote it: the order must be the same, also that of rows with equal keys, since rows are stored
 * in it. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <cmocka.h>
#include <sqlite3.h>

#include "seed.h"

enum { TABLES = 24, ORDERS = 12, ROWS_MAX = 9000, TEXT_MAX = 400 };

static uint32_t seed;

static uint32_t next_random(uint32_t below) {
        seed = seed * 1664525 + 1013904223;
        return (seed >> 8) % below;
}

static void run(sqlite3 *db, const char *sql) {
        if (sqlite3_exec(db, sql, NULL, NULL, NULL) != SQLITE_OK)
                fail_msg("%s: %s", sql, sqlite3_errmsg(db));
}

/* Texts that begin alike, end early, or have a zero within. */
static void bind_text(sqlite3_stmt *insert, int column, bool blob) {
        static const char *const heads[] = { "", "item ", "https://example.com/goods/", "\xc3\xa4", "ITEM " };
        char text[TEXT_MAX];
        int size = snprintf(text, sizeof text, "%s%u", heads[next_random(5)], next_random(300));
        if (next_random(40) == 0)
                text[next_random((uint32_t) size)] = '\0';
        if (next_random(30) == 0)
                while (size < TEXT_MAX - 10)
                        text[size++] = (char) ('a' + next_random(2));
        if (next_random(20) == 0)
                size = (int) next_random((uint32_t) size + 1);
        if (blob)
                (void) sqlite3_bind_blob(insert, column, text, size, SQLITE_TRANSIENT);
        else
                (void) sqlite3_bind_text(insert, column, text, size, SQLITE_TRANSIENT);
}

/* kinds: 0 to 5 are columns of one kind, 6 has all of them. */
static void bind_value(sqlite3_stmt *insert, int column, uint32_t kind) {
        static const int64_t edges[] = {
                INT64_MIN, -(INT64_C(1) << 53) - 1, -(INT64_C(1) << 53), -1, 0, 1, (INT64_C(1) << 53) - 1,
                INT64_C(1) << 53, (INT64_C(1) << 53) + 1, INT64_MAX - 1, INT64_MAX,
        };
        const int64_t edge = edges[next_random(sizeof edges / sizeof edges[0])];
        switch (kind == 6 ? next_random(6) : kind) {
        case 0: (void) sqlite3_bind_int64(insert, column, next_random(50) - INT64_C(25)); break;
        case 1: (void) sqlite3_bind_int64(insert, column, edge); break;
        case 2: (void) sqlite3_bind_double(insert, column, (next_random(400) - 200.0) / 8); break;
        case 3: (void) sqlite3_bind_double(insert, column, (double) edge * (next_random(3) == 0 ? 1e300 : 1)); break;
        case 4: bind_text(insert, column, next_random(50) == 0); break;
        default:
                if (next_random(3) == 0) /* else it stays NULL */
                        bind_text(insert, column, true);
        }
}

static void fill(sqlite3 *db) {
        sqlite3_stmt *insert;
        const uint32_t rows = next_random(4) == 0 ? next_random(100) : next_random(ROWS_MAX);
        uint32_t kinds[3];
        run(db, "DROP TABLE IF EXISTS t; CREATE TABLE t(id INTEGER PRIMARY KEY, a, b, c); BEGIN");
        for (int i = 0; i < 3; i++)
                kinds[i] = next_random(7);
        assert_int_equal(sqlite3_prepare_v2(db, "INSERT INTO t(a, b, c) VALUES(?, ?, ?)", -1, &insert, NULL),
                         SQLITE_OK);
        for (uint32_t row = 0; row < rows; row++) {
                (void) sqlite3_clear_bindings(insert);
                for (int i = 0; i < 3; i++)
                        bind_value(insert, i + 1, kinds[i]);
                assert_int_equal(sqlite3_step(insert), SQLITE_DONE);
                (void) sqlite3_reset(insert);
        }
        (void) sqlite3_finalize(insert);
        run(db, "COMMIT");
}

/* The ids in their order; returns how many there are. */
static int order_of(sqlite3 *db, const char *store, const char *sql, int64_t ids[static ROWS_MAX]) {
        sqlite3_stmt *select;
        int count = 0;
        run(db, store);
        assert_int_equal(sqlite3_prepare_v2(db, sql, -1, &select, NULL), SQLITE_OK);
        while (sqlite3_step(select) == SQLITE_ROW)
                ids[count++] = sqlite3_column_int64(select, 0);
        assert_int_equal(sqlite3_finalize(select), SQLITE_OK);
        return count;
}

static void test_the_order_is_that_of_sqlite(void **state) {
        static const char *const ways[] = { "", "", "DESC", "NULLS LAST", "DESC NULLS FIRST", "COLLATE NOCASE" };
        static int64_t expected[ROWS_MAX], got[ROWS_MAX];
        char sql[256];
        sqlite3 *db;
        (void) state;
        assert_int_equal(sqlite3_open("", &db), SQLITE_OK);
        run(db, "PRAGMA page_size=512; PRAGMA cache_size=-64"); /* so that several sorted runs are merged */
        for (seed = 1; seed <= SHORT_OR(4, TABLES); seed++) {
                const uint32_t table = seed;
                fill(db);
                for (int i = 0; i < SHORT_OR(4, ORDERS); i++) {
                        const int first = 'a' + (int) next_random(3), second = 'a' + (int) next_random(3);
                        const char *way = ways[next_random(6)], *then = ways[next_random(6)];
                        (void) snprintf(sql, sizeof sql, "SELECT id, a, b, c FROM t ORDER BY %c %s, %c %s%s", first,
                                        way, second, then, next_random(2) == 0 ? ", c" : "");
                        const int count = order_of(db, "PRAGMA temp_store=MEMORY", sql, expected);
                        assert_int_equal(order_of(db, "PRAGMA temp_store=FILE", sql, got), count);
                        if (memcmp(expected, got, (size_t) count * sizeof *got) != 0)
                                fail_msg("table %u, %d rows: %s", table, count, sql);
                }
                seed = table;
        }
        assert_int_equal(sqlite3_close(db), SQLITE_OK);
}

int main(void) {
        const struct CMUnitTest tests[] = { cmocka_unit_test(test_the_order_is_that_of_sqlite) };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
