#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#include "core/open_budget.h"

static void test_the_documented_figures(void **state) {
        (void) state;
        assert_int_equal(open_budget_of(1024, 256).databases, 40);
        assert_int_equal(open_budget_of(1024, 256).with_transactions, 20);
        assert_int_equal(open_budget_of(4096, 256).with_transactions, 178);
        assert_int_equal(open_budget_of(4480, 256).databases, 256);
        assert_int_equal(open_budget_of(UINT64_MAX, UINT32_MAX).databases, 256);
}

static void test_more_files_never_allow_less_and_transactions_leave_room(void **state) {
        (void) state;
        for (uint32_t transactions = 1; transactions < 100000; transactions *= 4) {
                open_budget before = { 1, 1 };
                for (uint64_t files = 0; files < 8192; files++) {
                        const open_budget b = open_budget_of(files, transactions);
                        assert_in_range(b.databases, before.databases, OPEN_DATABASES_MAX);
                        assert_in_range(b.with_transactions, before.with_transactions, b.databases - 2);
                        before = b;
                }
        }
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_the_documented_figures),
                cmocka_unit_test(test_more_files_never_allow_less_and_transactions_leave_room),
        };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
