/* The thresholds of health, at their borders. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#include "base/health.h"

static void space(void **state) {
        const uint64_t gib = UINT64_C(1) << 30, mib = UINT64_C(1) << 20;
        (void) state;
        assert_int_equal(rq_health_of_space(100 * gib, 4000 * gib), RQ_HEALTH_OK);
        assert_int_equal(rq_health_of_space(6 * gib, 4000 * gib), RQ_HEALTH_WARNING);
        assert_int_equal(rq_health_of_space(2 * gib, 20 * gib), RQ_HEALTH_OK);
        assert_int_equal(rq_health_of_space(gib / 4, gib / 2), RQ_HEALTH_WARNING);
        assert_int_equal(rq_health_of_space(gib / 64, 20 * gib), RQ_HEALTH_CRITICAL);
        assert_int_equal(rq_health_of_space(64 * mib, 100 * mib), RQ_HEALTH_WARNING);
        assert_int_equal(rq_health_of_space(64 * mib - 1, 100 * mib), RQ_HEALTH_CRITICAL);
        assert_int_equal(rq_health_of_space(512 * mib, 600 * mib),
                         RQ_HEALTH_OK); /* a small disk that is nearly empty */
        assert_int_equal(rq_health_of_space(10 * gib, 4000 * gib), RQ_HEALTH_OK); /* little of it, but much */
        assert_int_equal(rq_health_of_space(10 * gib - 1, 4000 * gib), RQ_HEALTH_WARNING);
        assert_int_equal(rq_health_of_space(600 * mib, 0), RQ_HEALTH_OK); /* nobody knows of how much */
        assert_int_equal(rq_health_of_space(500 * mib, 0), RQ_HEALTH_WARNING);
}

static void certificates(void **state) {
        const int64_t day = 86400, now = 1000 * day;
        int64_t days;
        (void) state;
        assert_int_equal(rq_health_of_certificate(now, now - 1, now + 90 * day, &days), RQ_HEALTH_OK);
        assert_int_equal(days, 90);
        assert_int_equal(rq_health_of_certificate(now, 0, now + 30 * day - 1, &days), RQ_HEALTH_WARNING);
        assert_int_equal(days, 29);
        assert_int_equal(rq_health_of_certificate(now, 0, now + 6 * day, &days), RQ_HEALTH_CRITICAL);
        assert_int_equal(rq_health_of_certificate(now, 0, now - 1, &days), RQ_HEALTH_CRITICAL);
        assert_int_equal(days, -1);
        assert_int_equal(rq_health_of_certificate(now, now + 1, now + 900 * day, &days), RQ_HEALTH_CRITICAL);
        assert_int_equal(rq_health_of_certificate(now, now, now + 30 * day, &days),
                         RQ_HEALTH_OK); /* from this second on */
        assert_int_equal(rq_health_of_certificate(now, 0, now + 7 * day, &days), RQ_HEALTH_WARNING);
        assert_int_equal(rq_health_of_certificate(now, 0, now + 7 * day - 1, &days), RQ_HEALTH_CRITICAL);
        /* Of a shorter life: the last quarter, the last twelfth. */
        assert_int_equal(rq_health_of_certificate(now, now - 61 * day, now + 29 * day, &days), RQ_HEALTH_OK);
        assert_int_equal(rq_health_of_certificate(now, now - 70 * day, now + 20 * day, &days), RQ_HEALTH_WARNING);
        assert_int_equal(rq_health_of_certificate(now, now - day / 2, now + day / 2, &days), RQ_HEALTH_OK);
        assert_int_equal(rq_health_of_certificate(now, now - day, now + day / 24, &days), RQ_HEALTH_CRITICAL);
        assert_int_equal(rq_health_of_certificate(now, 0, now, &days), RQ_HEALTH_CRITICAL);
        assert_int_equal(days, 0); /* its last second */
        assert_int_equal(rq_health_of_certificate(now, 0, now - day - 1, &days), RQ_HEALTH_CRITICAL);
        assert_int_equal(days, -2);
}

static void clocks(void **state) {
        (void) state;
        assert_int_equal(rq_health_of_clock(2000000), RQ_HEALTH_OK);
        assert_int_equal(rq_health_of_clock(2500000), RQ_HEALTH_OK);
        assert_int_equal(rq_health_of_clock(2500001), RQ_HEALTH_WARNING);
        assert_int_equal(rq_health_of_clock(-5000000), RQ_HEALTH_WARNING);
        assert_int_equal(rq_health_of_clock(-5000001), RQ_HEALTH_CRITICAL);
        assert_int_equal(rq_health_of_clock(-3000000), RQ_HEALTH_WARNING);
        assert_int_equal(rq_health_of_clock(-6000000), RQ_HEALTH_CRITICAL);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(space),
                cmocka_unit_test(certificates),
                cmocka_unit_test(clocks),
        };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
