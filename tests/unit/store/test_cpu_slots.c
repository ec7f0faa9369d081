/* Which jobs get the CPU. Each job is a thread that computes only when the test lets it. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <unistd.h>
#include <cmocka.h>

#include "base/clock.h"
#include "sqlite/cpu_slots.h"

#define NEVER_OVERDUE_US (UINT64_C(3600) * 1000 * 1000)
#define wait_until(condition) while (!(condition)) (void) usleep(200)

typedef enum order { IDLE, YIELD, PAUSE, RESUME, END } order;

typedef struct job {
        cpu_slots *slots;
        uint64_t database, deadline_us;
        pthread_t thread;
        atomic_bool stop;
        _Atomic order order; /* the job resets it when it is done */
} job;

static void compute_us(uint64_t us) {
        for (const uint64_t until_us = rq_clock_thread_cpu_us() + us; rq_clock_thread_cpu_us() < until_us;)
                ;
}

static void *run(void *arg) {
        job *j = arg;
        cpu_job_begin(j->slots, j->database, &j->stop);
        compute_us(300);
        cpu_job_yield(UINT64_MAX); /* the first slice begins */
        for (;; j->order = IDLE) {
                wait_until(j->order != IDLE);
                if (j->order == END)
                        break;
                if (j->order == PAUSE) {
                        cpu_job_pause();
                } else if (j->order == RESUME) {
                        cpu_job_resume();
                } else {
                        compute_us(3500); /* more than any slice */
                        cpu_job_yield(j->deadline_us);
                }
        }
        cpu_job_end();
        return NULL;
}

static void tell(job *j, order what) {
        j->order = what;
        wait_until(j->order == IDLE);
}

/* Returns when the job has a slot, or waits for one. */
static void start(job *j, cpu_slots *s, uint64_t database) {
        const uint32_t waiting = cpu_slots_waiting(s);
        *j = (job) { .slots = s, .database = database, .deadline_us = UINT64_MAX, .order = YIELD };
        assert_int_equal(pthread_create(&j->thread, NULL, run, j), 0);
        wait_until(j->order == IDLE || cpu_slots_waiting(s) > waiting);
}

static bool runs(const job *j) { return j->order == IDLE; }

static void end(job *j) {
        wait_until(runs(j));
        j->order = END;
        assert_int_equal(pthread_join(j->thread, NULL), 0);
}

static void test_a_neighbor_has_one_more_slot(void **state) {
        cpu_slots s;
        job a[3], b[2];
        (void) state;
        cpu_slots_init(&s, 2, NEVER_OVERDUE_US);
        for (size_t i = 0; i < 3; i++)
                start(&a[i], &s, 1);
        assert_true(runs(&a[0]) && runs(&a[1]) && !runs(&a[2]));
        start(&b[0], &s, 2);
        start(&b[1], &s, 2);
        assert_true(runs(&b[0]) && !runs(&b[1]));
        tell(&a[0], PAUSE);
        wait_until(runs(&a[2]));
        assert_int_equal(cpu_slots_waiting(&s), 1);
        tell(&a[0], RESUME);
        end(&a[0]);
        assert_int_equal(cpu_slots_waiting(&s), 1);
        end(&a[1]);
        end(&b[1]);
        end(&b[0]);
        end(&a[2]);
        cpu_slots_done(&s);
}

static void test_databases_take_turns(void **state) {
        cpu_slots s;
        job a[3], b, c;
        (void) state;
        cpu_slots_init(&s, 1, NEVER_OVERDUE_US);
        for (size_t i = 0; i < 3; i++)
                start(&a[i], &s, 1);
        start(&b, &s, 2);
        start(&c, &s, 3);
        assert_int_equal(cpu_slots_waiting(&s), 3);
        a[0].order = YIELD;
        wait_until(runs(&a[1]));
        a[1].order = YIELD;
        wait_until(runs(&c)); /* before a[2], which came earlier */
        assert_false(runs(&a[0]) || runs(&a[1]) || runs(&a[2]));
        end(&c);
        end(&a[2]);
        end(&a[0]);
        end(&a[1]);
        end(&b);
        cpu_slots_done(&s);
}

static void test_a_stop_or_a_deadline_ends_the_wait(void **state) {
        cpu_slots s;
        job holder, waiter;
        (void) state;
        cpu_slots_init(&s, 1, NEVER_OVERDUE_US);
        start(&holder, &s, 1);
        start(&waiter, &s, 1);
        waiter.stop = true;
        cpu_slots_wake(&s, &waiter.stop);
        wait_until(runs(&waiter));
        waiter.stop = false;
        waiter.deadline_us = rq_clock_mono_us() + 20000;
        tell(&waiter, YIELD);
        assert_true(rq_clock_mono_us() >= waiter.deadline_us);
        assert_int_equal(cpu_slots_waiting(&s), 0);
        end(&waiter);
        end(&holder);
        cpu_slots_done(&s);
}

static void test_a_job_that_never_yields_loses_its_slot(void **state) {
        cpu_slots s;
        job stuck, next;
        (void) state;
        cpu_slots_init(&s, 1, 30000);
        start(&stuck, &s, 1);
        start(&next, &s, 1);
        end(&next);
        end(&stuck);
        cpu_slots_done(&s);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_a_neighbor_has_one_more_slot),
                cmocka_unit_test(test_databases_take_turns),
                cmocka_unit_test(test_a_stop_or_a_deadline_ends_the_wait),
                cmocka_unit_test(test_a_job_that_never_yields_loses_its_slot),
        };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
