/* Members over loopback: what they send each other, how they lose and find each other, and other clusters. */
#include "peers_world.h"

#include <sys/stat.h>

#include "peer/peer_dial.h"
#include "seed.h"

/* --- between members -------------------------------------------------------- */

static void test_everybody_reaches_everybody(void **state) {
        world *w = *state;
        connect_all(w);
        for (int i = 0; i < NODES; i++)
                for (int k = 0; k < NODES; k++) {
                        const raft_message m = heartbeat(w, i, k);
                        const uint32_t before = w->n[k].messages;
                        if (i == k)
                                continue;
                        assert_int_equal(peers_send(w->n[i].peers, &m), RQ_OK);
                        RUN_UNTIL(w, w->n[k].messages == before + 1);
                        assert_true(w->n[k].last.from == w->n[i].id && w->n[k].last.heartbeat.round == 18);
                }
        peers_view view;
        assert_true(peers_view_of(w->n[0].peers, w->n[2].id, &view));
        assert_string_equal(view.api_addr, "localhost:4003");
        assert_string_equal(view.node_id, "n2");
        assert_string_equal(view.problem, "");
        assert_true(peers_rtt_us(w->n[0].peers, w->n[1].id) > 0 && view.since_us > 0);
        assert_false(peers_view_of(w->n[0].peers, w->n[0].id, &view));
        assert_true(peers_is_up(w->n[0].peers, w->n[1].id));
        raft_message nobody = heartbeat(w, 0, 1);
        nobody.to = 99;
        assert_int_equal(peers_send(w->n[0].peers, &nobody), RQ_EPIPE);
}

static void test_what_a_turn_sends_arrives_in_few(void **state) {
        world *w = *state;
        connect_all(w);
        const raft_message m = heartbeat(w, 0, 1);
        const uint32_t before = w->n[1].turns;
        for (int i = 0; i < 1000; i++)
                assert_int_equal(peers_send(w->n[0].peers, &m), RQ_OK);
        RUN_UNTIL(w, w->n[1].messages == 1000);
        assert_true(w->n[1].turns - before < 200);
}

static void test_appends_carry_their_records(void **state) {
        world *w = *state;
        connect_all(w);
        rq_buf big = {0};
        assert_int_equal(rq_buf_reserve(&big, 3000000), RQ_OK);
        for (big.size = 0; big.size < 3000000; big.size++)
                big.data[big.size] = (uint8_t) (big.size * 7 + (big.size >> 9));
        const rq_bytes pieces[] = { rq_bytes_of(big.data, 100), rq_bytes_of(big.data + 100, 2000000),
                                    rq_bytes_of(big.data + 2000100, 999900) };
        const raft_message m = append(w, 0, 1, 3);
        assert_int_equal(peers_send_append(w->n[0].peers, &m, pieces, 3), RQ_OK);
        RUN_UNTIL(w, w->n[1].messages == 1);
        assert_int_equal(w->n[1].records.size, big.size);
        assert_memory_equal(w->n[1].records.data, big.data, big.size);
        assert_int_equal(w->n[1].last.append.count, 3);
        rq_buf_done(&big);
}

/* Votes don't wait behind records, and the window holds. */
static void test_bulk_is_bounded_and_beside_control(void **state) {
        world *w = *state;
        connect_all(w);
        static uint8_t megabyte[1024 * 1024];
        const rq_bytes piece = rq_bytes_of(megabyte, sizeof megabyte);
        const raft_message a = append(w, 0, 1, 1), h = heartbeat(w, 0, 1);
        const uint32_t rooms = w->n[0].rooms;
        int sent = 0;
        assert_int_equal(peers_bulk_room(w->n[0].peers, w->n[1].id), PEERS_BULK_WINDOW_BYTES);
        while (peers_bulk_room(w->n[0].peers, w->n[1].id) > 0) {
                assert_int_equal(peers_send_append(w->n[0].peers, &a, &piece, 1), RQ_OK);
                sent++;
        }
        assert_int_equal(sent, 8);
        while (peers_send_append(w->n[0].peers, &a, &piece, 1) == RQ_OK)
                sent++;
        assert_true(sent <= 10);
        assert_int_equal(peers_send(w->n[0].peers, &h), RQ_OK);
        RUN_UNTIL(w, w->n[1].messages == (uint32_t) sent + 1);
        assert_int_equal(w->n[1].heartbeats, 1);
        assert_true(w->n[1].messages_at_heartbeat < (uint32_t) sent + 1);
        RUN_UNTIL(w, w->n[0].rooms > rooms);
        assert_int_equal(peers_bulk_room(w->n[0].peers, w->n[1].id), PEERS_BULK_WINDOW_BYTES);
        /* One larger than the window goes when nothing is queued. */
        rq_bytes pieces[12];
        for (int i = 0; i < 12; i++)
                pieces[i] = piece;
        w->n[1].records.size = 0;
        assert_int_equal(peers_send_append(w->n[0].peers, &a, pieces, 12), RQ_OK);
        RUN_UNTIL(w, w->n[1].records.size == 12 * sizeof megabyte);
}

