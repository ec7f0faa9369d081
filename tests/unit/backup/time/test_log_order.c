/* The order and the ages of backups whose dates are wrong. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#include "time/log_order.h"

enum { COUNT = 5, NOW = 1000 };

typedef struct backup { backup_place place; char name; } backup;

static backup_place place_of(const void *item) { return ((const backup *) item)->place; }

static void order(void **state) {
        static const struct { backup by_date[COUNT]; const char *expected; } cases[] = {
                /* One was dated ahead, and one behind. */
                { { { { "x", 0, 4 }, 'd' }, { { "x", 0, 1 }, 'a' }, { { "x", 0, 3 }, 'c' }, { { "x", 0, 5 }, 'e' },
                    { { "x", 0, 2 }, 'b' } }, "abcde" },
                /* A lost cluster's backup that was dated ahead doesn't make it the newest cluster. */
                { { { { "x", 0, 1 }, 'a' }, { { "x", 0, 9 }, 'c' }, { { "y", 0, 1 }, 'd' }, { { "y", 0, 2 }, 'e' },
                    { { "x", 0, 5 }, 'b' } }, "abcde" },
                /* A rollback, and equal places. */
                { { { { "x", 0, 8 }, 'a' }, { { "x", 0, 9 }, 'b' }, { { "x", 1, 3 }, 'c' }, { { "x", 1, 3 }, 'd' },
                    { { "x", 1, 4 }, 'e' } }, "abcde" },
        };
        (void) state;
        for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
                backup items[COUNT];
                char names[COUNT + 1] = "";
                for (size_t k = 0; k < COUNT; k++)
                        items[k] = cases[i].by_date[k];
                assert_int_equal(log_order_sort(items, COUNT, sizeof items[0], place_of), RQ_OK);
                for (size_t k = 0; k < COUNT; k++)
                        names[k] = items[k].name;
                assert_string_equal(names, cases[i].expected);
        }
}

static void dates(void **state) {
        struct { uint64_t dates[COUNT], expected[COUNT]; } cases[] = {
                { { 500, 600, 600, 800, NOW }, { 500, 600, 600, 800, NOW } },
                { { 500, 5000, 5100, 800, 900 }, { 500, 800, 800, 800, 900 } },
                { { 500, 600, 10, 20, 900 }, { 500, 900, 900, 900, 900 } },
                { { 500, 600, 700, 10, 20 }, { 500, 600, NOW, NOW, NOW } },
                { { 5000, 5100, 5200, 10, 20 }, { 10, 10, 10, 10, 20 } }, /* the clock is still behind */
        };
        (void) state;
        for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
                log_order_settle_dates(cases[i].dates, COUNT, NOW);
                assert_memory_equal(cases[i].dates, cases[i].expected, sizeof cases[i].dates);
        }
}

int main(void) {
        const struct CMUnitTest tests[] = { cmocka_unit_test(order), cmocka_unit_test(dates) };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
