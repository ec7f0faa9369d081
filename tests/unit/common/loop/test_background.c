/* Each job runs once on the thread and ends on the loop, unless it was canceled in time. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#include <pthread.h>
#include <semaphore.h>

#include "loop/background.h"
#include "loop_wait.h"

enum { JOBS = 2000 };

/* Its counters are plain, so that ThreadSanitizer sees a missing handover. */
typedef struct counted {
        rq_job job;
        sem_t *started, *may_end; /* NULL: it doesn't wait */
        pthread_t thread;
        int runs, ends;
        bool is_canceled;
} counted;

static void run(rq_job *job) {
        counted *c = RQ_LIST_ENTRY(job, counted, job);
        if (c->started != NULL) {
                (void) sem_post(c->started);
                (void) sem_wait(c->may_end);
        }
        c->thread = pthread_self();
        c->runs++;
}

static void done(rq_job *job) {
        counted *c = RQ_LIST_ENTRY(job, counted, job);
        assert_int_equal(c->runs, 1);
        assert_false(pthread_equal(c->thread, pthread_self()));
        c->ends++;
}

static void test_cancellation_races_with_the_thread(void **state) {
        static counted jobs[JOBS];
        rq_loop *loop;
        rq_background *b;
        (void) state;
        assert_int_equal(rq_loop_new(&loop), RQ_OK);
        assert_int_equal(rq_background_new(loop, "test", &b), RQ_OK);
        for (int i = 0; i < JOBS; i++) {
                jobs[i].job = (rq_job) { .run = run, .done = done };
                rq_background_start(b, &jobs[i].job, (uint64_t) i % 5);
                if (i % 3 == 2)
                        jobs[i - 1].is_canceled = rq_background_cancel(b, &jobs[i - 1].job);
        }
        for (int i = 0; i < JOBS; i++)
                while (!jobs[i].is_canceled && jobs[i].ends == 0)
                        test_loop_wait(loop);
        (void) rq_background_free(b);
        for (int i = 0; i < JOBS; i++) {
                assert_int_equal(jobs[i].runs, !jobs[i].is_canceled);
                assert_int_equal(jobs[i].ends, !jobs[i].is_canceled);
        }
        (void) rq_loop_free(loop);
}

static void test_free_ends_the_running_job(void **state) {
        rq_loop *loop;
        rq_background *b;
        sem_t started, may_end;
        counted running = { .job = { .run = run, .done = done }, .started = &started, .may_end = &may_end },
                waiting = { .job = { .run = run, .done = done } };
        (void) state;
        assert_int_equal(sem_init(&started, 0, 0) | sem_init(&may_end, 0, 0), 0);
        assert_int_equal(rq_loop_new(&loop), RQ_OK);
        assert_int_equal(rq_background_new(loop, "test", &b), RQ_OK);
        rq_background_start(b, &running.job, 1);
        assert_int_equal(sem_wait(&started), 0);
        rq_background_start(b, &waiting.job, 2);
        assert_false(rq_background_cancel(b, &running.job));
        assert_true(rq_background_cancel(b, &waiting.job));
        assert_int_equal(sem_post(&may_end), 0);
        (void) rq_background_free(b);
        assert_int_equal(running.ends, 1);
        assert_int_equal(waiting.runs + waiting.ends, 0);
        (void) rq_loop_free(loop);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_cancellation_races_with_the_thread),
                cmocka_unit_test(test_free_ends_the_running_job),
        };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