static void test_relayed_messages_are_bounded_and_yield_to_appends(void **state) {
        static uint8_t chunk[PEER_RELAY_BYTES_MAX];
        world *w = *state;
        const rq_bytes message = rq_bytes_of(chunk, sizeof chunk);
        const raft_message a = append(w, 0, 1, 1);
        uint32_t sent = 0;
        rq_err r;
        assert_int_equal(peers_send_relay(w->n[0].peers, w->n[1].id, message), RQ_EPIPE);
        connect_all(w);
        while ((r = peers_send_relay(w->n[0].peers, w->n[1].id, message)) == RQ_OK)
                rq_put_u32(chunk, ++sent);
        assert_int_equal(r, RQ_EFULL);
        assert_in_range(sent, 32, 48); /* two transfers of 4 MiB fit */
        assert_true(peers_bulk_room(w->n[0].peers, w->n[1].id) > PEERS_BULK_WINDOW_BYTES - 1024 * 1024);
        assert_int_equal(peers_send_append(w->n[0].peers, &a, &message, 1), RQ_OK);
        RUN_UNTIL(w, w->n[1].relayed == sent && w->n[1].messages == 1);
        assert_int_equal(w->n[1].relayed_at_message, 2);

        /* Appends that never let the connection drain don't starve them. */
        for (int i = 0; i < 4; i++)
                assert_int_equal(peers_send_append(w->n[0].peers, &a, &message, 1), RQ_OK);
        assert_int_equal(peers_send_relay(w->n[0].peers, w->n[1].id, message), RQ_OK);
        for (int i = 0; i < 9; i++)
                assert_int_equal(peers_send_append(w->n[0].peers, &a, &message, 1), RQ_OK);
        RUN_UNTIL(w, w->n[1].messages == 14);
        assert_int_equal(w->n[1].relayed_at_message, sent + 1);

        while (peers_send_relay(w->n[0].peers, w->n[2].id, message) == RQ_OK)
                continue; /* these are freed with the member */
}

static void test_forwards_and_refusals(void **state) {
        world *w = *state;
        connect_all(w);
        const driver_forward f = { .to = w->n[2].id,
                                   .term = 5,
                                   .seed = 77,
                                   .kind = RECORD_SQL,
                                   .step_budget = 9,
                                   .body = rq_bytes_text("insert") };
        assert_int_equal(peers_send_forward(w->n[0].peers, &f), RQ_OK);
        RUN_UNTIL(w, w->n[2].forwards == 1);
        assert_true(w->n[2].last_forward.to == w->n[0].id && w->n[2].last_forward.seed == 77 &&
                    w->n[2].last_forward.term == 5);
        assert_int_equal(w->n[2].forward_body.size, 6);
        assert_memory_equal(w->n[2].forward_body.data, "insert", 6);
        assert_int_equal(peers_send_forward_refused(w->n[2].peers, w->n[0].id, 5, 77, RQ_ENOSPC), RQ_OK);
        RUN_UNTIL(w, w->n[0].refusals == 1);
        assert_true(w->n[0].last_refusal.from == w->n[2].id && w->n[0].last_refusal.err == RQ_ENOSPC &&
                    w->n[0].last_refusal.seed == 77);
}

/* --- coming and going ------------------------------------------------------- */

