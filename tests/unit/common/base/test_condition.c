/* The condition variable: no wake-up is lost, and a timeout is reported only when its time has come. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#include "base/clock.h"
#include "base/condition.h"

enum { THREADS = 3, ROUNDS = 300 };

typedef struct ring {
        pthread_mutex_t mutex;
        rq_condition changed;
        unsigned joined, count;
} ring;

/* The threads count in turn. One lost wake-up leaves all of them asleep. */
static void *count_in_turn(void *arg) {
        ring *r = arg;
        (void) pthread_mutex_lock(&r->mutex);
        const unsigned number = r->joined++;
        for (unsigned round = 0; round < ROUNDS; round++) {
                while (r->count % THREADS != number)
                        (void) rq_condition_wait(&r->changed, &r->mutex, RQ_CONDITION_FOREVER);
                r->count++;
                (void) pthread_mutex_unlock(&r->mutex);
                rq_condition_broadcast(&r->changed);
                (void) pthread_mutex_lock(&r->mutex);
        }
        (void) pthread_mutex_unlock(&r->mutex);
        return NULL;
}

static void test_no_wake_up_is_lost(void **state) {
        ring r = { .mutex = PTHREAD_MUTEX_INITIALIZER };
        pthread_t threads[THREADS];
        (void) state;
        for (int i = 0; i < THREADS; i++)
                assert_int_equal(pthread_create(&threads[i], NULL, count_in_turn, &r), 0);
        for (int i = 0; i < THREADS; i++)
                assert_int_equal(pthread_join(threads[i], NULL), 0);
        assert_int_equal(r.count, THREADS * ROUNDS);
}

static void test_a_timeout(void **state) {
        ring r = { .mutex = PTHREAD_MUTEX_INITIALIZER };
        const uint64_t until_us = rq_clock_mono_us() + 3000;
        (void) state;
        rq_condition_signal(&r.changed); /* nobody waits, and it isn't remembered */
        (void) pthread_mutex_lock(&r.mutex);
        assert_false(rq_condition_wait(&r.changed, &r.mutex, 0));
        assert_false(rq_condition_wait(&r.changed, &r.mutex, until_us));
        assert_true(rq_clock_mono_us() >= until_us);
        assert_int_not_equal(pthread_mutex_trylock(&r.mutex), 0);
        (void) pthread_mutex_unlock(&r.mutex);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_no_wake_up_is_lost),
                cmocka_unit_test(test_a_timeout),
        };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
