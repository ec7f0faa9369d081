/* When a backup is due, whoever made the last one, and however often it fails. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#include "time/schedule.h"

#define S UINT64_C(1000000)

static void goes_on_in_step(void **state) {
        (void) state;
        schedule s = schedule_begin(300 * S, 1000 * S);
        assert_int_equal(s.due_us, 1300 * S); /* as rqlite's */
        schedule_done(&s, 1302 * S);
        assert_int_equal(s.due_us, 1600 * S);
        schedule_done(&s, 2250 * S); /* it took longer than an interval */
        assert_int_equal(s.due_us, 2500 * S);
        schedule_done(&s, 2300 * S); /* one between, that was asked for */
        assert_int_equal(s.due_us, 2500 * S);
}

static void takes_over(void **state) {
        (void) state;
        schedule s = schedule_begin(3600 * S, 1000 * S);
        schedule_last_was(&s, 90000 * S, 90600 * S, 1000 * S);
        assert_int_equal(s.due_us, 4000 * S);
        schedule_last_was(&s, 90000 * S, 89990 * S, 1000 * S); /* by a node whose clock is a little ahead */
        assert_int_equal(s.due_us, 4600 * S);
        schedule_last_was(&s, 90000 * S, 50 * S, 1000 * S); /* its age is unknown */
        assert_int_equal(s.due_us, 1000 * S);
        schedule_last_was(&s, 90000 * S, 99999 * S, 1000 * S);
        assert_int_equal(s.due_us, 1000 * S);
        s = schedule_begin(3600 * S, 1000 * S);
        schedule_never_was(&s, 1000 * S);
        assert_int_equal(s.due_us, 1060 * S);
        s = schedule_begin(5 * S, 1000 * S);
        schedule_never_was(&s, 1000 * S);
        assert_int_equal(s.due_us, 1005 * S);
}

static void pauses_grow(void **state) {
        (void) state;
        schedule s = schedule_begin(3600 * S, 0);
        uint64_t last = 0;
        for (int i = 0; i < 100; i++) {
                schedule_failed(&s, 0);
                assert_true(s.due_us >= last && s.due_us <= 600 * S);
                last = s.due_us;
        }
        assert_int_equal(last, 600 * S);
        schedule_done(&s, 600 * S);
        schedule_failed(&s, 0);
        assert_int_equal(s.due_us, 5 * S);
        s = schedule_begin(S, 0); /* never longer than an interval */
        schedule_failed(&s, 0);
        assert_int_equal(s.due_us, S);
}

int main(void) {
        const struct CMUnitTest tests[] = { cmocka_unit_test(goes_on_in_step), cmocka_unit_test(takes_over),
                                            cmocka_unit_test(pauses_grow) };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
