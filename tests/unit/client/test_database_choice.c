#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/cleanup.h"
#include "core/database_choice.h"

static void test_only_names_that_are_safe_in_a_url(void **state) {
        static const char *const wrong[] = { "", "Shop", "a/b", "..", "a?b", "a b", "a%2f" };
        database_choice choice = { "kept" };
        char longest[sizeof choice.name];
        (void) state;
        for (size_t i = 0; i < sizeof wrong / sizeof wrong[0]; i++)
                assert_false(database_choice_read(rq_bytes_text(wrong[i]), &choice));
        assert_false(database_choice_read(rq_bytes_of("a\0b", 3), &choice));
        memset(longest, 'x', sizeof longest);
        assert_false(database_choice_read(rq_bytes_of(longest, sizeof longest), &choice));
        assert_string_equal(choice.name, "kept");
        assert_true(database_choice_read(rq_bytes_of(longest, sizeof longest - 1), &choice));
        assert_true(database_choice_read(rq_bytes_text("shop-2_b"), &choice));
        assert_string_equal(choice.name, "shop-2_b");
}

static void test_the_end_of_a_path(void **state) {
        static const char *const cases[][3] = {
                { "/databases/shop", "", "shop" },       { "/rq/databases/shop//", "/rq", "shop" },
                { "/databases/databases", "", "databases" }, { "/databases/", "/databases/", "" },
                { "/mydatabases/shop", "/mydatabases/shop", "" }, { "/databases/a/b", "/databases/a/b", "" },
                { "", "", "" },                          { "/", "/", "" },
        };
        (void) state;
        for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
                rq_bytes path = rq_bytes_text(cases[i][0]);
                assert_true(rq_bytes_equal(database_choice_take_from_path(&path), rq_bytes_text(cases[i][2])));
                assert_true(rq_bytes_equal(path, rq_bytes_text(cases[i][1])));
        }
}

static void test_advice(void **state) {
        static const char *const cases[][3] = {
                { "", "rqctl undo 5", "rqctl undo 5" },
                { "--database a", "", "" },
                { "--database a", "run rqctl node rebuild, or rqctl", "run rqctl node rebuild, or rqctl" },
                { "--database a", "rqctl dump F, then rqctl load",
                  "rqctl --database a dump F, then rqctl --database a load" },
                { "--database a", "`rqsql --as-of` reads it", "`rqsql --database a --as-of` reads it" },
        };
        (void) state;
        for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
                RQ_CLEANUP(rq_buf_done) rq_buf out = {0};
                assert_true(database_choice_put_advice(cases[i][0], rq_bytes_text(cases[i][1]), &out) == RQ_OK);
                assert_true(rq_bytes_equal(rq_buf_bytes(&out), rq_bytes_text(cases[i][2])));
        }
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_only_names_that_are_safe_in_a_url),
                cmocka_unit_test(test_the_end_of_a_path),
                cmocka_unit_test(test_advice),
        };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
