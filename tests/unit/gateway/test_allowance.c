/* The stored remainder of -access-staleness, and how often it is renewed. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "auth/access_copy.h"
#include "core/allowance.h"

#define SECOND_US UINT64_C(1000000)
#define HOUR_US   (3600 * SECOND_US)
#define DATE_US   (1800000000 * SECOND_US)

static const allowance sample = { .epoch = 0x0102030405060708, .index = 17, .staleness_us = 720 * HOUR_US,
                                  .expires_wall_us = DATE_US + 720 * HOUR_US, .left_us = 700 * HOUR_US };

static void test_golden_sample(void **state) {
        uint8_t written[ALLOWANCE_BYTES], golden[ALLOWANCE_BYTES + 1];
        allowance found;
        (void) state;
        FILE *file = fopen(RQ_GOLDEN_DIR "/allowance.v1", "rb");
        assert_non_null(file);
        const rq_bytes bytes = rq_bytes_of(golden, fread(golden, 1, sizeof golden, file));
        (void) fclose(file);
        assert_true(allowance_decode(bytes, &found));
        assert_memory_equal(&found, &sample, sizeof sample);
        allowance_encode(&sample, written);
        assert_memory_equal(written, golden, sizeof written);
        for (size_t bit = 0; bit < 8 * bytes.size; bit++) {
                golden[bit / 8] ^= (uint8_t) (1 << bit % 8);
                assert_false(allowance_decode(bytes, &found));
                golden[bit / 8] ^= (uint8_t) (1 << bit % 8);
        }
        assert_false(allowance_decode(rq_bytes_of(golden, bytes.size - 1), &found));
}

static uint64_t hours_left(uint64_t staleness_h, uint64_t wall_us) {
        allowance a = sample;
        allowance_resume(&a, staleness_h * HOUR_US, wall_us);
        const uint64_t left_us = a.left_us;
        allowance_resume(&a, sample.staleness_us, 0); /* nothing gives it back */
        assert_true(a.left_us <= left_us);
        return left_us / HOUR_US;
}

static void test_a_start_never_gains(void **state) {
        (void) state;
        assert_int_equal(hours_left(720, DATE_US + 100 * HOUR_US), 620);
        assert_int_equal(hours_left(720, DATE_US + 800 * HOUR_US), 0);
        assert_int_equal(hours_left(720, 0), 700);
        assert_int_equal(hours_left(9000, DATE_US), 700);
        assert_int_equal(hours_left(24, DATE_US), 4);
        assert_int_equal(hours_left(1, 0), 0);
}

static void test_leases(void **state) {
        (void) state;
        assert_int_equal(allowance_lease_us(720 * HOUR_US, 0), 2 * SECOND_US);
        assert_int_equal(allowance_lease_us(720 * HOUR_US, 60 * SECOND_US), 60 * SECOND_US);
        assert_int_equal(allowance_lease_us(720 * HOUR_US, 9 * HOUR_US), HOUR_US / 2);
        assert_int_equal(allowance_lease_us(HOUR_US, 9 * HOUR_US), HOUR_US / 16);
}

static uint64_t seconds_until_due(uint64_t staleness_us, bool is_replica) {
        access_copy copy = { .staleness_us = staleness_us };
        uint64_t seconds = 0;
        assert_true(access_copy_is_due(&copy, is_replica, 0));
        access_copy_confirm(&copy, HOUR_US);
        while (!access_copy_is_due(&copy, is_replica, HOUR_US + seconds * SECOND_US))
                seconds++;
        return seconds;
}

static void test_confirmations(void **state) {
        (void) state;
        assert_int_equal(seconds_until_due(10 * SECOND_US, false), 1);
        assert_int_equal(seconds_until_due(10 * SECOND_US, true), 2);
        assert_int_equal(seconds_until_due(HOUR_US, true), 57);
        assert_int_equal(seconds_until_due(720 * HOUR_US, true), 600);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_golden_sample), cmocka_unit_test(test_a_start_never_gains),
                cmocka_unit_test(test_leases), cmocka_unit_test(test_confirmations),
        };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