static void test_a_dead_member_is_noticed_at_once_and_found_again(void **state) {
        world *w = *state;
        connect_all(w);
        const uint64_t begin_us = rq_clock_mono_us();
        const uint32_t before = w->n[0].downs;
        assert_int_equal(w->n[0].refused_downs, 0);
        w->n[1].peers = peers_free(w->n[1].peers);
        RUN_UNTIL(w, w->n[0].refused_downs == 1 && w->n[2].refused_downs == 1);
        assert_true(!test_timed() || w->n[0].down_us - begin_us < PEER_DIAL_LAST_US); /* not when something is sent */
        assert_true(w->n[0].downs - before >= 2); /* broken, then refused */
        run_ms(w, 300);
        assert_int_equal(w->n[0].refused_downs, 1); /* told once */
        const raft_message m = heartbeat(w, 0, 1);
        assert_int_equal(peers_send(w->n[0].peers, &m), RQ_EPIPE);
        assert_int_equal(peers_bulk_room(w->n[0].peers, w->n[1].id), 0);
        peers_view view;
        assert_true(peers_view_of(w->n[0].peers, w->n[1].id, &view) && !view.up);
        assert_string_equal(view.problem, "connection refused");

        char address[32];
        (void) snprintf(address, sizeof address, "127.0.0.1:%u", w->n[1].port);
        open_node(w, 1, address, &cluster);
        assert_int_equal(peers_set_members(w->n[1].peers, &w->members), RQ_OK);
        RUN_UNTIL(w, all_up(w));
        w->n[1].peers = peers_free(w->n[1].peers);
        RUN_UNTIL(w, w->n[0].refused_downs == 2);
}

static void test_members_may_change(void **state) {
        world *w = *state;
        connect_all(w);
        membership two = w->members;
        two.count = 2;
        const uint32_t downs = w->n[0].downs;
        assert_int_equal(peers_set_members(w->n[0].peers, &two), RQ_OK);
        assert_int_equal(peers_set_members(w->n[1].peers, &two), RQ_OK);
        run_ms(w, 200);
        assert_true(up_both_ways(w, 0, 1));
        assert_int_equal(w->n[0].downs, downs); /* those that stay aren't touched */
        assert_false(peers_is_up(w->n[0].peers, w->n[2].id));
        assert_false(peers_is_up(w->n[2].peers, w->n[0].id)); /* it isn't let in any more */
        connect_all(w);
}

static void test_an_error_of_the_handler_closes(void **state) {
        world *w = *state;
        connect_all(w);
        const raft_message m = heartbeat(w, 0, 1);
        w->n[1].answer = RQ_EFULL; /* as if lost */
        assert_int_equal(peers_send(w->n[0].peers, &m), RQ_OK);
        RUN_UNTIL(w, w->n[1].messages == 1);
        run_ms(w, 20);
        assert_int_equal(w->n[0].downs, 0);
        w->n[1].answer = RQ_ECORRUPT;
        assert_int_equal(peers_send(w->n[0].peers, &m), RQ_OK);
        RUN_UNTIL(w, w->n[0].downs == 1);
        w->n[1].answer = RQ_OK;
        RUN_UNTIL(w, all_up(w));
}

static void test_a_false_sender_or_receiver_is_refused(void **state) {
        world *w = *state;
        connect_all(w);
        raft_message m = heartbeat(w, 0, 1);
        m.from = w->n[2].id;
        assert_int_equal(peers_send(w->n[0].peers, &m), RQ_OK);
        RUN_UNTIL(w, w->n[0].downs == 1);
        assert_int_equal(w->n[1].messages, 0);
        RUN_UNTIL(w, all_up(w));
        /* Node 0 takes node 2 to be at node 1's place: not even a connection comes up. */
        membership wrong = w->members;
        memcpy(wrong.members[2].raft_addr, wrong.members[1].raft_addr, sizeof wrong.members[1].raft_addr);
        assert_int_equal(peers_set_members(w->n[0].peers, &wrong), RQ_OK);
        peers_view view;
        RUN_UNTIL(w, peers_view_of(w->n[0].peers, w->n[2].id, &view) && strstr(view.problem, "another node") != NULL);
        run_ms(w, 200);
        assert_false(peers_is_up(w->n[0].peers, w->n[2].id));
}

