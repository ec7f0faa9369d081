/* Where a jump of the log index lands, and the list of gaps. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#include "base/rng.h"
#include "index_jump.h"
#include "seed.h"

#define SECOND_US UINT64_C(1000000)
#define YEAR_US   (365 * 86400 * SECOND_US)
#define NOW_US    (1798761600 * SECOND_US) /* 2027-01-01 */
#define LIMIT     (UINT64_C(1) << 53)

static uint64_t target(uint64_t last, uint64_t wall_us, uint64_t random) {
        return last + 1 + index_jump_skipped(last, wall_us, random);
}

static void test_any_jump_is_long_and_stays_exact_in_javascript(void **state) {
        rq_rng rng = rq_rng_seeded(test_seed());
        (void) state;
        for (int i = 0; i < 100000; i++) {
                const uint64_t last = rq_rng_next(&rng) >> (11 + rq_rng_below(&rng, 53));
                const uint64_t wall_us = i % 2 == 0 ? rq_rng_next(&rng) : rq_rng_below(&rng, 200 * YEAR_US);
                const uint64_t skipped = index_jump_skipped(last, wall_us, rq_rng_next(&rng));
                if (skipped == 0)
                        assert_true(last > LIMIT - (UINT64_C(1) << 40));
                else
                        assert_true(skipped >= UINT64_C(1) << 22 && last + skipped < LIMIT - (UINT64_C(1) << 36));
        }
        assert_int_equal(index_jump_skipped(LIMIT - 1, NOW_US, 0), 0);
        assert_int_equal(index_jump_skipped(UINT64_MAX, NOW_US, 0), 0);
}

/* The earlier cluster commits a million entries a second, and the later recovery knows nothing of it. */
static void test_a_later_recovery_lands_above_an_earlier_one(void **state) {
        (void) state;
        for (uint64_t later_us = 1; later_us < 60 * YEAR_US; later_us *= 3)
                assert_true(target(10, NOW_US + later_us, 0) > target(5000, NOW_US, UINT64_MAX) + later_us);
}

static void test_wrong_clocks_give_random_ranges(void **state) {
        const uint64_t last = target(10, NOW_US, 0);
        const uint64_t clocks[] = { 0, NOW_US - 2 * YEAR_US, NOW_US - SECOND_US, NOW_US, NOW_US + 99 * YEAR_US,
                                    UINT64_MAX };
        (void) state;
        for (size_t i = 0; i < sizeof clocks / sizeof clocks[0]; i++) {
                assert_in_range(target(last, clocks[i], UINT64_MAX) - last, UINT64_C(1) << 36, UINT64_C(1) << 37);
                assert_int_not_equal(target(last, clocks[i], 1), target(last, clocks[i], 2));
        }
}

static void test_survivors_choose_one_term(void **state) {
        (void) state;
        assert_true(recovery_next_term(1) == RECOVERY_TERMS && recovery_next_term(4711) == RECOVERY_TERMS);
        assert_int_equal(recovery_next_term(RECOVERY_TERMS + 3), 2 * RECOVERY_TERMS);
        assert_int_equal(recovery_next_term(RECOVERY_TERMS - 1), 2 * RECOVERY_TERMS);
        assert_true(recovery_term(4711) == 0 && recovery_term(RECOVERY_TERMS + 3) == RECOVERY_TERMS);
}

static void test_gaps_exclude_their_bounds(void **state) {
        index_gaps gaps = {0};
        (void) state;
        assert_true(index_gaps_add(&gaps, (index_gap) { 10, 20 }) && index_gaps_add(&gaps, (index_gap) { 20, 30 }));
        assert_false(index_gaps_add(&gaps, (index_gap) { 29, 40 }));
        assert_false(index_gaps_add(&gaps, (index_gap) { 40, 40 }));
        for (uint64_t index = 0; index < 50; index++)
                assert_int_equal(index_gaps_find(&gaps, index) != NULL, index > 10 && index < 30 && index != 20);

        assert_null(index_gaps_find_position(&gaps, 0, 0));
        assert_null(index_gaps_find_position(&gaps, 11, 0));     /* it has seen entry 10, which survived */
        assert_non_null(index_gaps_find_position(&gaps, 11, 1)); /* and a part of the lost entry 11 */
        assert_non_null(index_gaps_find_position(&gaps, 29, 0));
        assert_null(index_gaps_find_position(&gaps, 30, 0));     /* the oldest position of a restored cluster */
        assert_null(index_gaps_find_position(&gaps, 31, 0));
}

static void test_merging_forgets_no_gap(void **state) {
        index_gaps gaps = {0};
        (void) state;
        for (uint64_t i = 1; i <= 3 * INDEX_GAPS_MAX; i++)
                assert_true(index_gaps_add(&gaps, (index_gap) { 100 * i, 100 * i + 50 }));
        assert_int_equal(gaps.count, INDEX_GAPS_MAX);
        assert_null(index_gaps_find(&gaps, 100));
        for (uint64_t i = 1; i <= 3 * INDEX_GAPS_MAX; i++) {
                assert_non_null(index_gaps_find(&gaps, 100 * i + 1));
                assert_int_equal(index_gaps_find(&gaps, 100 * i + 60) == NULL, i > 2 * INDEX_GAPS_MAX);
        }
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_any_jump_is_long_and_stays_exact_in_javascript),
                cmocka_unit_test(test_a_later_recovery_lands_above_an_earlier_one),
                cmocka_unit_test(test_wrong_clocks_give_random_ranges),
                cmocka_unit_test(test_survivors_choose_one_term),
                cmocka_unit_test(test_gaps_exclude_their_bounds),
                cmocka_unit_test(test_merging_forgets_no_gap),
        };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
