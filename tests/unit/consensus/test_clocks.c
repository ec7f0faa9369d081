/* Whose clock is off: by the median of the others, and never of one other alone. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#include "cluster/clocks.h"

enum { SECOND = 1000000, OWN = 1000 * SECOND, NOW = 50 * SECOND };

enum { WITNESS = 5, REPLICA = 6, FORMER = 7 }; /* 1 to 4 are full voters */

static const membership members = { .count = 6, .members = {
        { .disk_uuid = { { 2 * 1 } }, .voter = true },
        { .disk_uuid = { { 2 * 2 } }, .voter = true },
        { .disk_uuid = { { 2 * 3 } }, .voter = true },
        { .disk_uuid = { { 2 * 4 } }, .voter = true },
        { .disk_uuid = { { 2 * WITNESS } }, .voter = true, .witness = true },
        { .disk_uuid = { { 2 * REPLICA } }, .stays = true },
} };

static raft_id id_of(size_t number) { return membership_raft_id(&(rq_uuid) { { (uint8_t) (2 * number) } }); }

static void say(struct clocks *k, size_t from, int64_t ahead_s) {
        clocks_take(k, id_of(from), (uint64_t) (OWN + ahead_s * SECOND), NOW);
}

static int64_t judged(const struct clocks *k, uint64_t own_wall_us, uint64_t now_us) {
        return clocks_judge(k, &members, own_wall_us, now_us);
}

static void test_the_median_of_the_others(void **state) {
        static const struct { int64_t ahead[4]; size_t count; int64_t off; } cases[] = {
                { { 3600 }, 1, 0 },                   /* nobody knows who is right */
                { { 3600, 0 }, 2, 0 },                /* the other one is off */
                { { -3600, -3600 }, 2, -3600 },
                { { 3600, 3601 }, 2, 3600 },
                { { 4, 4, 5 }, 3, 0 },                /* within what is allowed */
                { { 0, 7200, 3600, 3600 }, 4, 3600 },
                { { 0, 1, -1, 90000 }, 4, 0 },
                { { -10, 10, 0 }, 3, 0 },
        };
        (void) state;
        for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
                struct clocks k = {0};
                for (size_t n = 0; n < cases[i].count; n++)
                        say(&k, n + 1, cases[i].ahead[n]);
                assert_int_equal(judged(&k, OWN, NOW), cases[i].off * SECOND);
        }
}

static void test_only_what_was_heard_lately(void **state) {
        struct clocks k = {0};
        (void) state;
        say(&k, 1, 3600);
        say(&k, 2, 3600);
        say(&k, 2, 3600); /* again: one voice */
        assert_int_equal(judged(&k, OWN, NOW), 3600 * (int64_t) SECOND);
        assert_int_equal(judged(&k, OWN + CLOCKS_FRESH_US, NOW + CLOCKS_FRESH_US), 0);
        /* 1 is away */
        clocks_take(&k, id_of(2), OWN + CLOCKS_FRESH_US + 3600 * (uint64_t) SECOND, NOW + CLOCKS_FRESH_US);
        assert_int_equal(judged(&k, OWN + CLOCKS_FRESH_US, NOW + CLOCKS_FRESH_US), 3600 * (int64_t) SECOND);
        clocks_take(&k, id_of(2), OWN + CLOCKS_KEPT_US + 3600 * (uint64_t) SECOND, NOW + CLOCKS_KEPT_US);
        assert_int_equal(judged(&k, OWN + CLOCKS_KEPT_US, NOW + CLOCKS_KEPT_US), 0);
        say(&k, 1, 0);
        assert_int_equal(judged(&k, OWN, NOW), 0);
        for (size_t id = 3; id < 3 + 2 * MEMBERSHIP_COUNT_MAX; id++) /* more than there can be */
                say(&k, id, 0);
        assert_int_equal(judged(&k, OWN, NOW), 0);
}

/* By a time service, say, right after a start: what the others said before still holds. */
static void test_our_clock_is_set(void **state) {
        struct clocks k = {0};
        (void) state;
        say(&k, 1, 3600);
        say(&k, 2, 3600);
        assert_int_equal(judged(&k, OWN + SECOND, NOW + SECOND), 3600 * (int64_t) SECOND);
        assert_int_equal(judged(&k, OWN + 3601 * (uint64_t) SECOND, NOW + SECOND), 0);
        assert_int_equal(judged(&k, OWN + 7201 * (uint64_t) SECOND, NOW + SECOND), -3600 * (int64_t) SECOND);
}

/* An upgrade, a start, or a neighbour without a battery for its clock: nothing is waited for. */
static void test_fewer_than_two_others_change_nothing(void **state) {
        static const int64_t ahead[] = { 3600, -3600, 10 * 365 * (int64_t) 86400, -(OWN / SECOND) /* 1970 */ };
        (void) state;
        assert_int_equal(judged(&(struct clocks) {0}, OWN, NOW), 0);
        for (size_t i = 0; i < sizeof ahead / sizeof ahead[0]; i++) {
                struct clocks k = {0};
                say(&k, 1, ahead[i]);
                assert_int_equal(judged(&k, OWN, NOW), 0);
                say(&k, 2, 1); /* the third one is right */
                assert_int_equal(judged(&k, OWN, NOW), 0);
        }
}

static void test_a_witness_only_confirms_the_other_full_node(void **state) {
        static const struct { int64_t full, witness, off; } cases[] = {
                { -3600, -3600, -3600 }, { 3600, 3596, 3600 }, { 3600, 3594, 0 }, { 3600, 0, 0 },
                { 0, 3600, 0 },          { 3, 7, 0 },          { -60, -86400, 0 },
        };
        (void) state;
        for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
                struct clocks k = {0};
                say(&k, WITNESS, cases[i].witness);
                assert_int_equal(judged(&k, OWN, NOW), 0);
                say(&k, 1, cases[i].full);
                assert_int_equal(judged(&k, OWN, NOW), cases[i].off * SECOND);
        }
}

static void test_former_members_and_read_replicas_do_not_count(void **state) {
        struct clocks k = {0};
        (void) state;
        say(&k, FORMER, 3600);
        say(&k, REPLICA, 3600);
        say(&k, 1, 3600);
        assert_int_equal(judged(&k, OWN, NOW), 0);
        say(&k, 2, 3600);
        assert_int_equal(judged(&k, OWN, NOW), 3600 * (int64_t) SECOND);
        assert_int_equal(clocks_judge(&k, NULL, OWN, NOW), 0);
}

int main(void) {
        const struct CMUnitTest tests[] = { cmocka_unit_test(test_the_median_of_the_others),
                                            cmocka_unit_test(test_only_what_was_heard_lately),
                                            cmocka_unit_test(test_former_members_and_read_replicas_do_not_count),
                                            cmocka_unit_test(test_our_clock_is_set),
                                            cmocka_unit_test(test_a_witness_only_confirms_the_other_full_node),
                                            cmocka_unit_test(test_fewer_than_two_others_change_nothing) };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