static void test_the_newer_connection_wins(void **state) {
        world *w = *state;
        connect_all(w);
        /* The same member again, as after a crash that its machine didn't survive: the old
         * connection is still there. */
        node *twin = &w->n[2];
        peers *old = twin->peers;
        open_node(w, 2, "127.0.0.1:0", &cluster);
        assert_int_equal(peers_set_members(twin->peers, &w->members), RQ_OK);
        RUN_UNTIL(w, peers_is_up(twin->peers, w->n[0].id) && peers_is_up(twin->peers, w->n[1].id));
        const raft_message m = heartbeat(w, 2, 0);
        /* What the old connection still brings isn't taken: forwards come in the order sent. */
        const driver_forward f = {
                .to = w->n[0].id, .term = 5, .seed = 77, .kind = RECORD_SQL, .body = rq_bytes_text("late")
        };
        (void) peers_send_forward(old, &f);
        assert_int_equal(peers_send(twin->peers, &m), RQ_OK);
        RUN_UNTIL(w, w->n[0].messages == 1);
        run_ms(w, 20);
        assert_int_equal(w->n[0].forwards, 0);
        (void) peers_free(old);
}

/* --- other clusters --------------------------------------------------------- */

static void test_another_cluster_is_refused(void **state) {
        world *w = *state;
        for (int i = 0; i < NODES; i++)
                assert_int_equal(peers_set_cluster(w->n[i].peers, i == 2 ? &other_cluster : &cluster, (rq_bytes) { 0 }),
                                 RQ_OK);
        for (int i = 0; i < NODES; i++)
                assert_int_equal(peers_set_members(w->n[i].peers, &w->members), RQ_OK);
        RUN_UNTIL(w, up_both_ways(w, 0, 1) && up_both_ways(w, 1, 0));
        run_ms(w, 300);
        assert_false(peers_is_up(w->n[0].peers, w->n[2].id));
        assert_false(peers_is_up(w->n[2].peers, w->n[0].id));
        const raft_message m = heartbeat(w, 2, 0);
        assert_int_equal(peers_send(w->n[2].peers, &m), RQ_EPIPE);
        assert_int_equal(w->n[0].messages, 0);
        peers_view view;
        assert_true(peers_view_of(w->n[0].peers, w->n[2].id, &view));
        assert_string_equal(view.problem, "it is in another cluster");
}

static void test_a_founding_is_told_until_it_is_known(void **state) {
        world *w = *state;
        static const rq_uuid none = {0};
        w->n[0].virgin = true;
        w->n[2].answer = RQ_EBUSY;
        assert_int_equal(peers_set_cluster(w->n[0].peers, &cluster, rq_bytes_text("entry 1")), RQ_OK);
        assert_int_equal(peers_set_cluster(w->n[2].peers, &none, (rq_bytes) {0}), RQ_OK);
        assert_int_equal(peers_set_members(w->n[0].peers, &w->members), RQ_OK);
        RUN_UNTIL(w, w->n[2].founds >= 2); /* again after a refusal */
        assert_true(w->n[2].last_virgin);
        assert_int_equal(w->n[2].found_record.size, 7);
        assert_memory_equal(w->n[2].found_record.data, "entry 1", 7);
        assert_false(peers_is_up(w->n[0].peers, w->n[2].id));
        w->n[2].answer = RQ_OK;
        w->n[0].virgin = false;
        const uint32_t founds = w->n[2].founds;
        RUN_UNTIL(w, w->n[2].founds > founds);
        assert_false(w->n[2].last_virgin);
        assert_int_equal(peers_set_cluster(w->n[2].peers, &cluster, (rq_bytes) {0}), RQ_OK);
        assert_int_equal(peers_set_members(w->n[2].peers, &w->members), RQ_OK);
        RUN_UNTIL(w, up_both_ways(w, 0, 2) && up_both_ways(w, 2, 0));
}

static bool sees(const world *w, int i, int other) {
        size_t cursor = 0;
        for (const peer_hello *h; (h = peers_next_hello(w->n[i].peers, &cursor)) != NULL;)
                if (rq_uuid_equal(&h->disk_uuid, &w->n[other].disk_uuid))
                        return true;
        return false;
}

