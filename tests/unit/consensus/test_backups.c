/* When the alarm is raised that no automatic backups are made: by what this node and the others have said. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <cmocka.h>

#include "cluster/backups.h"

#define SECOND UINT64_C(1000000)
#define HOUR   (3600 * SECOND)

static const backups_word hourly = { .wanted = true, .able = true, .interval_us = HOUR }, nothing;

static int make(void **state) {
        *state = calloc(1, backups_part.size);
        return *state == NULL || backups_init(*state, NULL) < 0;
}

static int end(void **state) {
        free(*state);
        return 0;
}

static void test_another_nodes_setting_counts(void **state) {
        struct backups *b = *state;
        assert_false(backups_expected(b, SECOND));
        assert_int_equal(backups_late_us(b, 100 * HOUR), 0); /* nobody wants any */
        backups_take(b, 7, &hourly, SECOND);
        assert_true(backups_expected(b, SECOND));
        assert_int_equal(backups_late_us(b, 2 * HOUR), 0);
        assert_int_equal(backups_late_us(b, 3 * HOUR), 3 * HOUR - SECOND);
        backups_made(b, (int64_t) (2 * HOUR));
        backups_made(b, (int64_t) HOUR); /* an older word that comes late */
        assert_int_equal(backups_late_us(b, 4 * HOUR), 0);
        assert_int_equal(backups_late_us(b, 5 * HOUR), 3 * HOUR);
        backups_take(b, 7, &nothing, 5 * HOUR); /* it was taken out of the configuration */
        assert_false(backups_expected(b, 5 * HOUR));
        assert_int_equal(backups_late_us(b, 9 * HOUR), 0);
        backups_take(b, 7, &hourly, 9 * HOUR);
        assert_true(backups_expected(b, 9 * HOUR));
        assert_int_equal(backups_late_us(b, 10 * HOUR), 0); /* not since the old one */
}

static void test_the_longest_interval(void **state) {
        struct backups *b = *state;
        const backups_word daily = { .wanted = true, .able = true, .interval_us = 24 * HOUR };
        b->own = hourly;
        backups_take(b, 7, &daily, SECOND);
        backups_made(b, 0);
        assert_true(backups_expected(b, SECOND));
        assert_int_equal(backups_late_us(b, 40 * HOUR), 0);
        backups_take(b, 7, &hourly, 40 * HOUR); /* a shorter one counts from when it was set */
        assert_true(backups_expected(b, 40 * HOUR));
        assert_int_equal(backups_late_us(b, 41 * HOUR), 0);
        assert_int_equal(backups_late_us(b, 43 * HOUR), 3 * HOUR);
}

/* rq-backup has ended, or can't start: the backups are wanted nevertheless. */
static void test_who_says_no_interval(void **state) {
        struct backups *b = *state;
        const backups_word away = { .wanted = true };
        backups_take(b, 7, &hourly, SECOND);
        assert_true(backups_expected(b, SECOND));
        backups_take(b, 7, &away, HOUR);
        assert_true(backups_expected(b, HOUR));
        assert_int_equal(backups_late_us(b, 3 * HOUR), 3 * HOUR - SECOND);
        backups_take(b, 8, &away, 3 * HOUR);
        assert_int_equal(b->interval_us, HOUR);
}

static void test_an_interval_that_nobody_knows(void **state) {
        struct backups *b = *state;
        b->own.wanted = true;
        assert_true(backups_expected(b, 0));
        assert_int_equal(backups_late_us(b, 20 * HOUR), 0);
        assert_int_equal(backups_late_us(b, 25 * HOUR), 25 * HOUR);
}

/* A machine that has just started hears of what was before. */
static void test_before_the_machine_started(void **state) {
        struct backups *b = *state;
        backups_take(b, 7, &hourly, SECOND);
        backups_made(b, -(int64_t) (5 * HOUR));
        assert_true(backups_expected(b, SECOND));
        assert_int_equal(backups_late_us(b, SECOND), 5 * HOUR + SECOND);
}

/* Members tell each other the same time again and again. Each word is on its way for a moment, by which it seems later:
 * that may not add up, or the alarm would never come on a slow network. */
static void test_words_that_take_a_while(void **state) {
        enum { WAY = 400000 };
        struct backups *b = *state;
        struct backups other = *b;
        backups_take(b, 7, &hourly, SECOND);
        assert_true(backups_expected(b, SECOND));
        backups_made(b, (int64_t) HOUR);
        for (uint64_t now = HOUR; now < 4 * HOUR; now += 5 * SECOND) {
                backups_made(&other, b->made_us + WAY);
                backups_made(b, other.made_us + WAY);
        }
        assert_true(backups_late_us(b, 4 * HOUR) > 3 * HOUR - 10 * SECOND);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test_setup_teardown(test_another_nodes_setting_counts, make, end),
                cmocka_unit_test_setup_teardown(test_the_longest_interval, make, end),
                cmocka_unit_test_setup_teardown(test_who_says_no_interval, make, end),
                cmocka_unit_test_setup_teardown(test_an_interval_that_nobody_knows, make, end),
                cmocka_unit_test_setup_teardown(test_before_the_machine_started, make, end),
                cmocka_unit_test_setup_teardown(test_words_that_take_a_while, make, end),
        };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
