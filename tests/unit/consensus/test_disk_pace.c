/* When the log's disk is called too slow. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "status/disk_pace.h"

enum { ELECTION_US = 500 * 1000, MINUTE_US = 60 * 1000 * 1000 };

static void add(rq_histogram *h, unsigned count, uint64_t ms) {
        for (unsigned i = 0; i < count; i++)
                rq_histogram_add(h, ms * 1000000);
}

static void the_last_minutes_count(void **state) {
        rq_histogram syncs = {0};
        disk_pace pace = {0};
        uint64_t now_us = 1;
        (void) state;
        add(&syncs, 200, 2000);
        assert_false(disk_pace_is_slow(&pace, &syncs, ELECTION_US, now_us)); /* it has just started */
        add(&syncs, 1000, 2);
        assert_false(disk_pace_is_slow(&pace, &syncs, ELECTION_US, now_us += MINUTE_US));
        add(&syncs, 5, 300);
        assert_false(disk_pace_is_slow(&pace, &syncs, ELECTION_US, now_us += 1000));
        add(&syncs, 10, 300);
        assert_true(disk_pace_is_slow(&pace, &syncs, ELECTION_US, now_us += 1000));
        add(&syncs, 5000, 200);
        assert_false(disk_pace_is_slow(&pace, &syncs, ELECTION_US, now_us += 1000));
        add(&syncs, 99, 2);
        assert_false(disk_pace_is_slow(&pace, &syncs, ELECTION_US, now_us += MINUTE_US));
}

static void a_log_that_was_opened_anew(void **state) {
        rq_histogram syncs = {0};
        disk_pace pace = {0};
        (void) state;
        add(&syncs, 1000, 300);
        (void) disk_pace_is_slow(&pace, &syncs, ELECTION_US, 1);
        syncs = (rq_histogram) {0};
        add(&syncs, 500, 300);
        assert_false(disk_pace_is_slow(&pace, &syncs, ELECTION_US, 2 * MINUTE_US));
}

int main(void) {
        const struct CMUnitTest tests[] = { cmocka_unit_test(the_last_minutes_count),
                                            cmocka_unit_test(a_log_that_was_opened_anew) };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
