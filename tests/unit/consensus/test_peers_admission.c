/* Nodes that come to members: who joins, leaves, was removed, is an old copy, or has moved. */
#include "peers_world.h"

static void say_addresses(world *w) {
        w->says_address = true;
        for (int i = 0; i < NODES; i++) {
                (void) snprintf(w->members.members[i].raft_addr, sizeof w->members.members[i].raft_addr, "127.0.0.1:%u",
                                w->n[i].port);
                w->n[i].peers = peers_free(w->n[i].peers);
                open_node(w, i, w->members.members[i].raft_addr, &cluster);
        }
}

static membership without(const world *w, int i) {
        membership m = w->members;
        m.members[i] = m.members[--m.count];
        return m;
}

/* Only on a visitor's connection, only when asked, and as often. */
static void test_joining_is_asked_for(void **state) {
        world *w = *state;
        char address[64];
        const rq_uuid none = {0};
        const membership two = without(w, 2);
        for (int i = 0; i < 2; i++)
                assert_int_equal(peers_set_members(w->n[i].peers, &two), RQ_OK);
        assert_int_equal(peers_set_cluster(w->n[2].peers, &none, (rq_bytes) {0}), RQ_OK);
        (void) snprintf(address, sizeof address, "127.0.0.1:%u", w->n[0].port);
        const char *seeds[] = { address };
        assert_int_equal(peers_set_seeds(w->n[2].peers, seeds, 1), RQ_OK);
        w->n[0].join_reply = (peer_join_reply) { .result = PEER_JOIN_REFUSED };
        peers_send_join(w->n[2].peers, true, rq_bytes_text("joe:secret")); /* nobody is there yet */
        RUN_UNTIL(w, w->n[2].hellos > 0 && peers_next_hello(w->n[2].peers, &(size_t) {0}) != NULL);
        peers_send_join(w->n[2].peers, true, rq_bytes_text("joe:secret"));
        peers_send_join(w->n[2].peers, true, (rq_bytes) {0}); /* one question at a time */
        RUN_UNTIL(w, w->n[2].join_replies == 1);
        assert_true(w->n[0].joins == 1 && w->n[0].last_stays && w->n[2].join_reply.result == PEER_JOIN_REFUSED);
        assert_string_equal(w->n[2].words, "an answer");
        assert_string_equal(w->n[0].shown, "joe:secret");
        w->n[0].join_reply = (peer_join_reply) {
                .result = PEER_JOIN_ACCEPTED, .database_id = cluster, .cluster_id = cluster, .configuration = 5
        };
        peers_send_join(w->n[2].peers, false, (rq_bytes) {0});
        RUN_UNTIL(w, w->n[2].join_replies == 2);
        assert_string_equal(w->n[0].shown, "");
        assert_true(!w->n[0].last_stays && w->n[2].join_reply.configuration == 5);
        /* The leader is another one. */
        (void) snprintf(address, sizeof address, "127.0.0.1:%u", w->n[1].port);
        assert_int_equal(peers_add_seed(w->n[2].peers, address), RQ_OK);
        assert_int_equal(peers_add_seed(w->n[2].peers, address), RQ_EEXIST);
        RUN_UNTIL(w, (peers_send_join(w->n[2].peers, false, (rq_bytes) {0}), w->n[1].joins > 0));
        assert_true(all_up(w) == false && up_both_ways(w, 0, 1)); /* members notice nothing */
}

static void test_a_ping_is_answered(void **state) {
        world *w = *state;
        connect_all(w);
        assert_int_equal(peers_send_ping(w->n[0].peers, w->n[1].id, 42), RQ_OK);
        RUN_UNTIL(w, w->n[0].pong == 42);
        assert_true(w->n[0].pong_from == w->n[1].id && w->n[1].pong == 0);
        assert_true(w->n[0].lags.count == 2 && w->n[0].lags.members[1].id == 8);
        assert_true(w->n[0].lags.members[1].entries == 300);
        assert_int_equal(peers_send_ping(w->n[0].peers, 12345, 43), RQ_EPIPE); /* no member */
}

