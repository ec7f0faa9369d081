/* Properties of the table of slot phases. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#include "core/slot_phase.h"

#define BIT(n) (1U << (n))

/* The set of phases that can follow `from`, without the events in `excluded`. */
static unsigned reachable(slot_phase from, unsigned excluded) {
        unsigned found = 0;
        for (int round = 0; round < SLOT_PHASES; round++)
                for (slot_phase p = SLOT_FORKING; p < SLOT_PHASES; p++)
                        for (slot_event e = 0; e < SLOT_EVENTS; e++)
                                if (((found | BIT(from)) & BIT(p)) != 0 && (excluded & BIT(e)) == 0)
                                        found |= BIT(slot_phase_after(p, e));
        return found & ~BIT(SLOT_NO_PHASE);
}

static void test_a_failed_database_runs_only_with_other_files(void **state) {
        const unsigned replacements = BIT(SLOT_ON_REPAIRED) | BIT(SLOT_ON_SNAPSHOT);
        (void) state;
        for (slot_phase p = SLOT_FORKING; p < SLOT_PHASES; p++)
                assert_true(reachable(p, 0) & BIT(SLOT_RUNNING));
        assert_int_equal(reachable(SLOT_HALTING, replacements), BIT(SLOT_FAILING) | BIT(SLOT_FAILED));
        assert_int_equal(reachable(SLOT_FAILING, replacements), BIT(SLOT_FAILED));
        assert_int_equal(reachable(SLOT_FAILED, replacements), 0);
        assert_int_equal(reachable(SLOT_FORKING, 0), BIT(SLOT_PHASES) - BIT(SLOT_WAITING));
}

static void test_a_database_runs_only_after_it_was_opened(void **state) {
        (void) state;
        for (slot_phase p = SLOT_FORKING; p < SLOT_PHASES; p++)
                if (p != SLOT_RUNNING && p != SLOT_DRAINING)
                        assert_false(reachable(p, BIT(SLOT_ON_OPENED)) & BIT(SLOT_RUNNING));
        assert_false(reachable(SLOT_RUNNING, BIT(SLOT_ON_OPENED) | BIT(SLOT_ON_STALLED)) & BIT(SLOT_RUNNING));
}

static void test_a_database_is_closed_only_when_durable_or_replaced(void **state) {
        (void) state;
        assert_false(reachable(SLOT_RUNNING, BIT(SLOT_ON_DURABLE) | BIT(SLOT_ON_SNAPSHOT) | BIT(SLOT_ON_REPAIRED)) &
                     BIT(SLOT_WAITING));
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_a_failed_database_runs_only_with_other_files),
                cmocka_unit_test(test_a_database_runs_only_after_it_was_opened),
                cmocka_unit_test(test_a_database_is_closed_only_when_durable_or_replaced),
        };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
