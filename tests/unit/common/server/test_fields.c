/* Splitting, trimming and comparing the fields of parameters and header values. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#include "server/fields.h"

/* A string literal with any NUL bytes inside it. */
#define BYTES(literal) rq_bytes_of(literal, sizeof(literal) - 1)

static void take_splits_at_the_first_separator(void **state) {
        static const struct { const char *text, *field, *rest; } cases[] = {
                { "a,b,c", "a", "b,c" },
                { "abc", "abc", "" },
                { "", "", "" },
                { ",", "", "" },
                { ",a", "", "a" },
                { "a,", "a", "" },
                { "a,,b", "a", ",b" },
                { " a , b ", " a ", " b " },
                { "a;q=1,b", "a;q=1", "b" },
                { "\"a,b\"", "\"a", "b\"" }, /* quotes have no meaning */
        };
        (void) state;
        for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
                rq_bytes rest = rq_bytes_text(cases[i].text);
                const rq_bytes field = field_take(&rest, ',');
                if (!rq_bytes_equal(field, rq_bytes_text(cases[i].field)) ||
                    !rq_bytes_equal(rest, rq_bytes_text(cases[i].rest)))
                        fail_msg("case %zu: '%s'", i, cases[i].text);
        }
}

static void take_is_bounded_by_the_size(void **state) {
        static const char text[] = "a\0b?cd?e";
        rq_bytes rest = rq_bytes_of(text, 6);
        (void) state;
        assert_true(rq_bytes_equal(field_take(&rest, '?'), BYTES("a\0b")));
        const rq_bytes last = field_take(&rest, '?');
        assert_ptr_equal(last.data, text + 4);
        assert_int_equal(last.size, 2);
        assert_int_equal(rest.size, 0);
        assert_int_equal(field_take(&rest, '?').size, 0);
        assert_int_equal(rest.size, 0);
}

static void trim_removes_only_outer_spaces_and_tabs(void **state) {
        (void) state;
        assert_int_equal(field_trim((rq_bytes) {0}).size, 0);
        assert_int_equal(field_trim(BYTES(" \t ")).size, 0);
        assert_true(rq_bytes_equal(field_trim(BYTES("a")), BYTES("a")));
        assert_true(rq_bytes_equal(field_trim(BYTES("\t a \tb \t")), BYTES("a \tb")));
        assert_true(rq_bytes_equal(field_trim(BYTES(" \ra\n ")), BYTES("\ra\n")));
        assert_true(rq_bytes_equal(field_trim(BYTES(" \0a\xa0 ")), BYTES("\0a\xa0")));
        assert_true(rq_bytes_equal(field_trim(rq_bytes_of(" a b", 3)), BYTES("a")));
}

static void comparison_ignores_only_ascii_case(void **state) {
        (void) state;
        assert_true(field_equals_ignoring_case(BYTES("X-GZip"), BYTES("x-gzIP")));
        assert_true(field_equals_ignoring_case((rq_bytes) {0}, BYTES("")));
        assert_true(field_equals_ignoring_case(rq_bytes_of("gzip,br", 4), rq_bytes_of("GZIP;q", 4)));
        assert_false(field_equals_ignoring_case((rq_bytes) {0}, BYTES("a")));
        assert_false(field_equals_ignoring_case(BYTES("gzip"), BYTES("gzip2")));
        assert_false(field_equals_ignoring_case(BYTES("gzip2"), BYTES("gzip")));
        assert_false(field_equals_ignoring_case(BYTES("gzip"), BYTES("gziq")));
        assert_false(field_equals_ignoring_case(BYTES("gz\0p"), BYTES("gzip")));
        /* These pairs differ in the same bit as upper and lower case. */
        assert_false(field_equals_ignoring_case(BYTES("["), BYTES("{")));
        assert_false(field_equals_ignoring_case(BYTES("\xc3\x84"), BYTES("\xc3\xa4")));
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(take_splits_at_the_first_separator),
                cmocka_unit_test(take_is_bounded_by_the_size),
                cmocka_unit_test(trim_removes_only_outer_spaces_and_tabs),
                cmocka_unit_test(comparison_ignores_only_ascii_case),
        };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