static void test_words_about_turns_are_passed_on(void **state) {
        world *w = *state;
        connect_all(w);
        assert_int_equal(peers_send_turn(w->n[0].peers, w->n[1].id, rq_bytes_text("mine")), RQ_OK);
        RUN_UNTIL(w, w->n[1].turn_words == 1);
        assert_true(w->n[1].turn_from == w->n[0].id);
        assert_string_equal(w->n[1].turn_word, "mine");
        assert_int_equal(peers_send_turn(w->n[0].peers, w->n[1].id, (rq_bytes) {0}), RQ_OK);
        RUN_UNTIL(w, w->n[1].turn_words == 2);
        assert_string_equal(w->n[1].turn_word, "");
}

static void test_words_about_backups_arrive(void **state) {
        world *w = *state;
        const peer_backups word = { .from = w->n[0].id, .to = w->n[1].id, .wanted = true, .able = true,
                                    .interval_us = 3600, .made_us_ago = 7, .maker = w->n[2].id,
                                    .times = { .made_us = 11, .verified_us = 12 } };
        connect_all(w);
        assert_int_equal(peers_send_backups(w->n[0].peers, &word), RQ_OK);
        RUN_UNTIL(w, w->n[1].backups.from != 0);
        const peer_backups *came = &w->n[1].backups;
        assert_true(came->from == word.from && came->to == word.to && came->wanted && came->able &&
                    came->interval_us == 3600 && came->made_us_ago == 7 && came->maker == word.maker);
        assert_true(came->times.made_us == 11 && came->times.verified_us == 12);
}

static void test_alarms_are_asked_for(void **state) {
        world *w = *state;
        connect_all(w);
        assert_int_equal(peers_send_alarms(w->n[0].peers, w->n[1].id, true, (rq_bytes) {0}), RQ_OK);
        RUN_UNTIL(w, w->n[1].alarm_asks == 1);
        assert_int_equal(peers_send_alarms(w->n[1].peers, w->n[0].id, false, rq_bytes_text("[]")), RQ_OK);
        RUN_UNTIL(w, w->n[0].alarms[0] != '\0');
        assert_string_equal(w->n[0].alarms, "[]");
}

static void test_a_removal_is_passed_on(void **state) {
        world *w = *state;
        connect_all(w);
        assert_int_equal(peers_send_change(w->n[0].peers, PEER_REMOVE, w->n[1].id, 42, "n2"), RQ_OK);
        RUN_UNTIL(w, w->n[0].remove_replies == 1);
        assert_int_equal(w->n[1].removes, 1);
        assert_string_equal(w->n[1].words, "n2");
        assert_string_equal(w->n[0].words, "no");
}

static void test_who_was_removed_is_told(void **state) {
        world *w = *state;
        const membership two = without(w, 2);
        connect_all(w);
        w->n[0].configuration = w->n[1].configuration = 77;
        w->n[0].stranger = w->n[1].stranger = PEERS_STRANGER_REMOVED;
        for (int i = 0; i < 2; i++)
                assert_int_equal(peers_set_members(w->n[i].peers, &two), RQ_OK);
        RUN_UNTIL(w, w->n[2].removed_by == 77);
        run_ms(w, 300);
        assert_true(up_both_ways(w, 0, 1) && !up_both_ways(w, 2, 0));
        /* It asks again, slowly, and is a member when it is listed again. */
        assert_true(w->n[0].strangers < 8);
        for (int i = 0; i < 2; i++)
                assert_int_equal(peers_set_members(w->n[i].peers, &w->members), RQ_OK);
        RUN_UNTIL(w, all_up(w));
}

/* Neither way: its votes don't get here, and nothing of us gets there. */
static void test_an_old_copy_is_not_let_in(void **state) {
        world *w = *state;
        w->n[0].old_copy = w->n[2].disk_uuid;
        for (int i = 0; i < NODES; i++)
                assert_int_equal(peers_set_members(w->n[i].peers, &w->members), RQ_OK);
        RUN_UNTIL(w, w->n[2].old_copies_told > 0);
        RUN_UNTIL(w, up_both_ways(w, 0, 1) && up_both_ways(w, 1, 2) && up_both_ways(w, 2, 1));
        assert_true(w->n[2].told.number == 12 && w->n[2].told.nonce == 34 && w->n[2].told.led);
        run_ms(w, 300);
        assert_true(w->n[2].old_copies_told < 8); /* it asks again, slowly */
        raft_message m = heartbeat(w, 2, 0);
        (void) peers_send(w->n[2].peers, &m);
        m = heartbeat(w, 0, 2);
        assert_int_equal(peers_send(w->n[0].peers, &m), RQ_EPIPE);
        run_ms(w, 50);
        assert_true(w->n[0].messages == 0 && w->n[1].old_copies_told == 0);
        peers_view view;
        assert_true(peers_view_of(w->n[0].peers, w->n[2].id, &view) && !view.up);
        assert_non_null(strstr(view.problem, "older copy"));
}

