/* The outlines of a load's statements don't depend on where its chunks end. */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <cmocka.h>

#include <stdlib.h>

#include "load/load_outline.h"

static void on_statement(void *arg, rq_bytes outline, bool is_cut) {
        assert_int_equal(is_cut, outline.size == LOAD_OUTLINE_BYTES_MAX);
        assert_int_equal(rq_buf_printf(arg, "%.*s|", is_cut ? 8 : (int) outline.size, (const char *) outline.data), 0);
}

static void expect_in_chunks(rq_bytes sql, size_t chunk_bytes, const char *expected) {
        rq_buf found = {0};
        load_outline *o = calloc(1, sizeof *o);
        assert_non_null(o);
        o->on_statement = on_statement;
        o->arg = &found;
        for (size_t at = 0; at < sql.size; at += chunk_bytes) {
                const size_t size = sql.size - at < chunk_bytes ? sql.size - at : chunk_bytes;
                load_outline_take(o, rq_bytes_of(sql.data + at, size), false);
        }
        load_outline_take(o, rq_bytes_text(""), true);
        assert_int_equal(rq_buf_append(&found, "", 1), 0);
        assert_string_equal((const char *) found.data, expected);
        rq_buf_done(&found);
        free(o);
}

static void test_any_chunks(void **state) {
        static const char *const cases[][2] = {
                { "  DROP\n\tTABLE t; ;DELETE FROM \"a;b\"", "DROP TABLE t;|DELETE FROM \"a;b\"|" },
                { "INSERT INTO t VALUES(1,'a;''b'),(-2/3, /*;*/ x'00') -- ;\n; REPLACE INTO my_values(a) values (2)",
                  "INSERT INTO t VALUES(...);|REPLACE INTO my_values(a) values (...);|" },
                { "/*/ ; **/DROP/***/TABLE--;\nt;/**/SELECT 1-2/3, 'x' -", "DROP TABLE t;|SELECT 1-2/3, '' -|" },
                { "CREATE TRIGGER r AFTER INSERT ON t BEGIN INSERT INTO u VALUES('v'); END; VACUUM;",
                  "CREATE TRIGGER r AFTER INSERT ON t BEGIN INSERT INTO u VALUES(''); END;|VACUUM;|" },
                { "-- nothing", "" },
        };
        (void) state;
        for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++)
                for (size_t size = 1; size <= strlen(cases[i][0]); size++)
                        expect_in_chunks(rq_bytes_text(cases[i][0]), size, cases[i][1]);
}

static void test_long_statements(void **state) {
        static const char *const cases[][3] = {
                { "/*", "*/ DROP TABLE t;", "DROP TABLE t;|" },
                { "UPDATE t SET a = '", "' WHERE b;", "UPDATE t SET a = '' WHERE b;|" },
                { "SELECT [", ";]; DROP TABLE t;", "SELECT [|DROP TABLE t;|" },
        };
        (void) state;
        for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
                rq_buf sql = {0};
                assert_int_equal(rq_buf_printf(&sql, "%s%*s%s", cases[i][0], 3 * LOAD_OUTLINE_BYTES_MAX, "",
                                               cases[i][1]), 0);
                expect_in_chunks(rq_buf_bytes(&sql), 1000, cases[i][2]);
                rq_buf_done(&sql);
        }
}

int main(void) {
        const struct CMUnitTest tests[] = { cmocka_unit_test(test_any_chunks), cmocka_unit_test(test_long_statements) };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
