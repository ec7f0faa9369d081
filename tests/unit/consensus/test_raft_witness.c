/* A witness among the voters: when it stands, how long it leads, and when it is sent entries. Node 3 is the witness. */
#include "raft/raft_state.h"
#include "raft_network.h"

static raft_configuration with_witness(const char *voters, const char *learners) {
        raft_configuration c = members(voters, learners);
        for (uint32_t i = 0; i < c.count; i++)
                c.members[i].witness = c.members[i].id == 3;
        return c;
}

static network *led_by_1(const char *learners) {
        const raft_configuration c = with_witness("123", learners);
        network *w = network_new(c.count, &c);
        node_of(w, 3)->witness = true;
        for (raft_id id = 1; id <= c.count; id++)
                start(w, id);
        elect(w, 1);
        elapse(w, 2 * QUIET);
        return w;
}

static raft_index commit_of(network *w, raft_id id) { return raft_commit_of(node_of(w, id)->raft); }

static bool has_led(const network *w, raft_id id) {
        for (size_t term = 0; term < TERMS_MAX; term++)
                if (w->leaders[term] == id)
                        return true;
        return false;
}

/* 1 and the witness commit five entries without 2. Returns the last one. */
static raft_index write_without_2(network *w) {
        isolate(w, 2, true);
        assert_int_equal(propose(w, 1, 5, 10), RQ_OK);
        elapse(w, 3 * HEARTBEAT);
        assert_int_equal(commit_of(w, 1), node_of(w, 1)->last);
        return commit_of(w, 1);
}

static void it_stands_last(void **state) {
        network *w = led_by_1("");
        (void) state;
        crash(w, 1);
        elapse(w, 5 * ELECTION);
        assert_int_equal(leader_of(w), 2);
        assert_false(has_led(w, 3));
        network_free(w);
}

static void it_completes_the_survivor_at_once_and_hands_over(void **state) {
        network *w = led_by_1("");
        (void) state;
        const raft_index written = write_without_2(w);
        crash(w, 1);
        isolate(w, 2, false);
        peer_down(w, 2, 1, true);
        peer_down(w, 3, 1, true);
        elapse(w, ELECTION / 2);
        assert_true(has_led(w, 3));
        assert_int_equal(leader_of(w), 2);
        assert_true(commit_of(w, 2) > written);
        network_free(w);
}

static void it_does_not_stand_if_it_can_complete_nobody(void **state) {
        network *w = led_by_1("");
        (void) state;
        assert_int_equal(compact(w, 3, write_without_2(w)), RQ_OK);
        crash(w, 1);
        isolate(w, 2, false);
        elapse(w, 30 * ELECTION);
        assert_false(has_led(w, 3) || has_led(w, 2));
        start(w, 1);
        elapse(w, 5 * ELECTION);
        assert_int_equal(leader_of(w), 1);
        network_free(w);
}

/* The witness's removal isn't committed, so it is elected. A commit needs 2, whom only 1 can send a snapshot. */
static void it_hands_over_without_a_commit_if_a_voter_needs_a_snapshot(void **state) {
        network *w = led_by_1("");
        (void) state;
        assert_int_equal(compact(w, 3, write_without_2(w)), RQ_OK);
        assert_int_equal(configure(w, 1, with_witness("12", "3")), RQ_OK);
        settle(w);
        isolate(w, 2, false);
        for (raft_id id = 1; id <= 2; id++) {
                crash(w, id);
                start(w, id);
                node_of(w, id)->raft->election_deadline_us += 5 * ELECTION; /* so that the witness stands first */
        }
        elapse(w, 20 * ELECTION);
        assert_true(has_led(w, 3));
        assert_int_equal(leader_of(w), 1);
        network_free(w);
}

/* 2 takes the witness's place. Amid that change 1 needs the witness's vote, and the witness that of 2, which it can't
 * complete. The witness has the longest log. */
static void it_stands_if_it_can_complete_one_of_two(void **state) {
        network *w = led_by_1("");
        (void) state;
        isolate(w, 2, true);
        assert_int_equal(configure(w, 1, with_witness("13", "2")), RQ_OK);
        assert_int_equal(compact(w, 3, write_without_2(w)), RQ_OK);
        assert_int_equal(configure(w, 1, with_witness("12", "")), RQ_OK);
        settle(w);
        assert_int_equal(propose(w, 1, 1, 10), RQ_OK);
        assert_true(fetch_appends(w, 1));
        crash(w, 1);
        settle(w);
        isolate(w, 2, false);
        elapse(w, 5 * ELECTION);
        start(w, 1);
        assert_true(node_of(w, 3)->last > node_of(w, 1)->last);
        elapse(w, 20 * ELECTION);
        assert_int_equal(leader_of(w), 1);
        network_free(w);
}

static void nobody_hands_it_leadership(void **state) {
        network *w = led_by_1("");
        (void) state;
        assert_int_equal(transfer(w, 1, 3), RQ_EINVAL);
        (void) write_without_2(w);
        elapse(w, 2 * ELECTION);
        assert_int_equal(transfer(w, 1, 0), RQ_EINVAL);
        network_free(w);
}

static void it_rests_while_the_full_voters_keep_up(void **state) {
        network *w = led_by_1("");
        unsigned steps = 0;
        (void) state;
        for (unsigned i = 0; i < 3 * QUIET / HEARTBEAT; i++) {
                const raft_index before = node_of(w, 3)->last;
                assert_int_equal(propose(w, 1, 1, 10), RQ_OK);
                settle(w);
                assert_int_equal(commit_of(w, 1), node_of(w, 1)->last);
                elapse(w, HEARTBEAT);
                steps += node_of(w, 3)->last != before;
        }
        assert_in_range(steps, 2, 4);
        (void) write_without_2(w); /* which waits for less than QUIET */
        assert_int_equal(propose(w, 1, 1, 10), RQ_OK);
        settle(w);
        assert_int_equal(commit_of(w, 1), node_of(w, 1)->last);
        network_free(w);
}

static void the_last_database_stays(void **state) {
        network *w = led_by_1("4");
        (void) state;
        assert_int_equal(configure(w, 1, with_witness("3", "")), RQ_EINVAL);
        isolate(w, 4, true);
        assert_int_equal(propose(w, 1, 1, 10), RQ_OK);
        settle(w);
        assert_int_equal(configure(w, 1, with_witness("34", "")), RQ_EBUSY);
        isolate(w, 4, false);
        elapse(w, 2 * ELECTION);
        assert_int_equal(configure(w, 1, with_witness("34", "")), RQ_OK);
        elapse(w, 5 * ELECTION);
        assert_int_equal(leader_of(w), 4);
        network_free(w);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(it_stands_last), cmocka_unit_test(it_completes_the_survivor_at_once_and_hands_over),
                cmocka_unit_test(it_does_not_stand_if_it_can_complete_nobody),
                cmocka_unit_test(it_hands_over_without_a_commit_if_a_voter_needs_a_snapshot),
                cmocka_unit_test(it_stands_if_it_can_complete_one_of_two),
                cmocka_unit_test(nobody_hands_it_leadership), cmocka_unit_test(it_rests_while_the_full_voters_keep_up),
                cmocka_unit_test(the_last_database_stays),
        };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