static void test_who_has_to_wait_comes_again(void **state) {
        world *w = *state;
        peers_view view;
        w->n[0].later = w->n[2].disk_uuid;
        for (int i = 0; i < NODES; i++)
                assert_int_equal(peers_set_members(w->n[i].peers, &w->members), RQ_OK);
        RUN_UNTIL(w, up_both_ways(w, 0, 1) && up_both_ways(w, 1, 2) && up_both_ways(w, 2, 1));
        RUN_UNTIL(w, peers_view_of(w->n[0].peers, w->n[2].id, &view) && strstr(view.problem, "too often") != NULL);
        assert_false(up_both_ways(w, 0, 2));
        assert_int_equal(w->n[2].old_copies_told, 0);
        w->n[0].later = (rq_uuid) {0};
        RUN_UNTIL(w, all_up(w));
}

static void test_who_knows_more_is_admitted(void **state) {
        world *w = *state;
        const membership two = without(w, 2);
        say_addresses(w);
        w->n[0].stranger = PEERS_STRANGER_ADMIT;
        assert_int_equal(peers_set_members(w->n[0].peers, &two), RQ_OK); /* hasn't heard of n2 */
        assert_int_equal(peers_set_members(w->n[1].peers, &w->members), RQ_OK);
        assert_int_equal(peers_set_members(w->n[2].peers, &w->members), RQ_OK);
        w->n[2].configuration = 9;
        RUN_UNTIL(w, w->n[0].strangers > 0);
        /* It may lead: its messages come through, and answers get there, too. */
        const raft_message m = heartbeat(w, 2, 0), back = heartbeat(w, 0, 2);
        RUN_UNTIL(w, all_up(w));
        const uint32_t downs = w->n[2].downs;
        /* What every leader reports does not end the connection. */
        const peer_clock clock = { .from = w->n[2].id, .to = w->n[0].id, .wall_us = 1 };
        assert_int_equal(peers_send_clock(w->n[2].peers, &clock), RQ_OK);
        assert_int_equal(peers_send(w->n[2].peers, &m), RQ_OK);
        assert_int_equal(peers_send(w->n[0].peers, &back), RQ_OK);
        RUN_UNTIL(w, w->n[0].heartbeats == 1 && w->n[2].heartbeats == 1);
        assert_int_equal(w->n[2].downs, downs);
        /* The list is set without it: what it knew is known now, and it isn't in it. */
        w->n[0].stranger = PEERS_STRANGER_REFUSE;
        assert_int_equal(peers_set_members(w->n[0].peers, &two), RQ_OK);
        run_ms(w, 100);
        assert_false(up_both_ways(w, 0, 2));
}

/* One that was removed and says that it knows more can't have anything done. */
static void test_who_is_not_listed_may_not_forward(void **state) {
        world *w = *state;
        const membership two = without(w, 2);
        say_addresses(w);
        w->n[0].stranger = PEERS_STRANGER_ADMIT;
        w->n[2].configuration = 9;
        assert_int_equal(peers_set_members(w->n[0].peers, &two), RQ_OK);
        assert_int_equal(peers_set_members(w->n[1].peers, &w->members), RQ_OK);
        assert_int_equal(peers_set_members(w->n[2].peers, &w->members), RQ_OK);
        RUN_UNTIL(w, all_up(w));
        const driver_forward f = {
                .to = w->n[0].id, .term = 5, .seed = 77, .kind = RECORD_SQL, .body = rq_bytes_text("insert")
        };
        const uint32_t downs = w->n[2].downs;
        assert_int_equal(peers_send_forward(w->n[2].peers, &f), RQ_OK);
        RUN_UNTIL(w, w->n[2].downs > downs);
        RUN_UNTIL(w, all_up(w));
        raft_message vote = { .type = RAFT_MSG_VOTE,
                              .from = w->n[2].id,
                              .to = w->n[0].id,
                              .term = 7,
                              .vote = { .transfer = true, .campaign_term = 8 } };
        assert_int_equal(peers_send(w->n[2].peers, &vote), RQ_OK);
        RUN_UNTIL(w, w->n[0].messages == 1);
        assert_false(w->n[0].last.vote.transfer); /* it doesn't override a leader */
        raft_message now = { .type = RAFT_MSG_TIMEOUT_NOW, .from = w->n[2].id, .to = w->n[0].id, .term = 7 };
        const uint32_t before = w->n[2].downs;
        assert_int_equal(peers_send(w->n[2].peers, &now), RQ_OK);
        RUN_UNTIL(w, w->n[2].downs > before);
        assert_int_equal(w->n[0].forwards, 0);
        assert_int_equal(w->n[0].messages, 1);
}

