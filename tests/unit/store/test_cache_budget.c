#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>
#include <cmocka.h>

#include "sqlite/cache_budget.h"
#include "sqlite/connection.h"
#include "sqlite/sqlite_memory.h"
#include "sqlite/statement_cache.h"

enum { KIB = 1024, BUDGET = 2048 * KIB, ROWS = 100, TABLE_BYTES = ROWS * 4 * KIB, DATABASES = 12, THREADS = 4 };

static sqlite3 *dbs[DATABASES];

static void run(sqlite3 *db, const char *sql) { assert_int_equal(sqlite3_exec(db, sql, NULL, NULL, NULL), SQLITE_OK); }
static int scan(sqlite3 *db) { return connection_get_number(db, "SELECT sum(n) FROM t"); }
static bool is_cached(sqlite3 *db) { return connection_cache_used(db) >= TABLE_BYTES; }

static int set_up(void **state) {
        (void) state;
        cache_budget_set(BUDGET);
        for (size_t i = 0; i < DATABASES; i++) {
                char path[] = "/tmp/rq-cache-budget-XXXXXX";
                assert_int_equal(close(mkstemp(path)), 0);
                assert_int_equal(sqlite3_open(path, &dbs[i]), SQLITE_OK);
                run(dbs[i], "PRAGMA synchronous=OFF; PRAGMA journal_mode=MEMORY; CREATE TABLE t(n, v);"
                            "WITH RECURSIVE c(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM c LIMIT 100) "
                            "INSERT INTO t SELECT 1, zeroblob(3900) FROM c");
        }
        return 0;
}

static int tear_down(void **state) {
        (void) state;
        for (size_t i = 0; i < DATABASES; i++) {
                assert_int_equal(unlink(sqlite3_db_filename(dbs[i], "main")), 0);
                assert_int_equal(sqlite3_close(dbs[i]), SQLITE_OK);
        }
        assert_int_equal(cache_budget_stats_get().bytes, 0);
        return 0;
}

static void test_idle_caches_give_way_to_a_busy_one(void **state) {
        (void) state;
        int held = 0;
        for (size_t i = 1; i < DATABASES; i++) {
                assert_int_equal(scan(dbs[0]), ROWS);
                assert_int_equal(scan(dbs[i]), ROWS);
                assert_true(is_cached(dbs[0]));
                assert_true(cache_budget_stats_get().bytes <= BUDGET);
        }
        for (size_t i = 0; i < DATABASES; i++)
                held += connection_cache_used(dbs[i]);
        assert_in_range(held, BUDGET / 2, BUDGET);
}

static void test_transactions_and_memory_databases_keep_their_pages(void **state) {
        (void) state;
        cache_budget_set(1);
        run(dbs[0], "BEGIN; UPDATE t SET n = 2");
        run(dbs[1], "BEGIN; SELECT sum(n) FROM t");
        run(dbs[2], "ATTACH ':memory:' AS m; CREATE TABLE m.a AS SELECT * FROM t;"
                    "CREATE TEMP TABLE b AS SELECT * FROM t");
        assert_int_equal(scan(dbs[3]), ROWS);
        assert_true(is_cached(dbs[0]) && is_cached(dbs[1]) && !is_cached(dbs[3]));
        run(dbs[0], "COMMIT");
        assert_false(is_cached(dbs[0]));
        assert_int_equal(scan(dbs[0]), 2 * ROWS);
        assert_int_equal(connection_get_number(dbs[2], "SELECT sum(a.n * b.n) FROM a, b"), ROWS * ROWS);
}

/* Otherwise the budget would decide whether a write can be prepared. */
static void test_eviction_does_not_raise_a_memory_limit(void **state) {
        (void) state;
        cache_budget_set(1);
        sqlite_memory_limit(TABLE_BYTES);
        run(dbs[0], "PRAGMA schema_version");
        void *memory = sqlite3_malloc(2 * TABLE_BYTES);
        sqlite_memory_limit(0);
        assert_int_equal(cache_budget_stats_get().bytes, 0);
        assert_null(memory);
}

/* Returns NULL if all results were right. */
static void *update_and_scan(void *db) {
        for (int n = 2; n < 100; n++)
                if (sqlite3_exec(db, "UPDATE t SET n = n + 1", NULL, NULL, NULL) != SQLITE_OK || scan(db) != n * ROWS)
                        return db;
        return NULL;
}

static void test_threads_evict_each_other(void **state) {
        (void) state;
        pthread_t threads[THREADS];
        cache_budget_set(BUDGET / 2);
        for (size_t i = 0; i < THREADS; i++)
                assert_int_equal(pthread_create(&threads[i], NULL, update_and_scan, dbs[i]), 0);
        for (size_t i = 0; i < THREADS; i++) {
                void *failed;
                assert_int_equal(pthread_join(threads[i], &failed), 0);
                assert_null(failed);
        }
}

static void test_statements_stop_growing_at_half_of_the_budget(void **state) {
        (void) state;
        statement_cache caches[2];
        for (size_t i = 0; i < 2; i++) {
                statement_cache_init(&caches[i]);
                for (int n = 0; n < 200; n++) {
                        char sql[4 * KIB];
                        sqlite3_stmt *stmt;
                        (void) snprintf(sql, sizeof sql, "SELECT '%4000d'", n);
                        assert_int_equal(sqlite3_prepare_v2(dbs[i], sql, -1, &stmt, NULL), SQLITE_OK);
                        statement_cache_keep(&caches[i], cached_statement_new(rq_bytes_text(sql), true, stmt));
                        assert_non_null(statement_cache_find(&caches[i], rq_bytes_text(sql)));
                }
        }
        assert_in_range(caches[0].bytes, BUDGET / 2 - 64 * KIB, BUDGET / 2 + 64 * KIB);
        assert_in_range(caches[1].bytes, 64 * KIB, 128 * KIB);
        statement_cache_done(&caches[0]);
        statement_cache_done(&caches[1]);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void) {
        const struct CMUnitTest tests[] = {
                TEST(test_idle_caches_give_way_to_a_busy_one),
                TEST(test_transactions_and_memory_databases_keep_their_pages),
                TEST(test_eviction_does_not_raise_a_memory_limit),
                TEST(test_threads_evict_each_other),
                TEST(test_statements_stop_growing_at_half_of_the_budget),
        };
        return sqlite_memory_prepare() ? cmocka_run_group_tests(tests, NULL, NULL) : 1;
}
