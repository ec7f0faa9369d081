/* Properties of an operation's table of phases, checked on all of its paths. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "core/operation_machine.h"

#define BIT(n) (1U << (n))

/* The phases that can be reached from this one, which is among them, without the events that are left out. */
static unsigned reachable(operation_phase from, bool is_write, unsigned left_out) {
        unsigned found = BIT(from), before = 0;
        while (found != before) {
                before = found;
                for (operation_phase p = OP_DRAFT; p < OP_PHASES; p++)
                        for (operation_event e = 0; e < OP_EVENTS; e++)
                                if ((before & BIT(p)) != 0 && (left_out & BIT(e)) == 0)
                                        found |= BIT(operation_phase_after(p, e, is_write)) & ~BIT(OP_INVALID);
        }
        return found;
}

static bool may_send(unsigned phases, bool is_write) {
        for (operation_phase p = OP_DRAFT; p < OP_PHASES; p++)
                if ((phases & BIT(p)) != 0 && operation_phase_after(p, OP_ON_SEND, is_write) != OP_INVALID)
                        return true;
        return false;
}

static void test_a_write_is_sent_again_only_after_a_refusal(void **state) {
        (void) state;
        assert_false(may_send(reachable(OP_SENT, true, BIT(OP_ON_REFUSE) | BIT(OP_ON_END)), true));
        assert_true(may_send(reachable(OP_SENT, true, BIT(OP_ON_END)), true));
        assert_true(may_send(reachable(OP_SENT, false, BIT(OP_ON_REFUSE) | BIT(OP_ON_END)), false));
}

static void test_a_part_of_a_result_prevents_another_attempt(void **state) {
        (void) state;
        assert_false(may_send(reachable(OP_STREAMING, false, BIT(OP_ON_END)), false));
        assert_false(may_send(reachable(OP_STREAMING, true, BIT(OP_ON_END)), true));
        assert_false(may_send(reachable(OP_COLLECTING, true, BIT(OP_ON_END)), true));
}

static void test_an_operation_can_always_end_but_only_once(void **state) {
        (void) state;
        for (int is_write = 0; is_write <= 1; is_write++) {
                const unsigned phases = reachable(OP_DRAFT, is_write, 0);
                assert_int_equal(phases | BIT(OP_INVALID) | (is_write ? 0 : BIT(OP_IN_DOUBT)), BIT(OP_PHASES) - 1);
                for (operation_phase p = OP_DRAFT; p < OP_PHASES; p++)
                        if ((phases & BIT(p)) != 0)
                                assert_int_equal(operation_phase_after(p, OP_ON_END, is_write),
                                                 p == OP_ENDED ? OP_INVALID : OP_ENDED);
        }
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_a_write_is_sent_again_only_after_a_refusal),
                cmocka_unit_test(test_a_part_of_a_result_prevents_another_attempt),
                cmocka_unit_test(test_an_operation_can_always_end_but_only_once),
        };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