static void test_seeds_show_who_is_there(void **state) {
        world *w = *state;
        static const rq_uuid none = {0};
        char addresses[NODES][64];
        const char *list[NODES];
        for (int i = 0; i < NODES; i++) {
                assert_int_equal(peers_set_cluster(w->n[i].peers, &none, (rq_bytes) {0}), RQ_OK);
                (void) snprintf(addresses[i], sizeof addresses[i], "localhost:%u", w->n[i].port);
                list[i] = addresses[i];
        }
        assert_int_equal(peers_set_seeds(w->n[0].peers, list, NODES), RQ_OK); /* its own among them */
        RUN_UNTIL(w, sees(w, 0, 1) && sees(w, 0, 2));
        run_ms(w, 100);
        assert_false(sees(w, 0, 0));
        size_t cursor = 0;
        assert_non_null(peers_next_hello(w->n[1].peers, &cursor)); /* who was called knows the caller */
        assert_int_equal(peers_set_seeds(w->n[0].peers, NULL, 0), RQ_OK);
        cursor = 0;
        assert_null(peers_next_hello(w->n[0].peers, &cursor));
        RUN_UNTIL(w, (cursor = 0, peers_next_hello(w->n[1].peers, &cursor) == NULL));
}

/* --- the surroundings ------------------------------------------------------- */

static void test_the_port_is_taken(void **state) {
        world *w = *state;
        char address[64];
        peers *second;
        (void) snprintf(address, sizeof address, "127.0.0.1:%u", w->n[0].port);
        const peers_options options = { .loop = w->loop, .listen_addr = address, .self = { .node_id = "x" } };
        assert_int_equal(peers_new(&options, &second), RQ_OK);
        assert_int_equal(peers_listen(second), RQ_EADDRINUSE);
        second = peers_free(second);
        const peers_options far = { .loop = w->loop, .listen_addr = "192.0.2.1:4002", .self = { .node_id = "x" } };
        assert_int_equal(peers_new(&far, &second), RQ_OK);
        assert_int_equal(peers_listen(second), RQ_OK); /* the machine may get that address yet */
        second = peers_free(second);
}

/* The folder has two links, and one more for each thread. */
static nlink_t links_of_threads(void) {
        struct stat st;
        assert_int_equal(stat("/proc/self/task", &st), 0);
        return st.st_nlink;
}

/* A name that nobody knows costs nothing but a word; freeing doesn't wait for it. */
static void test_names_are_asked_elsewhere(void **state) {
        world *w = *state;
        const nlink_t before = links_of_threads();
        membership wrong = w->members;
        (void) snprintf(wrong.members[2].raft_addr, sizeof wrong.members[2].raft_addr, "no-such-host.invalid:4002");
        assert_int_equal(peers_set_members(w->n[0].peers, &wrong), RQ_OK);
        assert_int_equal(peers_set_members(w->n[1].peers, &w->members), RQ_OK);
        RUN_UNTIL(w, up_both_ways(w, 0, 1));
        w->n[0].peers = peers_free(w->n[0].peers); /* perhaps while it is asked */
        /* The sanitizer takes the resolver's memory for a leak if the process ends just as that thread does. */
        for (int ms = 0; ms < 60000 && links_of_threads() > before; ms++)
                (void) usleep(1000);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                TEST(test_everybody_reaches_everybody),
                TEST(test_what_a_turn_sends_arrives_in_few),
                TEST(test_appends_carry_their_records),
                TEST(test_bulk_is_bounded_and_beside_control),
                TEST(test_relayed_messages_are_bounded_and_yield_to_appends),
                TEST(test_forwards_and_refusals),
                TEST(test_a_dead_member_is_noticed_at_once_and_found_again),
                TEST(test_members_may_change),
                TEST(test_an_error_of_the_handler_closes),
                TEST(test_a_false_sender_or_receiver_is_refused),
                TEST(test_the_newer_connection_wins),
                TEST(test_another_cluster_is_refused),
                TEST(test_a_founding_is_told_until_it_is_known),
                TEST(test_seeds_show_who_is_there),
                TEST(test_the_port_is_taken),
                TEST(test_names_are_asked_elsewhere),
        };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
