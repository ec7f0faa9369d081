/* core/driver and core/answers: a cluster of one, turn by turn. The test plays
 * the log writer, the store and the clock. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <cmocka.h>

#include "catalog.h"
#include "core/answers.h"
#include "core/driver.h"

enum { START_US = 1000000, ELECTION_US = 200000 };

typedef struct node {
        driver *d;
        driver_plan plan;
        uint64_t now_us;
} node;

static void turn(node *n) {
        n->now_us += 10;
        driver_turn(n->d, n->now_us, 1767225600000000u + n->now_us, &n->plan);
}

/* The disk keeps its promise at once, until nothing is left to write. */
static void settle(node *n) {
        do {
                turn(n);
                if (n->plan.persist)
                        driver_persisted(n->d, &n->plan.when_durable);
        } while (n->plan.persist);
}

static int setup(void **state) {
        node *n = calloc(1, sizeof *n);
        const membership alone = {
                .count = 1,
                .members = { { .disk_uuid = { { 1 } }, .voter = true, .node_id = "n1", .raft_addr = "host:4002" } }
        };
        rq_buf body = {0};
        if (n == NULL || membership_encode(&alone, &body) < 0)
                return -1;
        const driver_options options = {
                .id = membership_raft_id(&alone.members[0].disk_uuid),
                .database_id = { { 7 } },
                .clock_us = 5,
                .random_seed = 42,
                .base_membership = rq_buf_bytes(&body),
                .now_us = START_US,
                .heartbeat_us = 20000,
                .election_us = ELECTION_US,
                .disk_stall_us = 60000000,
        };
        rq_err r = driver_new(&options, &n->d);
        rq_buf_done(&body);
        if (r < 0 || driver_restored(n->d) < 0)
                return -1;
        n->now_us = START_US;
        *state = n;
        return 0;
}

static int setup_leader(void **state) {
        if (setup(state) != 0)
                return -1;
        settle(*state);
        return 0;
}

static int teardown(void **state) {
        node *n = *state;
        n->d = driver_free(n->d);
        free(n);
        return 0;
}

static rq_err propose(node *n, uint64_t request_id, uint64_t deadline_us) {
        const driver_proposal p = {
                .from = { .gateway = 3, .request_id = request_id }, .deadline_us = deadline_us, .kind = RECORD_SQL,
        };
        return driver_propose(n->d, &p, rq_bytes_text("statement"));
}

static const answer *only_answer(node *n) {
        answers *list = driver_answers(n->d);
        assert_int_equal(list->count, 1);
        list->count = 0;
        return &list->v[0];
}

static void test_leads_only_after_its_vote_is_durable(void **state) {
        node *n = *state;
        turn(n);
        assert_true(n->plan.persist && n->plan.hard);
        assert_int_equal(n->plan.term, 1);
        assert_int_equal(n->plan.vote, 1);
        assert_int_equal(n->plan.first, 0);
        driver_plan vote = n->plan;
        turn(n); /* the disk takes its time */
        assert_false(n->plan.persist);
        assert_true(raft_role_of(driver_raft(n->d)) != RAFT_LEADER);

        driver_persisted(n->d, &vote.when_durable);
        turn(n);
        assert_true(n->plan.persist && n->plan.state_changed);
        assert_int_equal(n->plan.first, 1); /* the first entry of its term */
        assert_int_equal(n->plan.last, 1);
        assert_false(n->plan.committed);
        driver_persisted(n->d, &n->plan.when_durable);
        turn(n);
        assert_true(n->plan.committed);
        assert_int_equal(raft_commit_of(driver_raft(n->d)), 1);
}

static void test_what_comes_before_leadership_goes_in_the_same_turn(void **state) {
        node *n = *state;
        assert_int_equal(propose(n, 1, UINT64_MAX), RQ_OK);
        assert_int_equal(propose(n, 2, UINT64_MAX), RQ_OK);
        turn(n);
        assert_int_equal(n->plan.first, 0);
        driver_persisted(n->d, &n->plan.when_durable);
        turn(n);
        assert_int_equal(n->plan.first, 1);
        assert_int_equal(n->plan.last, 3);
        driver_persisted(n->d, &n->plan.when_durable);
        turn(n);
        assert_int_equal(raft_commit_of(driver_raft(n->d)), 3);
        assert_int_equal(driver_answers(n->d)->count, 0);
}

