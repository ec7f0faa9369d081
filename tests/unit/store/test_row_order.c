/* A statement that changes nothing leaves no trace in the row order of later requests (hazard 7). */
#include "access_bench.h"

/* By its statistics the table has one row, so a scan is best. With a higher estimate, SQLite uses the index. */
static const char scan_order[] = "[[20],[10]]";

/* Each call has another text, so that no cached plan is used. */
static const char *probe(void) {
        static char sql[80];
        static unsigned calls;
        (void) snprintf(sql, sizeof sql, "SELECT v AS v%u FROM t WHERE k IN (SELECT k FROM t)", calls++);
        return sql;
}

static const struct { const char *grants, *sql; } attempts[] = {
        { NULL, "CREATE INDEX i ON t(v)" },
        { NULL, "EXPLAIN CREATE INDEX i ON t(v)" },
        { NULL, "CREATE UNIQUE INDEX i ON t(v * 0)" },
        { "select", "CREATE INDEX i ON t(v)" },
};

static int open_analyzed(void **state) {
        bench *b = *state = bench_new();
        bench_open(b);
        queue_as(b, NULL, (request) { .sql = { "CREATE TABLE t(k UNIQUE, v)", "INSERT INTO t VALUES(2, 20)", "ANALYZE",
                                               "INSERT INTO t VALUES(1, 10)" } });
        assert_allowed(applied(b));
        return 0;
}

static int close_bench(void **state) {
        bench_free(*state);
        return 0;
}

static void test_later_reads(void **state) {
        bench *b = *state;
        db_reader *r;
        assert_int_equal(db_reader_new(b->files, b->applier, &r), RQ_OK);
        assert_has(read_as(r, NULL, probe()), scan_order);
        for (size_t i = 0; i < sizeof attempts / sizeof *attempts; i++) {
                (void) read_as(r, attempts[i].grants, attempts[i].sql);
                assert_has(read_as(r, NULL, probe()), scan_order);
        }
        (void) db_reader_free(r);
}

static void test_later_transactions(void **state) {
        bench *b = *state;
        transactions *all = transactions_of(b);
        for (size_t i = 0; i < sizeof attempts / sizeof *attempts; i++) {
                assert_allowed(step_as(b, all, attempts[i].grants, BEGIN, "SELECT 1"));
                (void) step_as(b, all, attempts[i].grants, RUN, attempts[i].sql);
                (void) step_as(b, all, attempts[i].grants, ROLLBACK, NULL);
                assert_allowed(step_as(b, all, NULL, BEGIN, "SELECT 1"));
                assert_has(step_as(b, all, NULL, RUN, probe()), scan_order);
                (void) step_as(b, all, NULL, ROLLBACK, NULL);
        }
        (void) transactions_free(all);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test_setup_teardown(test_later_reads, open_analyzed, close_bench),
                cmocka_unit_test_setup_teardown(test_later_transactions, open_analyzed, close_bench),
        };
        return cmocka_run_group_tests_name("row_order", tests, NULL, NULL);
}
