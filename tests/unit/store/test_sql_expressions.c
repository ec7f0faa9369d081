#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "core/sql_expressions.h"

static void assert_finds(const char *sql, const char *expected) {
        char found[256] = "";
        sql_expression e;
        for (size_t at = 0; sql_expressions_next_regexp(rq_bytes_text(sql), &at, &e);) {
                const size_t size = strlen(found);
                (void) snprintf(found + size, sizeof found - size, "%s%.*s", e.is_check ? "check" : "as",
                                (int) e.text.size, (const char *) e.text.data);
        }
        assert_string_equal(found, expected);
}

static void test_expressions_with_regexp(void **state) {
        (void) state;
        assert_finds("CREATE TABLE t(a CHECK(a > 0) check /* ( */ ((a) REGEXP ')'), b AS(regexp_like(a, 'x')) STORED)",
                     "check((a) REGEXP ')')as(regexp_like(a, 'x'))");
        assert_finds("CREATE TABLE \"check\"(regexp DEFAULT 'CHECK(a REGEXP b)', b CHECK(b /* regexp */))", "");
        assert_finds("CREATE TABLE t(a CHECK(a REGEXP (", "");
        assert_finds("", "");
}

static void test_calls(void **state) {
        (void) state;
        assert_true(sql_expressions_call(rq_bytes_text("DEFAULT (UUID4 ())"), "uuid4"));
        assert_true(sql_expressions_call(rq_bytes_text("DEFAULT (\"uuid4\"())"), "uuid4"));
        assert_false(sql_expressions_call(rq_bytes_text("uuid4 DEFAULT ('uuid4()' || my_uuid4()) -- uuid4("), "uuid4"));
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_expressions_with_regexp),
                cmocka_unit_test(test_calls),
        };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
