/* When a leader hands over to a voter with a higher priority. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>

#include "core/preference.h"

enum { SECOND_US = 1000 * 1000, NOW_US = 1000 * SECOND_US };

static preference_voter voter(raft_id id, uint32_t priority, voter_fitness fitness, uint64_t for_s) {
        preference_voter v = { .id = id, .priority = priority };
        preference_observe(&v, fitness, NOW_US - for_s * SECOND_US);
        return v;
}

static preference_facts facts_of(const preference_voter *voters, uint32_t count) {
        return (preference_facts) { .now_us = NOW_US, .own_priority = 1, .voters = voters, .voter_count = count };
}

static void expect(preference_facts f, preference_verdict verdict, raft_id id) {
        const preference_decision d = preference_decide(&f);
        assert_int_equal(d.verdict, verdict);
        assert_int_equal(d.voter.id, id);
        assert_int_equal(preference_reason(&d)[0] == '\0', verdict == PREFERENCE_NONE);
}

static void only_a_higher_priority_counts(void **state) {
        (void) state;
        const preference_voter voters[] = { voter(2, 0, VOTER_FIT, 99), voter(3, 1, VOTER_FIT, 99),
                                            voter(4, 2, VOTER_FIT, 10) };
        expect(facts_of(voters, 2), PREFERENCE_NONE, 0);
        expect(facts_of(voters, 3), PREFERENCE_RETURN, 4);
}

static void the_best_healthy_voter_is_awaited(void **state) {
        (void) state;
        preference_voter voters[] = { voter(2, 5, VOTER_FIT, 99), voter(3, 9, VOTER_FIT, 9) };
        expect(facts_of(voters, 2), PREFERENCE_SETTLING, 3);
        preference_observe(&voters[1], VOTER_DRAINED, NOW_US);
        expect(facts_of(voters, 2), PREFERENCE_RETURN, 2);
        preference_observe(&voters[0], VOTER_SILENT, NOW_US);
        expect(facts_of(voters, 2), PREFERENCE_UNFIT, 3);
}

static void a_fault_restarts_the_stable_period_but_lag_does_not(void **state) {
        (void) state;
        preference_voter v = voter(2, 5, VOTER_FIT, 99);
        preference_observe(&v, VOTER_BEHIND, NOW_US);
        expect(facts_of(&v, 1), PREFERENCE_UNFIT, 2);
        preference_observe(&v, VOTER_FIT, NOW_US);
        expect(facts_of(&v, 1), PREFERENCE_RETURN, 2);
        preference_observe(&v, (voter_fitness) 15, NOW_US); /* of a later version */
        expect(facts_of(&v, 1), PREFERENCE_UNFIT, 2);
        preference_observe(&v, VOTER_FIT, NOW_US);
        expect(facts_of(&v, 1), PREFERENCE_SETTLING, 2);
}

static void each_recent_return_doubles_the_wait(void **state) {
        (void) state;
        const preference_voter v = voter(2, 5, VOTER_FIT, 0);
        const struct { uint32_t returns; uint64_t wait_s; } rows[] = { { 0, 10 }, { 1, 20 }, { 6, 640 }, { 99, 640 } };
        for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
                preference_facts f = facts_of(&v, 1);
                f.recent_returns = rows[i].returns;
                assert_int_equal(preference_decide(&f).wait_us, rows[i].wait_s * SECOND_US);
        }
}

static void holds_prevent_a_return(void **state) {
        (void) state;
        const preference_voter v = voter(2, 5, VOTER_FIT, 99);
        preference_facts f = facts_of(&v, 1);
        f.busy_until_us = NOW_US + 1;
        expect(f, PREFERENCE_BUSY, 2);
        f.changes_members = true;
        expect(f, PREFERENCE_MEMBERS_CHANGE, 2);
        f.is_upgrading = true;
        expect(f, PREFERENCE_UPGRADING, 2);
        f.is_pinned = true;
        expect(f, PREFERENCE_PINNED, 2);
}

static void a_successor_is_fit_but_need_not_have_settled(void **state) {
        (void) state;
        const preference_voter voters[] = { voter(2, 0, VOTER_FIT, 99), voter(3, 9, VOTER_BEHIND, 99),
                                            voter(4, 1, VOTER_FIT, 99), voter(5, 2, VOTER_FIT, 0) };
        assert_int_equal(preference_successor(voters, 2), 0);
        assert_int_equal(preference_successor(voters, 4), 5);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(only_a_higher_priority_counts),
                cmocka_unit_test(the_best_healthy_voter_is_awaited),
                cmocka_unit_test(a_fault_restarts_the_stable_period_but_lag_does_not),
                cmocka_unit_test(each_recent_return_doubles_the_wait),
                cmocka_unit_test(holds_prevent_a_return),
                cmocka_unit_test(a_successor_is_fit_but_need_not_have_settled),
        };
        return cmocka_run_group_tests_name("preference", tests, NULL, NULL);
}
