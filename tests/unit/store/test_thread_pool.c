#include <setjmp.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>
#include <unistd.h>
#include <cmocka.h>

#include "disk/thread_pool.h"

typedef struct job {
        pool_task task;
        atomic_bool blocks, running, overlapped;
        atomic_uint runs;
        uint32_t next_ms;
} job;

static uint32_t run(void *arg) {
        job *j = arg;
        if (atomic_exchange(&j->running, true))
                j->overlapped = true;
        j->runs++;
        while (j->blocks)
                (void) usleep(100);
        j->running = false;
        return j->next_ms;
}

static void init(job *j, thread_pool *p, bool blocks, uint32_t next_ms) {
        *j = (job) { .task = { .pool = p, .run = run, .arg = j }, .blocks = blocks, .next_ms = next_ms };
}

static void await_runs(const job *j, unsigned count) {
        for (int i = 0; i < 600000 && j->runs < count; i++)
                (void) usleep(100);
        assert_true(j->runs >= count);
}

static thread_pool *pool_of(uint32_t threads_max) {
        thread_pool *p;
        const thread_pool_options options = { .name = "test", .threads_max = threads_max };
        assert_int_equal(thread_pool_new(&options, &p), RQ_OK);
        return p;
}

static void test_blocked_tasks_delay_others_only_at_the_limit(void **state) {
        thread_pool *p = pool_of(3);
        job blocked[3], timed, late;
        (void) state;
        init(&timed, p, false, 1);
        init(&late, p, false, POOL_TASK_SLEEP);
        pool_task_wake_in(&timed.task, 1);
        for (int i = 0; i < 3; i++) {
                await_runs(&timed, timed.runs + 3);
                init(&blocked[i], p, true, POOL_TASK_SLEEP);
                pool_task_wake(&blocked[i].task);
                await_runs(&blocked[i], 1);
        }
        pool_task_wake(&late.task);
        pool_task_wake(&blocked[0].task); /* while it runs */
        assert_true(thread_pool_threads(p) == 3 && late.runs == 0);
        for (int i = 0; i < 3; i++)
                blocked[i].blocks = false;
        await_runs(&late, 1);
        await_runs(&blocked[0], 2);
        pool_task_stop(&timed.task);
        pool_task_stop(&late.task);
        for (int i = 0; i < 3; i++) {
                pool_task_stop(&blocked[i].task);
                assert_true(!blocked[i].overlapped && blocked[i].runs == (i == 0 ? 2 : 1));
        }
        assert_null(thread_pool_free(p));
}

static void test_ready_tasks_take_turns_until_they_are_stopped(void **state) {
        thread_pool *p = pool_of(1);
        job busy[2];
        (void) state;
        for (int i = 0; i < 2; i++) {
                init(&busy[i], p, false, 0);
                pool_task_wake(&busy[i].task);
                await_runs(&busy[i], 100);
        }
        pool_task_stop(&busy[0].task);
        const unsigned runs = busy[0].runs;
        pool_task_wake(&busy[0].task);
        await_runs(&busy[1], busy[1].runs + 100);
        assert_int_equal(busy[0].runs, runs);
        pool_task_stop(&busy[1].task);
        assert_null(thread_pool_free(p));
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_blocked_tasks_delay_others_only_at_the_limit),
                cmocka_unit_test(test_ready_tasks_take_turns_until_they_are_stopped),
        };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
