/* The record of mirrors: their lag over time, and its limits. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "core/mirror_table.h"

#define S(seconds) ((seconds) * UINT64_C(1000000))

static const mirror_outcome unchanged = { .was_current = true, .was_served = true }, partial = { .was_served = true };

static mirror_visit begin(mirror_table *t, uint64_t database, const char *name, mirror_phase phase, uint64_t index,
                          uint64_t now_us) {
        const mirror_row request = { .database = database, .index = index, .phase = phase,
                                     .labels = { [LABEL_NAME] = rq_bytes_text(name) } };
        return mirror_table_begin(t, &request, now_us);
}

static void expect(mirror_table *t, const char *name, uint64_t now_us, mirror_phase phase, uint64_t lag_us) {
        uint8_t text[1024];
        uint64_t first = 1;
        rq_bytes rows = rq_bytes_of(text, mirror_table_write(t, &first, 0, now_us, text, sizeof text));
        mirror_row row;
        do
                assert_true(mirror_row_take(&rows, &row));
        while (!rq_bytes_equal(row.labels[LABEL_NAME], rq_bytes_text(name)));
        assert_int_equal(row.phase, phase);
        assert_int_equal(row.lag_us, lag_us);
}

static size_t count_rows(mirror_table *t, uint64_t database, uint64_t now_us) {
        static uint8_t text[1024 * 1024];
        size_t count = 0;
        mirror_row row;
        for (uint64_t first = 1; first != 0;) {
                rq_bytes rows = rq_bytes_of(text, mirror_table_write(t, &first, database, now_us, text, sizeof text));
                while (mirror_row_take(&rows, &row))
                        count++;
        }
        return count;
}

static void add_many(mirror_table *t, uint64_t database, unsigned count) {
        char name[16];
        for (unsigned i = 0; i < count; i++) {
                (void) snprintf(name, sizeof name, "m%u", i);
                mirror_table_end(t, begin(t, database, name, MIRROR_CURRENT, 1, S(1)), unchanged, S(1));
        }
}

static void the_life_of_a_mirror(void **state) {
        mirror_table t;
        (void) state;
        mirror_table_init(&t);
        mirror_table_end(&t, begin(&t, 0, "a", MIRROR_FIRST_COPY, 0, S(1)), partial, S(2));
        expect(&t, "a", S(3), MIRROR_FIRST_COPY, MIRROR_LAG_UNKNOWN);
        mirror_visit visit = begin(&t, 0, "a", MIRROR_CURRENT, 7, S(4));
        expect(&t, "a", S(50), MIRROR_CURRENT, 0);
        mirror_table_end(&t, visit, unchanged, S(59));
        expect(&t, "a", S(1059), MIRROR_SILENT, S(1000));

        /* The response to its wait turns out to be only the beginning. */
        visit = begin(&t, 0, "a", MIRROR_CURRENT, 7, S(2000));
        mirror_table_end(&t, visit, (mirror_outcome) { .was_served = true, .sent_index = 90 }, S(2000));
        expect(&t, "a", S(2001), MIRROR_CURRENT, S(1));
        mirror_table_end(&t, begin(&t, 0, "a", MIRROR_CATCHING_UP, 7, S(2002)), partial, S(2003));
        expect(&t, "a", S(2059), MIRROR_CATCHING_UP, S(2000));

        mirror_table_end(&t, begin(&t, 0, "a", MIRROR_CURRENT, 90, S(2060)), (mirror_outcome) {0}, S(2060));
        expect(&t, "a", S(2063), MIRROR_SILENT, S(60));
        assert_int_equal(count_rows(&t, 0, S(2059 + MIRROR_KEPT_S)), 1);
        assert_int_equal(count_rows(&t, 0, S(2060 + MIRROR_KEPT_S)), 0);
        mirror_table_done(&t);
}

static void a_silent_mirror_of_an_idle_database_does_not_lag(void **state) {
        mirror_table t;
        (void) state;
        mirror_table_init(&t);
        mirror_table_end(&t, begin(&t, 0, "older", MIRROR_CURRENT, 6, S(1)), unchanged, S(2));
        mirror_table_end(&t, begin(&t, 0, "same", MIRROR_CURRENT, 7, S(3)), unchanged, S(4));
        mirror_table_end(&t, begin(&t, 0, "waits", MIRROR_CURRENT, 7, S(900)), unchanged, S(955));
        expect(&t, "older", S(960), MIRROR_SILENT, S(958));
        expect(&t, "same", S(960), MIRROR_SILENT, S(5));
        mirror_table_done(&t);
}

static void an_abandoned_request_does_not_count(void **state) {
        mirror_table t;
        (void) state;
        mirror_table_init(&t);
        const mirror_visit lost = begin(&t, 0, "a", MIRROR_CURRENT, 7, S(1));
        const mirror_visit again = begin(&t, 0, "a", MIRROR_CURRENT, 7, S(2));
        mirror_table_end(&t, lost, (mirror_outcome) {0}, S(3));
        expect(&t, "a", S(4), MIRROR_CURRENT, 0);
        mirror_table_drop(&t, 0);
        assert_int_equal(mirror_table_visits(&t, 0), 1);
        mirror_table_end(&t, again, unchanged, S(5));
        assert_int_equal(t.databases.count, 0);
        mirror_table_done(&t);
}

static void a_database_displaces_no_smaller_one(void **state) {
        enum { FULL = MIRRORS_MAX / MIRRORS_OF_DATABASE_MAX };
        mirror_table t;
        (void) state;
        mirror_table_init(&t);
        add_many(&t, 0, 1000);
        for (uint64_t database = 1; database <= FULL + 1; database++) {
                add_many(&t, database, MIRRORS_OF_DATABASE_MAX + 1);
                if (database <= FULL)
                        assert_int_equal(count_rows(&t, database, S(2)), MIRRORS_OF_DATABASE_MAX);
        }
        assert_int_equal(count_rows(&t, 0, S(2)), 1000);
        assert_int_equal(count_rows(&t, MIRRORS_EVERYWHERE, S(2)), MIRRORS_MAX);
        mirror_table_done(&t);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(the_life_of_a_mirror),
                cmocka_unit_test(a_silent_mirror_of_an_idle_database_does_not_lag),
                cmocka_unit_test(an_abandoned_request_does_not_count),
                cmocka_unit_test(a_database_displaces_no_smaller_one),
        };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
