/* For tests that run an event loop themselves while they wait for a condition. */
#ifndef RQ_TEST_LOOP_WAIT_H
#define RQ_TEST_LOOP_WAIT_H

#include <event2/event.h>

#include "base/assert.h"
#include "loop/loop.h"

static inline void test_loop_on_timeout(void *arg) { (void) arg; }

/* Handles the next events. Returns after 3 ms without any, since the condition may depend on something else. */
static inline void test_loop_wait(rq_loop *loop) {
        rq_timer timeout = {0};
        const rq_err r = rq_timer_init(&timeout, loop, test_loop_on_timeout, NULL);
        rq_assert(r == RQ_OK);
        rq_timer_set(&timeout, 3000);
        (void) event_base_loop(rq_loop_base(loop), EVLOOP_ONCE);
        rq_timer_done(&timeout);
}

#endif
