/* Properties of a load's table of phases. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "core/load_machine.h"

/* Whether a path of at least one and at most so many steps leads there. */
static bool leads_to(load_phase from, load_phase to, unsigned steps) {
        for (load_phase next = 0; steps > 0 && next < LOAD_PHASES; next++)
                if (load_phase_may_follow(from, next) && (next == to || leads_to(next, to, steps - 1)))
                        return true;
        return false;
}

static void test_a_load_commits_at_most_once_and_never_after_its_outcome(void **state) {
        (void) state;
        for (load_phase p = 0; p < LOAD_PHASES; p++) {
                const bool is_open = p == LOAD_GATHERING || p == LOAD_SENDING;
                assert_int_equal(leads_to(p, LOAD_COMMITTING, LOAD_PHASES), is_open);
                assert_int_equal(leads_to(p, LOAD_SENDING, LOAD_PHASES), is_open);
        }
}

static void test_a_load_can_always_end_but_only_once(void **state) {
        (void) state;
        for (load_phase p = 0; p < LOAD_PHASES; p++) {
                assert_true(leads_to(LOAD_GATHERING, p, LOAD_PHASES));
                assert_int_equal(load_phase_may_follow(p, LOAD_ENDED), p != LOAD_ENDED);
                assert_false(load_phase_may_follow(LOAD_ENDED, p));
        }
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_a_load_commits_at_most_once_and_never_after_its_outcome),
                cmocka_unit_test(test_a_load_can_always_end_but_only_once),
        };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
