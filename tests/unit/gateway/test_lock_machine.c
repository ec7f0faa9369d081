/* The write lock's table of states. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "core/lock_machine.h"

static void test_the_lock_can_always_become_free(void **state) {
        (void) state;
        for (lock_state s = LOCK_FREE; s < LOCK_STATES; s++) {
                assert_int_equal(lock_state_after(lock_state_after(s, LOCK_ON_CANCEL), LOCK_ON_RELEASE), LOCK_FREE);
                assert_int_equal(lock_state_after(lock_state_after(s, LOCK_ON_RELEASE), LOCK_ON_CANCEL), LOCK_FREE);
                for (lock_event e = 0; e < LOCK_EVENTS; e++) {
                        const lock_state next = lock_state_after(s, e);
                        if (next == LOCK_HELD && s != LOCK_HELD) /* no holder runs before the queue is drained */
                                assert_true(s == LOCK_DRAINING && e == LOCK_ON_DRAINED);
                        if (next != LOCK_INVALID && lock_blocks_writes(s) && !lock_blocks_writes(next))
                                assert_true(e == LOCK_ON_RELEASE || e == LOCK_ON_KEEP);
                }
        }
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_the_lock_can_always_become_free),
        };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
