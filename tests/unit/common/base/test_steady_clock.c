/* Ages across jumps of the clock, against a model that counts the hours that have really passed. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#include "base/clock.h"
#include "base/rng.h"
#include "base/steady_clock.h"
#include "seed.h"

#define HOUR_US STEADY_JUMP_US
#define YEAR_US (8760 * HOUR_US)

enum { HOURS = 120 };

/* dates[i] is the date after i hours of uptime. */
static void test_ages_are_those_of_uptime(void **state) {
        rq_rng rng = rq_rng_seeded(test_seed());
        (void) state;
        for (int round = 0; round < 50; round++) {
                uint64_t dates[HOURS] = { 50 * YEAR_US };
                uint8_t bytes[STEADY_CLOCK_BYTES_MAX];
                steady_clock c = {0};
                for (size_t now = 1; now < HOURS; now++) {
                        const uint64_t from_us = dates[now - 1] + HOUR_US / 2;
                        const bool jumps = c.count < STEADY_JUMPS_MAX && rq_rng_below(&rng, 6) == 0;
                        const uint64_t to_us = from_us + (jumps ? HOUR_US + 1 + rq_rng_below(&rng, YEAR_US) : 0);
                        if (jumps)
                                steady_clock_step(&c, from_us, to_us);
                        dates[now] = to_us + HOUR_US / 2;
                        assert_true(steady_clock_decode(steady_clock_encode(&c, bytes), &c));
                        const size_t then = rq_rng_below(&rng, now + 1);
                        const uint64_t age_us = (now - then) * HOUR_US;
                        assert_int_equal(steady_clock_cutoff_at(&c, dates[now], age_us), dates[then]);
                        assert_int_equal(steady_clock_due_us(&c, dates[then], dates[then] + age_us), dates[now]);
                        assert_int_equal(dates[now] - (uint64_t) c.lag_us, dates[0] + now * HOUR_US);
                }
        }
}

static void test_a_reset_cancels_the_jump_that_it_undoes(void **state) {
        steady_clock c = {0};
        (void) state;
        steady_clock_step(&c, YEAR_US, 2 * YEAR_US);
        steady_clock_step(&c, 3 * YEAR_US, 4 * YEAR_US);
        steady_clock_step(&c, 4 * YEAR_US + 100, 3 * YEAR_US + 200);
        assert_true(c.count == 1 && c.lag_us == (int64_t) YEAR_US + 100);
        steady_clock_step(&c, 3 * YEAR_US + 200, YEAR_US + 5 * HOUR_US);
        assert_true(c.count == 1 && c.jumps[0].to_us == YEAR_US + 5 * HOUR_US);
}

static void test_the_shortest_jump_makes_way(void **state) {
        steady_clock c = {0};
        (void) state;
        steady_clock_step(&c, YEAR_US, 2 * YEAR_US);
        for (uint64_t i = 0; i < 100; i++)
                steady_clock_step(&c, 3 * YEAR_US + i * 24 * HOUR_US, 3 * YEAR_US + (i * 24 + 12) * HOUR_US);
        assert_true(c.count == STEADY_JUMPS_MAX && c.jumps[0].from_us == YEAR_US);
        assert_int_equal(c.jumps[c.count - 1].from_us, 3 * YEAR_US + HOUR_US * 24 * 99);
}

static void test_the_wall_clock_counts_only_as_far_as_the_log_has_come(void **state) {
        const uint64_t now_us = rq_clock_wall_us(), start_us = now_us - rq_clock_mono_us();
        (void) state;
        assert_int_equal(steady_clock_cutoff_us(&(steady_clock) {0}, 0), 0);
        assert_true(steady_clock_cutoff_us(&(steady_clock) { .start_us = (int64_t) (start_us - YEAR_US) }, 0) <
                    now_us - YEAR_US / 2);
        assert_in_range(steady_clock_cutoff_us(&(steady_clock) { .start_us = (int64_t) (start_us + YEAR_US) }, 0),
                        now_us, now_us + YEAR_US / 2);
}

static void test_malformed_bytes(void **state) {
        const steady_clock overlapping = { .count = 2, .jumps = { { 1, 9 }, { 5, 20 } } };
        uint8_t bytes[STEADY_CLOCK_BYTES_MAX + 16] = {0};
        steady_clock c;
        (void) state;
        assert_false(steady_clock_decode(rq_bytes_of(bytes, 17), &c));
        assert_false(steady_clock_decode(rq_bytes_of(bytes, sizeof bytes), &c));
        assert_false(steady_clock_decode(steady_clock_encode(&overlapping, bytes), &c));
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_ages_are_those_of_uptime),
                cmocka_unit_test(test_a_reset_cancels_the_jump_that_it_undoes),
                cmocka_unit_test(test_the_shortest_jump_makes_way),
                cmocka_unit_test(test_the_wall_clock_counts_only_as_far_as_the_log_has_come),
                cmocka_unit_test(test_malformed_bytes),
        };
        return cmocka_run_group_tests_name("steady_clock", tests, NULL, NULL);
}
