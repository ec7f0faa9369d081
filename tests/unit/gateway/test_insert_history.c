/* How many rows transactions are expected to insert. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "core/insert_history.h"

static void finish(insert_history *h, int times, uint32_t lines) {
        for (int i = 0; i < times; i++)
                insert_history_note_finished(h, (insert_size[]) { { 1, 1 }, { 2, lines } }, 1 + (lines > 0));
}

static void test_a_large_transaction_is_forgotten(void **state) {
        insert_history h = {0};
        (void) state;
        finish(&h, 1, INSERT_SPREAD + INSERT_SLACK);
        for (int i = 0; i < INSERT_SIZES; i++) {
                assert_int_equal(insert_history_rows(&h, 1, 2), INSERT_SPREAD + INSERT_SLACK);
                finish(&h, 1, 3);
        }
        assert_int_equal(insert_history_rows(&h, 1, 2), 3);
        for (uint32_t i = 0; i < INSERT_RECORDS_MAX; i++)
                insert_history_note_open(&h, 5, (insert_size) { i, 1 });
        assert_int_equal(insert_history_rows(&h, 1, 2), 0);
}

static void test_imports_count_only_while_they_are_typical(void **state) {
        (void) state;
        for (uint32_t small = 0; small < 4; small++) { /* 0: only imports insert into the table */
                insert_history h = {0};
                finish(&h, 1, small);
                insert_history_note_open(&h, 1, (insert_size) { 2, 100000 });
                finish(&h, INSERT_RECENT_SIZES * 3 / 4, 100000);
                assert_int_equal(insert_history_rows(&h, 1, 2), small);
                finish(&h, 1, 100000);
                assert_int_equal(insert_history_rows(&h, 1, 2), INSERT_ROWS_MAX);
                finish(&h, INSERT_RECENT_SIZES / 4, small);
                assert_int_equal(insert_history_rows(&h, 1, 2), small);
        }
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_a_large_transaction_is_forgotten),
                cmocka_unit_test(test_imports_count_only_while_they_are_typical),
        };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
