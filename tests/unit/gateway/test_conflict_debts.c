/* When concurrent transactions fall back to the write lock. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "core/conflict_debts.h"

/* Waves of `clients` transactions begin together. Of those without the lock, every n-th conflicts. */
static void count_outcomes(unsigned clients, unsigned nth, unsigned total, unsigned *ret_locked,
                           unsigned *ret_conflicts) {
        conflict_debts debts = {0};
        *ret_locked = *ret_conflicts = 0;
        for (unsigned begun = 0, unlocked = 0; begun < total; begun += clients) {
                transaction_run run = { .shape = 7, .begun_us = begun };
                unsigned wave = 0;
                for (run.statement = 100 + begun; run.statement < 100 + begun + clients; run.statement++)
                        ++*(conflict_debts_need_lock(&debts, &run) ? ret_locked : &wave);
                assert_false(conflict_debts_need_lock(&debts, &(transaction_run) { 8, 9, begun }));
                for (; wave > 0; wave--, run.statement--) {
                        const bool conflicts = ++unlocked % nth == 0;
                        *ret_conflicts += conflicts;
                        conflict_debts_note(&debts, &run, conflicts, begun + clients);
                }
        }
}

/* One transaction always conflicts, while many others of its shape commit. Returns the attempt that gets the lock. */
static unsigned attempts_until_locked(unsigned took_us, bool repeats_values) {
        conflict_debts debts = {0};
        uint64_t now_us = 1;
        for (unsigned attempt = 1; attempt < 10; attempt++) {
                const transaction_run victim = { 7, repeats_values ? 50 : 50 + attempt, now_us };
                if (conflict_debts_need_lock(&debts, &victim))
                        return attempt;
                conflict_debts_note(&debts, &victim, true, now_us += took_us);
                for (uint32_t i = 0; i < 2 * CONFLICT_COST; i++) { /* during its pause */
                        const transaction_run other = { 7, 1000 + i, now_us };
                        if (!conflict_debts_need_lock(&debts, &other))
                                conflict_debts_note(&debts, &other, false, now_us + 100);
                }
                now_us += 200;
        }
        return 0;
}

static void test_no_transaction_starves(void **state) {
        (void) state;
        assert_int_equal(attempts_until_locked(100, true), CONFLICT_STREAK + 1);
        assert_int_equal(attempts_until_locked(10000, false), CONFLICT_STREAK + 1);
}

static void test_conflicts_stay_rare_and_rare_ones_cost_nothing(void **state) {
        unsigned locked, conflicts;
        (void) state;
        for (unsigned clients = 1; clients <= 256; clients *= 4) {
                for (unsigned nth = 1; nth <= 16; nth *= 2) {
                        count_outcomes(clients, nth, 50000, &locked, &conflicts);
                        assert_true(conflicts < 50000 / 25);
                }
                count_outcomes(clients, 100, 50000, &locked, &conflicts);
                assert_int_equal(locked, 0);
        }
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_no_transaction_starves),
                cmocka_unit_test(test_conflicts_stay_rare_and_rare_ones_cost_nothing),
        };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
