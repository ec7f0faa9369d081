/* Names with a time: made, known again, and which of them go. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#include "base/clock.h"
#include "full/stamped.h"

static void there_and_back(void **state) {
        static const char *const keys[] = { "db.sqlite", "a/b/db.sqlite", "20260131120000_db" };
        (void) state;
        for (size_t i = 0; i < sizeof keys / sizeof keys[0]; i++) {
                rq_buf name = {0}, prefix = {0};
                uint64_t wall_us = 0;
                assert_int_equal(stamped_name(keys[i], UINT64_C(1769860800999999), &name), RQ_OK);
                assert_int_equal(stamped_prefix(keys[i], 1, &prefix), RQ_OK);
                assert_true(stamped_is(keys[i], (const char *) name.data, &wall_us));
                assert_int_equal(wall_us, UINT64_C(1769860800000000));
                assert_memory_equal(name.data, prefix.data, prefix.size);
                rq_buf_done(&name);
                rq_buf_done(&prefix);
        }
}

static void others_names(void **state) {
        static const char *const names[] = {
                "db.sqlite", "20260131120000_other", "20260131120000db.sqlite", "20260231120000_db.sqlite",
                "2026013112000_db.sqlite", "202601311200000_db.sqlite", "20260131250000_db.sqlite", "",
                "x/20260131120000_db.sqlite", "20260131120000_db.sqlite.old", "20260131120000_20260131120000_db.sqlite",
        };
        uint64_t wall_us;
        (void) state;
        for (size_t i = 0; i < sizeof names / sizeof names[0]; i++)
                assert_false(stamped_is("db.sqlite", names[i], &wall_us));
}

static void what_goes(void **state) {
        (void) state;
        const stamped_rule all = {0}, count = { .keep_count = 2 }, age = { .keep_age_us = 100 },
                           both = { .keep_count = 2, .keep_age_us = 100 };
        assert_false(stamped_may_go(&all, 1000, 0, 900));
        assert_false(stamped_may_go(&count, 1, 0, 900));
        assert_true(stamped_may_go(&count, 2, 1000, 0));
        assert_false(stamped_may_go(&age, 0, 0, 900)); /* the newest, however old */
        assert_false(stamped_may_go(&age, 1, 901, 900));
        assert_true(stamped_may_go(&age, 1, 900, 900));
        assert_false(stamped_may_go(&age, 1, 0, 0));   /* the time isn't known yet */
        assert_false(stamped_may_go(&both, 1, 0, 900));
        assert_false(stamped_may_go(&both, 5, 901, 900));
        assert_true(stamped_may_go(&both, 2, 900, 900));
}

static void a_jump_makes_nothing_older(void **state) {
        const uint64_t day_us = UINT64_C(86400) * 1000000, now_us = rq_clock_wall_us(), made_us = now_us - 365 * day_us;
        const stamped_rule week = { .keep_age_us = 7 * day_us };
        steady_clock clock = { .start_us = (int64_t) (now_us - rq_clock_mono_us()) };
        (void) state;
        assert_true(stamped_may_go(&week, 1, made_us, retention_time_now(&week, &clock).cutoff_us));
        steady_clock_step(&clock, made_us + day_us, now_us - day_us);
        assert_false(stamped_may_go(&week, 1, made_us, retention_time_now(&week, &clock).cutoff_us));
        assert_true(stamped_may_go(&week, 1, made_us - 6 * day_us, retention_time_now(&week, &clock).cutoff_us));
}

static void a_clock_that_was_ahead(void **state) {
        (void) state;
        assert_int_equal(stamped_true_us(5000, 7), 5000);  /* it was copied since */
        assert_int_equal(stamped_true_us(9000, 7), 7000);
        assert_int_equal(stamped_true_us(9000, 0), 9000);  /* the store doesn't say */
        assert_int_equal(stamped_true_us(9000, -1), 9000);
}

int main(void) {
        const struct CMUnitTest tests[] = { cmocka_unit_test(there_and_back), cmocka_unit_test(others_names),
                                            cmocka_unit_test(a_jump_makes_nothing_older),
                                            cmocka_unit_test(what_goes), cmocka_unit_test(a_clock_that_was_ahead) };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