static void test_an_absurd_term_is_hung_up_on(void **state) {
        world *w = *state;
        connect_all(w);
        raft_message messages[] = {
                { .type = RAFT_MSG_HEARTBEAT, .term = 1001 },
                { .type = RAFT_MSG_VOTE, .term = 3, .vote = { .campaign_term = UINT64_MAX } },
                { .type = RAFT_MSG_VOTE, .term = 3, .vote = { .campaign_term = 3, .last_term = 5000 } },
                { .type = RAFT_MSG_VOTE_REPLY, .term = UINT64_MAX },
        };
        for (size_t i = 0; i < sizeof messages / sizeof messages[0]; i++) {
                messages[i].from = w->n[0].id;
                messages[i].to = w->n[1].id;
                const uint32_t downs = w->n[0].downs;
                assert_int_equal(peers_send(w->n[0].peers, &messages[i]), RQ_OK);
                RUN_UNTIL(w, w->n[0].downs > downs);
                RUN_UNTIL(w, all_up(w));
        }
        assert_int_equal(w->n[1].messages, 0);
        messages[0].term = 1000;
        assert_int_equal(peers_send(w->n[0].peers, &messages[0]), RQ_OK);
        RUN_UNTIL(w, w->n[1].messages == 1);
}

/* The node's word counts, not the list's. */
static void test_a_member_that_has_moved_is_found(void **state) {
        world *w = *state;
        say_addresses(w);
        membership old = w->members;
        peers_view view;
        (void) snprintf(old.members[2].raft_addr, sizeof old.members[2].raft_addr, "127.0.0.1:1");
        assert_int_equal(peers_set_members(w->n[0].peers, &old), RQ_OK);
        assert_int_equal(peers_set_members(w->n[1].peers, &old), RQ_OK);
        assert_int_equal(peers_set_members(w->n[2].peers, &w->members), RQ_OK);
        RUN_UNTIL(w, all_up(w));
        assert_true(peers_view_of(w->n[0].peers, w->n[2].id, &view));
        assert_string_equal(view.said_addr, w->members.members[2].raft_addr);
        /* The list follows: nothing is connected anew. */
        const uint32_t downs = w->n[0].downs;
        assert_int_equal(peers_set_members(w->n[0].peers, &w->members), RQ_OK);
        run_ms(w, 50);
        assert_true(w->n[0].downs == downs && up_both_ways(w, 0, 2));
}

/* A node that may be a copy calls no member where the list has it, before it knows better. */
static void test_a_node_calls_whom_it_is_to_call(void **state) {
        world *w = *state;
        peers_view view;
        peers_set_calls(w->n[0].peers, PEERS_CALLS_SEEDS);
        for (int i = 0; i < NODES; i++)
                assert_int_equal(peers_set_members(w->n[i].peers, &w->members), RQ_OK);
        RUN_UNTIL(w, up_both_ways(w, 1, 2) && peers_is_up(w->n[1].peers, w->n[0].id));
        run_ms(w, 200);
        assert_false(peers_is_up(w->n[0].peers, w->n[1].id) || peers_is_up(w->n[0].peers, w->n[2].id));
        assert_true(peers_view_of(w->n[0].peers, w->n[1].id, &view) && strstr(view.problem, "doesn't call") != NULL);
        peers_set_calls(w->n[0].peers, PEERS_CALLS_ALL);
        RUN_UNTIL(w, all_up(w));
}

