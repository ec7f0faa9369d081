/* How many rows transactions are expected to insert. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "core/insert_history.h"

static void test_a_large_transaction_is_forgotten(void **state) {
        insert_history h = {0};
        (void) state;
        insert_history_note(&h, 1, 2, 100000);
        for (int i = 0; i < 2 * INSERT_PERIOD_COMMITS; i++) {
                assert_int_equal(insert_history_rows(&h, 1, 2), INSERT_ROWS_MAX);
                insert_history_age(&h, 1);
                insert_history_note(&h, 1, 2, 3);
        }
        assert_int_equal(insert_history_rows(&h, 1, 2), 3);
        for (uint32_t i = 0; i < INSERT_RECORDS_MAX; i++)
                insert_history_note(&h, 5, i, 1);
        assert_int_equal(insert_history_rows(&h, 1, 2), 0);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_a_large_transaction_is_forgotten),
        };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
