/* A loop is woken by each signal that it hasn't seen yet, and sleeps otherwise. */
#include <sched.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#include "loop/background.h"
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

static struct {
        rq_loop *loop;
        rq_background *thread;
        rq_job jobs[2];
        atomic_int runs;
        int done;
} chain;

static void count_run(rq_job *job) {
        (void) job;
        chain.runs++;
}

static void restart_once(rq_job *job) {
        if (chain.done++ > 0)
                return;
        rq_background_start(chain.thread, job, 0);
        rq_background_start(chain.thread, &chain.jobs[1], 0);
        while (chain.runs < 3) /* then the first of the two has finished */
                (void) sched_yield();
        rq_loop_stop(chain.loop);
}

static void a_restarted_job_is_done_in_a_later_iteration(void **state) {
        (void) state;
        assert_int_equal(rq_loop_new(&chain.loop), RQ_OK);
        assert_int_equal(rq_background_new(chain.loop, "test", &chain.thread), RQ_OK);
        chain.jobs[0] = chain.jobs[1] = (rq_job) { .run = count_run, .done = restart_once };
        rq_background_start(chain.thread, &chain.jobs[0], 0);
        rq_loop_run(chain.loop);
        assert_int_equal(chain.done, 1);
        (void) rq_background_free(chain.thread);
        assert_int_equal(chain.done, 3);
        (void) rq_loop_free(chain.loop);
}

int main(void) {
        const struct CMUnitTest tests[] = { cmocka_unit_test(test_signals),
                                            cmocka_unit_test(a_restarted_job_is_done_in_a_later_iteration) };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