/* Its vote never becomes durable. */
static void test_a_leader_is_waited_for_only_for_a_time(void **state) {
        node *n = *state;
        turn(n);
        assert_int_equal(propose(n, 1, UINT64_MAX), RQ_OK);
        assert_int_equal(
                driver_read(n->d, (request_origin) { 3, 2 }, DRIVER_READ_WEAK, UINT64_MAX, 0, rq_bytes_text("q")),
                RQ_OK);
        turn(n);
        uint64_t due_us = driver_deadline_us(n->d);
        assert_true(due_us > n->now_us && due_us <= START_US + 3 * ELECTION_US);
        n->now_us = due_us;
        turn(n); /* the read: there has been no leader since the start */
        const answer *a = only_answer(n);
        assert_int_equal(a->to.request_id, 2);
        assert_int_equal(a->reason, REASON_NO_LEADER);
        assert_int_equal(propose(n, 4, UINT64_MAX), RQ_ENOTLEADER);
        n->now_us += ELECTION_US;
        turn(n);
        a = only_answer(n);
        assert_int_equal(a->to.request_id, 1);
        assert_int_equal(a->outcome, OUTCOME_REFUSED);
        assert_int_equal(a->reason, REASON_NO_LEADER);
}

static void test_reads_of_a_lone_voter_are_ready_in_their_turn(void **state) {
        node *n = *state;
        for (int level = DRIVER_READ_WEAK; level <= DRIVER_READ_LINEARIZABLE; level++) {
                assert_int_equal(driver_read(n->d, (request_origin) { 3, 2 }, (driver_read_level) level, UINT64_MAX, 0,
                                             rq_bytes_text("q")),
                                 RQ_OK);
                turn(n);
                assert_non_null(driver_next_read(n->d));
                assert_int_equal(driver_next_read(n->d)->index, 1);
                driver_read_passed_on(n->d, driver_next_read(n->d));
        }
        assert_int_equal(
                driver_read(n->d, (request_origin) { 3, 2 }, DRIVER_READ_STRONG, UINT64_MAX, 0, rq_bytes_text("q")),
                RQ_OK);
        assert_int_equal(
                driver_read(n->d, (request_origin) { 3, 3 }, DRIVER_READ_STRONG, UINT64_MAX, 7, rq_bytes_text("q")),
                RQ_OK);
        turn(n);
        assert_int_equal(n->plan.last, 2); /* one barrier for both */
        assert_null(driver_next_read(n->d));
        driver_persisted(n->d, &n->plan.when_durable);
        turn(n);
        assert_int_equal(driver_next_read(n->d)->index, 2);
        driver_read_passed_on(n->d, driver_next_read(n->d));
        assert_int_equal(driver_next_read(n->d)->index, 7);
        assert_int_equal(driver_pending_count(n->d), 0);
}

static void test_a_turn_makes_one_write_of_all_proposals(void **state) {
        node *n = *state;
        for (uint64_t id = 1; id <= 50; id++)
                assert_int_equal(propose(n, id, UINT64_MAX), RQ_OK);
        turn(n);
        assert_true(n->plan.persist);
        assert_int_equal(n->plan.first, 2);
        assert_int_equal(n->plan.last, 51);
        assert_int_equal(raft_commit_of(driver_raft(n->d)), 1); /* not before it is durable */
        driver_persisted(n->d, &n->plan.when_durable);
        turn(n);
        assert_true(n->plan.committed);
        assert_int_equal(raft_commit_of(driver_raft(n->d)), 51);
        assert_int_equal(driver_answers(n->d)->count, 0); /* results come from the store */
}

static void test_entry_clocks_rise_though_the_wall_clock_stands(void **state) {
        node *n = *state;
        uint64_t before = driver_clock_us(n->d);
        assert_int_equal(propose(n, 1, UINT64_MAX), RQ_OK);
        assert_int_equal(propose(n, 2, UINT64_MAX), RQ_OK);
        driver_turn(n->d, n->now_us, 0, &n->plan); /* the wall clock fell back to 1970 */
        assert_true(driver_clock_us(n->d) == before + 2);
}

#define HOUR_US (UINT64_C(3600) * 1000 * 1000)

