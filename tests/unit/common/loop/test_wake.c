/* A loop is woken by each signal that it hasn't seen yet, and sleeps otherwise. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#include "loop/loop.h"

typedef struct woken {
        rq_wake wake;
        int count, signals_left;
} woken;

static void on_wake(void *arg) {
        woken *w = arg;
        w->count++;
        if (w->signals_left-- > 0)
                rq_wake_signal(&w->wake);
}

static void turn(rq_loop *loop) {
        for (int i = 0; i < 5; i++)
                (void) event_base_loop(rq_loop_base(loop), EVLOOP_ONCE | EVLOOP_NONBLOCK);
}

static void test_signals(void **state) {
        rq_loop *loop;
        woken w = {0};
        (void) state;
        assert_int_equal(rq_loop_new(&loop), RQ_OK);
        assert_int_equal(rq_wake_init(&w.wake, loop, on_wake, &w), RQ_OK);
        turn(loop);
        assert_int_equal(w.count, 0);

        rq_wake_signal(&w.wake);
        rq_wake_signal(&w.wake);
        turn(loop);
        assert_int_equal(w.count, 1);

        w.signals_left = 2; /* these come while the handler runs */
        rq_wake_signal(&w.wake);
        turn(loop);
        assert_int_equal(w.count, 4);
        rq_wake_done(&w.wake);
        (void) rq_loop_free(loop);
}

int main(void) {
        const struct CMUnitTest tests[] = { cmocka_unit_test(test_signals) };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
