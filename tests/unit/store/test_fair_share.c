/* core/fair_share, compared with a search over all caps. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#include "base/rng.h"
#include "core/fair_share.h"

enum { COUNT_MAX = 8, SIZE_BOUND = 40 };

static uint64_t capped_sum(const uint64_t *sizes, size_t count, uint64_t cap) {
        uint64_t sum = 0;
        for (size_t i = 0; i < count; i++)
                sum += sizes[i] < cap ? sizes[i] : cap;
        return sum;
}

static void test_the_cap_is_the_highest_that_fits(void **state) {
        rq_rng rng = rq_rng_seeded(1);
        (void) state;
        for (int round = 0; round < 20000; round++) {
                uint64_t sizes[COUNT_MAX], cap = SIZE_BOUND;
                const size_t count = (size_t) rq_rng_below(&rng, COUNT_MAX + 1);
                const uint64_t budget = rq_rng_below(&rng, 200);
                for (size_t i = 0; i < count; i++)
                        sizes[i] = rq_rng_below(&rng, SIZE_BOUND);
                while (capped_sum(sizes, count, cap) > budget)
                        cap--;
                assert_true(fair_share(sizes, count, budget) == (cap == SIZE_BOUND ? FAIR_SHARE_UNLIMITED : cap));
        }
}

static void test_large_sizes_do_not_overflow(void **state) {
        uint64_t sizes[] = { UINT64_MAX, 10, UINT64_MAX };
        (void) state;
        assert_int_equal(fair_share(sizes, 3, 110), 50);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_the_cap_is_the_highest_that_fits),
                cmocka_unit_test(test_large_sizes_do_not_overflow),
        };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