/* Runs a turn at this date. Returns the number of new entries, whose headers are in `headers`. */
static uint32_t turn_at(node *n, uint64_t wall_us, record_header headers[static 3]) {
        const raft_index before = raft_trail_of(driver_raft(n->d))->last;
        raft_index last;
        driver_turn(n->d, n->now_us, wall_us, &n->plan);
        const uint32_t count = (uint32_t) (raft_trail_of(driver_raft(n->d))->last - before);
        assert_true(count <= 3);
        for (uint32_t i = 0; i < count; i++) {
                const rq_bytes record = driver_entry_piece(n->d, before + 1 + i, before + 1 + i, SIZE_MAX, &last);
                assert_int_equal(record_header_decode(record.data, &headers[i]), RQ_OK);
        }
        return count;
}

static void test_only_a_record_that_sets_the_clock_jumps_or_falls(void **state) {
        node *n = *state;
        const uint64_t start_us = driver_clock_us(n->d), idle_us = start_us + HOUR_US * 3 / 4,
                       ahead_us = idle_us + 2 * HOUR_US;
        const driver_proposal reset = { .from = { 1, 2 }, .kind = RECORD_CATALOG, .deadline_us = UINT64_MAX };
        record_header h[3];
        driver_set_feature_level(n->d, CLOCK_LEVEL);
        assert_int_equal(turn_at(n, start_us + HOUR_US / 4, h), 0);
        assert_int_equal(turn_at(n, idle_us, h), 1); /* an idle log keeps up */
        assert_true(h[0].kind == RECORD_BARRIER && h[0].clock_us == idle_us);

        assert_int_equal(propose(n, 1, UINT64_MAX), RQ_OK); /* before the driver knows of the jump */
        assert_int_equal(turn_at(n, ahead_us, h), 2);
        assert_true(h[0].clock_us == ahead_us && record_clock_set_from_us(&h[0]) == idle_us);
        assert_true(h[1].kind == RECORD_SQL && h[1].clock_us == ahead_us + 1 && record_clock_set_from_us(&h[1]) == 0);

        assert_int_equal(driver_propose(n->d, &reset, catalog_set_clock()), RQ_OK);
        assert_int_equal(turn_at(n, idle_us, h), 1);
        assert_true(h[0].clock_us == idle_us && record_clock_set_from_us(&h[0]) == ahead_us + 1);
}

static void test_an_older_member_gets_no_record_that_sets_the_clock(void **state) {
        node *n = *state;
        const uint64_t ahead_us = driver_clock_us(n->d) + 2 * HOUR_US;
        record_header h[3];
        driver_set_feature_level(n->d, CLOCK_LEVEL - 1);
        assert_int_equal(turn_at(n, ahead_us, h), 0);
        assert_int_equal(propose(n, 1, UINT64_MAX), RQ_OK);
        assert_int_equal(turn_at(n, ahead_us, h), 1);
        assert_true(h[0].clock_us == ahead_us && h[0].feature_level == CLOCK_LEVEL - 1);
}

static void test_a_deadline_answers_unknown_once(void **state) {
        node *n = *state;
        assert_int_equal(propose(n, 9, n->now_us + 1000), RQ_OK);
        turn(n); /* in the log writer's hands, which doesn't come back */
        assert_int_equal(driver_answers(n->d)->count, 0);
        n->now_us += 2000;
        turn(n);
        const answer *a = only_answer(n);
        assert_int_equal(a->outcome, OUTCOME_UNKNOWN);
        assert_int_equal(a->to.request_id, 9);
        n->now_us += 2000;
        turn(n);
        assert_int_equal(driver_answers(n->d)->count, 0);
}

static void test_failed_storage_refuses_what_comes_and_knows_not_what_was(void **state) {
        node *n = *state;
        assert_int_equal(propose(n, 4, UINT64_MAX), RQ_OK);
        turn(n);
        driver_storage_failed(n->d);
        turn(n);
        assert_int_equal(only_answer(n)->outcome, OUTCOME_UNKNOWN);
        assert_true(propose(n, 5, UINT64_MAX) < 0);
        assert_int_equal(raft_commit_of(driver_raft(n->d)), 1);
}

