/* Which SQL adds data, and how much. */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <cmocka.h>

#include "size_limit.h"

#define FORTY "0123456789abcdef0123456789abcdef01234567"

static const struct { const char *sql; bool grows; uint64_t bytes; } examples[] = {
        { "", false, 0 },
        { "-- insert\n\vdelete FROM t WHERE v <> '" FORTY "; INSERT';;", false, 0 },
        { "WITH replace(i) AS (SELECT 1) DELETE FROM t; EXPLAIN INSERT INTO t VALUES(1); VALUES('a')", false, 0 },
        { "ALTER TABLE t DROP COLUMN v", false, 0 },
        { "ALTER TABLE t ADD \"drop\"", true, 0 },
        { "WITH n AS (SELECT 1) REPLACE INTO t SELECT * FROM n", true, 0 },
        { "WITH n AS (SELECT ')') UPDATE t SET v = 1", true, 0 },
        { "DELETE FROM t /* " FORTY " **/; UPDATE t SET v = 1", true, 0 },
        { "INSERT INTO t(a, b) VALUES('text', x'00ff'), ('-12.5', char(1, '2')) ON CONFLICT(a) DO NOTHING", true, 18 },
        { "INSERT INTO t VALUES(X'" FORTY FORTY "')", true, 45 },
};

static void test_whole_texts(void **state) {
        (void) state;
        for (size_t i = 0; i < sizeof examples / sizeof examples[0]; i++) {
                sql_growth g = {0};
                (void) sql_growth_read(&g, rq_bytes_text(examples[i].sql), true);
                assert_int_equal(g.bytes, examples[i].bytes);
                assert_int_equal(size_limit_refuses(rq_bytes_text(examples[i].sql)), examples[i].grows);
        }
}

static void test_a_text_may_be_split_anywhere(void **state) {
        (void) state;
        for (size_t i = 0; i < sizeof examples / sizeof examples[0]; i++) {
                const rq_bytes sql = rq_bytes_text(examples[i].sql);
                for (size_t split = 0; split <= sql.size; split++) {
                        sql_growth g = {0};
                        const size_t read = sql_growth_read(&g, rq_bytes_of(sql.data, split), false);
                        (void) sql_growth_read(&g, rq_bytes_of(sql.data + read, sql.size - read), true);
                        assert_int_equal(g.may_grow, examples[i].grows);
                        assert_in_range(examples[i].bytes, g.bytes, g.bytes + 2);
                }
        }
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_whole_texts),
                cmocka_unit_test(test_a_text_may_be_split_anywhere),
        };
        return cmocka_run_group_tests_name("size_limit", tests, NULL, NULL);
}