/* Node 0 is in a cluster that takes the place of the others'. */
static void take_place(world *w, const rq_uuid *before) {
        membership alone = w->members;
        alone.count = 1;
        w->n[0].succeeds = *before;
        assert_int_equal(peers_set_members(w->n[0].peers, &alone), RQ_OK);
        assert_int_equal(peers_set_cluster(w->n[0].peers, &other_cluster, (rq_bytes) {0}), RQ_OK);
}

static void test_who_was_left_behind_hears_of_it(void **state) {
        world *w = *state;
        const rq_uuid third = { .bytes = "a third cluster!" };
        connect_all(w);
        take_place(w, &cluster);
        RUN_UNTIL(w, w->n[1].successions_by_address > 0 && w->n[2].successions_by_address > 0);
        assert_true(w->n[0].successions_by_address == 0 && !up_both_ways(w, 1, 0) && up_both_ways(w, 1, 2));
        /* Of a cluster that it didn't take the place of, nobody is told. */
        w->n[0].succeeds = third;
        run_ms(w, 100);
        w->n[1].successions_by_address = 0;
        run_ms(w, 1500);
        assert_int_equal(w->n[1].successions_by_address, 0);
}

/* A copy of a member's folder, elsewhere, calls the others and has them call it. */
static void test_only_the_address_of_a_member_proves_a_recovery(void **state) {
        world *w = *state;
        char address[64];
        say_addresses(w);
        w->members.members[0].raft_addr[0] = '\0';
        (void) snprintf(w->members.members[0].raft_addr, sizeof w->members.members[0].raft_addr, "127.0.0.1:1");
        take_place(w, &cluster);
        assert_int_equal(peers_set_members(w->n[1].peers, &w->members), RQ_OK);
        (void) snprintf(address, sizeof address, "127.0.0.1:%u", w->n[1].port);
        const char *list[] = { address };
        assert_int_equal(peers_set_left_behind(w->n[0].peers, list, 1), RQ_OK);
        RUN_UNTIL(w, w->n[1].successions > 0);
        run_ms(w, 1500);
        assert_int_equal(w->n[1].successions_by_address, 0);
        /* Where it looks for others, there may be copies, too. */
        (void) snprintf(address, sizeof address, "127.0.0.1:%u", w->n[0].port);
        assert_int_equal(peers_set_seeds(w->n[1].peers, list, 1), RQ_OK);
        run_ms(w, 500);
        assert_int_equal(w->n[1].successions_by_address, 0);
}

/* The word itself changes whom this node visits, and ends the connection on which it has come. */
static void test_a_visit_ends_by_what_it_brings(void **state) {
        world *w = *state;
        char address[64];
        connect_all(w);
        take_place(w, &cluster);
        w->n[1].succeeds = other_cluster;
        w->n[0].gives_up_behind = true;
        (void) snprintf(address, sizeof address, "127.0.0.1:%u", w->n[1].port);
        const char *list[] = { address };
        assert_int_equal(peers_set_left_behind(w->n[0].peers, list, 1), RQ_OK);
        RUN_UNTIL(w, w->n[0].successions_by_address > 0);
        run_ms(w, 50);
        assert_int_equal(w->n[0].successions_by_address, 1);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                TEST(test_joining_is_asked_for),
                TEST(test_words_about_turns_are_passed_on),
                TEST(test_words_about_backups_arrive),
                TEST(test_alarms_are_asked_for),
                TEST(test_a_removal_is_passed_on),
                TEST(test_a_ping_is_answered),
                TEST(test_who_was_left_behind_hears_of_it),
                TEST(test_only_the_address_of_a_member_proves_a_recovery),
                TEST(test_a_visit_ends_by_what_it_brings),
                TEST(test_who_was_removed_is_told),
                TEST(test_an_old_copy_is_not_let_in),
                TEST(test_who_has_to_wait_comes_again),
                TEST(test_a_node_calls_whom_it_is_to_call),
                TEST(test_who_knows_more_is_admitted),
                TEST(test_who_is_not_listed_may_not_forward),
                TEST(test_an_absurd_term_is_hung_up_on),
                TEST(test_a_member_that_has_moved_is_found),
        };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