static void test_the_store_gets_the_log_from_where_it_stands(void **state) {
        node *n = *state;
        const rq_uuid stream_id = { { 1, 2, 3 } };
        driver_batch batch;
        assert_int_equal(propose(n, 1, UINT64_MAX), RQ_OK);
        assert_int_equal(propose(n, 2, UINT64_MAX), RQ_OK);
        settle(n);
        assert_false(driver_next_batch(n->d, &batch)); /* no store */
        stream_fetch fetch = { .from = 1 };
        assert_int_equal(driver_fetch(n->d, &fetch, &stream_id), RQ_OK);
        turn(n);
        assert_true(driver_next_batch(n->d, &batch));
        assert_int_equal(batch.first, 1);
        assert_int_equal(batch.last, 3);
        assert_int_equal(batch.previous, 0);
        assert_int_equal(batch.commit, 3);
        driver_batch_sent(n->d, 3, 100);
        assert_int_equal(driver_applied(n->d, 4, 0), RQ_EPROTO); /* more than it was sent */
        assert_int_equal(driver_applied(n->d, 3, 0), RQ_OK);
}

/* Its store died after applying and before telling: the result is lost. */
static void test_applied_without_a_result_is_committed(void **state) {
        node *n = *state;
        const rq_uuid first = { { 1 } }, second = { { 2 } };
        driver_batch batch;
        stream_fetch fetch = { .from = 1 };
        assert_int_equal(driver_fetch(n->d, &fetch, &first), RQ_OK);
        assert_int_equal(propose(n, 1, UINT64_MAX), RQ_OK);
        settle(n);
        assert_true(driver_next_batch(n->d, &batch));
        driver_batch_sent(n->d, 2, 100);
        driver_store_gone(n->d);
        fetch = (stream_fetch) { .from = 3, .applied_term = 1, .database_id = { { 7 } } };
        assert_int_equal(driver_fetch(n->d, &fetch, &second), RQ_OK);
        turn(n);
        const answer *a = only_answer(n);
        assert_int_equal(a->outcome, OUTCOME_COMMITTED);
        assert_int_equal(a->index, 2);
}

/* A store that has lost its WAL starts from its checkpoint, but clients have seen more. */
static void test_what_an_earlier_store_was_given_counts_as_visible(void **state) {
        node *n = *state;
        const rq_uuid first = { { 1 } }, second = { { 2 } };
        const stream_fetch fetch = { .from = 1 };
        assert_int_equal(driver_fetch(n->d, &fetch, &first), RQ_OK);
        assert_int_equal(propose(n, 1, UINT64_MAX), RQ_OK);
        settle(n);
        assert_int_equal(driver_visible_here(n->d, UINT64_MAX), 0);
        driver_batch_sent(n->d, 2, 100);
        assert_int_equal(driver_visible_here(n->d, 1), 1);
        assert_int_equal(driver_visible_here(n->d, UINT64_MAX), 2);
        driver_store_gone(n->d);
        assert_int_equal(driver_visible_here(n->d, 1), 2);
        assert_int_equal(driver_fetch(n->d, &fetch, &second), RQ_OK);
        assert_int_equal(driver_visible_here(n->d, 0), 2);
}

static raft_index index_of_read(node *n, driver_read_level level) {
        assert_int_equal(driver_read(n->d, (request_origin) { 3, 2 }, level, UINT64_MAX, 0, rq_bytes_text("q")), RQ_OK);
        turn(n);
        assert_non_null(driver_next_read(n->d));
        const raft_index index = driver_next_read(n->d)->index;
        driver_read_passed_on(n->d, driver_next_read(n->d));
        return index;
}

/* Nobody has heard of an entry that the only store hasn't applied. What an earlier store applied, somebody may have. */
static void test_weak_reads_of_a_lone_member_wait_for_no_write(void **state) {
        node *n = *state;
        const rq_uuid first = { { 1 } }, second = { { 2 } };
        const stream_fetch fetch = { .from = 1 };
        assert_int_equal(propose(n, 1, UINT64_MAX), RQ_OK);
        settle(n);
        assert_int_equal(index_of_read(n, DRIVER_READ_WEAK), 2); /* no store yet */
        assert_int_equal(driver_fetch(n->d, &fetch, &first), RQ_OK);
        turn(n);
        assert_int_equal(propose(n, 2, UINT64_MAX), RQ_OK);
        settle(n);
        assert_int_equal(index_of_read(n, DRIVER_READ_WEAK), 2);
        assert_int_equal(index_of_read(n, DRIVER_READ_LINEARIZABLE), 3);
        driver_store_gone(n->d);
        assert_int_equal(driver_fetch(n->d, &fetch, &second), RQ_OK);
        assert_int_equal(index_of_read(n, DRIVER_READ_WEAK), 3);
}

