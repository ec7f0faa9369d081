#include "node/iteration.h"

#include "base/clock.h"

enum { TIMER_US_MIN = 1000 };

static void set_timer(iteration *it, uint64_t due_us) {
        if (due_us >= it->timer_us)
                return; /* a timer that fires early costs less than setting it in each iteration */
        const uint64_t now_us = rq_clock_mono_us();
        const uint64_t after_us = due_us > now_us + TIMER_US_MIN ? due_us - now_us : TIMER_US_MIN;
        it->timer_us = now_us + after_us;
        rq_timer_set(&it->timer, after_us);
}

void iteration_run(iteration *it) {
        if (it->parts->node->driver == NULL) /* the directory could not be reopened, and the service is exiting */
                return;
        parts_step(it->parts);
        set_timer(it, parts_deadline_us(it->parts));
}

static void on_wake(void *arg) { iteration_run(arg); }

static void on_timer(void *arg) {
        iteration *it = arg;
        it->timer_us = UINT64_MAX;
        iteration_run(it);
}

rq_err iteration_init(iteration *it, const parts *p) {
        *it = (iteration) { .parts = p, .timer_us = UINT64_MAX };
        const rq_err r = rq_timer_init(&it->timer, p->node->o.loop, on_timer, it);
        return r < 0 ? r : rq_task_init(&p->node->iteration, p->node->o.loop, on_wake, it);
}

void iteration_done(iteration *it) {
        rq_timer_done(&it->timer);
        if (it->parts != NULL)
                rq_task_done(&it->parts->node->iteration);
}