/* Gateways ask the only store themselves once it has applied what an earlier one may have told somebody. */
static void test_the_only_store_is_current_once_it_has_caught_up(void **state) {
        node *n = *state;
        const rq_uuid first = { { 1 } };
        const stream_fetch fetch = { .from = 1 };
        assert_int_equal(propose(n, 1, UINT64_MAX), RQ_OK);
        settle(n);
        assert_false(driver_store_is_current(n->d)); /* no store yet */
        assert_int_equal(driver_fetch(n->d, &fetch, &first), RQ_OK);
        assert_false(driver_store_is_current(n->d));
        turn(n);
        assert_false(driver_store_is_current(n->d)); /* entry 2 was acknowledged by nobody knows whom */
        driver_batch batch;
        while (driver_next_batch(n->d, &batch))
                driver_batch_sent(n->d, (uint32_t) (batch.last + 1 - batch.first), 1);
        assert_int_equal(driver_applied(n->d, 2, 0), RQ_OK);
        assert_true(driver_store_is_current(n->d));
        assert_int_equal(propose(n, 2, UINT64_MAX), RQ_OK);
        settle(n);
        assert_true(driver_store_is_current(n->d)); /* nobody has heard of that one */
        driver_store_gone(n->d);
        assert_false(driver_store_is_current(n->d));
}

static void test_after_stop_nothing_is_taken(void **state) {
        node *n = *state;
        driver_stop(n->d);
        assert_int_equal(propose(n, 1, UINT64_MAX), RQ_ECANCELED);
}

static void test_answers_keep_their_order(void **state) {
        (void) state;
        answers list = {0};
        for (uint64_t i = 0; i < 1000; i++)
                answers_add(&list, (request_origin) { 1, i }, OUTCOME_REFUSED, REASON_OVERLOADED, 0, "full");
        assert_int_equal(list.count, 1000);
        for (uint64_t i = 0; i < 1000; i++)
                assert_true(list.v[i].to.request_id == i);
        answers_done(&list);
        assert_int_equal(list.count, 0);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test_setup_teardown(test_leads_only_after_its_vote_is_durable, setup, teardown),
                cmocka_unit_test_setup_teardown(test_what_comes_before_leadership_goes_in_the_same_turn, setup,
                                                teardown),
                cmocka_unit_test_setup_teardown(test_a_leader_is_waited_for_only_for_a_time, setup, teardown),
                cmocka_unit_test_setup_teardown(test_weak_reads_of_a_lone_member_wait_for_no_write, setup_leader,
                                                teardown),
                cmocka_unit_test_setup_teardown(test_the_only_store_is_current_once_it_has_caught_up, setup_leader,
                                                teardown),
                cmocka_unit_test_setup_teardown(test_reads_of_a_lone_voter_are_ready_in_their_turn, setup_leader,
                                                teardown),
                cmocka_unit_test_setup_teardown(test_a_turn_makes_one_write_of_all_proposals, setup_leader, teardown),
                cmocka_unit_test_setup_teardown(test_entry_clocks_rise_though_the_wall_clock_stands, setup_leader,
                                                teardown),
                cmocka_unit_test_setup_teardown(test_only_a_record_that_sets_the_clock_jumps_or_falls, setup_leader,
                                                teardown),
                cmocka_unit_test_setup_teardown(test_an_older_member_gets_no_record_that_sets_the_clock, setup_leader,
                                                teardown),
                cmocka_unit_test_setup_teardown(test_a_deadline_answers_unknown_once, setup_leader, teardown),
                cmocka_unit_test_setup_teardown(test_failed_storage_refuses_what_comes_and_knows_not_what_was,
                                                setup_leader, teardown),
                cmocka_unit_test_setup_teardown(test_the_store_gets_the_log_from_where_it_stands, setup_leader,
                                                teardown),
                cmocka_unit_test_setup_teardown(test_applied_without_a_result_is_committed, setup_leader, teardown),
                cmocka_unit_test_setup_teardown(test_what_an_earlier_store_was_given_counts_as_visible,
                                                setup_leader, teardown),
                cmocka_unit_test_setup_teardown(test_after_stop_nothing_is_taken, setup_leader, teardown),
                cmocka_unit_test(test_answers_keep_their_order),
        };
        return cmocka_run_group_tests_name("driver", tests, NULL, NULL);
}
