/* Node 0 is a voter. Nodes 1 and 2 are read replicas, whose listed addresses lead nowhere. */
#include "peers_world.h"

#include <zstd.h>

#include "base/cleanup.h"
#include "peer/peer_compress.h"

static peers_view view_of(const world *w, int i, int k) {
        peers_view view;
        assert_true(peers_view_of(w->n[i].peers, w->n[k].id, &view));
        return view;
}

static void list_replicas(world *w) {
        for (int i = 1; i < NODES; i++) {
                w->members.members[i].voter = false;
                w->members.members[i].stays = true;
                (void) snprintf(w->members.members[i].raft_addr, sizeof w->members.members[i].raft_addr, "nowhere");
        }
}

static void set_members(const world *w, int i, const membership *members) {
        peers_set_level(w->n[i].peers, REPLICAS_LEVEL);
        peers_set_role(w->n[i].peers, members->members[i].stays);
        assert_int_equal(peers_set_members(w->n[i].peers, members), RQ_OK);
}

static void connect_replicas(world *w) {
        list_replicas(w);
        for (int i = 0; i < NODES; i++)
                set_members(w, i, &w->members);
        RUN_UNTIL(w, up_both_ways(w, 0, 1) && up_both_ways(w, 1, 0) && up_both_ways(w, 0, 2) && up_both_ways(w, 2, 0));
}

static void test_both_sides_send_on_the_connections_of_a_replica(void **state) {
        world *w = *state;
        const raft_message down = heartbeat(w, 0, 1), up = heartbeat(w, 1, 0), across = heartbeat(w, 1, 2);
        connect_replicas(w);
        assert_int_equal(peers_send(w->n[0].peers, &down), RQ_OK);
        assert_int_equal(peers_send(w->n[1].peers, &up), RQ_OK);
        assert_int_equal(peers_send(w->n[1].peers, &across), RQ_EPIPE);
        assert_int_equal(peers_send_ping(w->n[0].peers, w->n[1].id, 7), RQ_OK);
        RUN_UNTIL(w, w->n[0].heartbeats == 1 && w->n[1].heartbeats == 1 && w->n[0].pong == 7);
        assert_true(!view_of(w, 0, 1).is_called && !view_of(w, 0, 1).is_apart && view_of(w, 1, 0).is_called);
        assert_true(view_of(w, 1, 2).is_apart && view_of(w, 1, 2).is_up_elsewhere);
        assert_string_equal(view_of(w, 1, 2).api_addr, "localhost:4003");

        w->n[2].peers = peers_free(w->n[2].peers);
        RUN_UNTIL(w, w->n[0].downs > 0 && !view_of(w, 0, 2).up);
        assert_int_equal(peers_send(w->n[0].peers, &down), RQ_OK);
        RUN_UNTIL(w, !view_of(w, 1, 2).is_up_elsewhere);
}

static void test_a_replica_calls_a_voter_that_its_log_lacks(void **state) {
        world *w = *state;
        list_replicas(w);
        membership old = w->members;
        old.count = 2;
        list_member(w, 2, "127.0.0.1");
        for (int i = 0; i < NODES; i++)
                set_members(w, i, i == 1 ? &old : &w->members);
        RUN_UNTIL(w, up_both_ways(w, 2, 1) && up_both_ways(w, 1, 2));
        set_members(w, 1, &old); /* as when it replays an earlier change */
        assert_true(up_both_ways(w, 1, 2));

        set_members(w, 0, &old);
        RUN_UNTIL(w, !peers_view_of(w->n[1].peers, w->n[2].id, &(peers_view) {0}));
}

/* The connection to the old address still seems to be up when the news comes, as after a power cut. */
static void test_a_replica_follows_a_voter_that_has_moved(void **state) {
        world *w = *state;
        list_replicas(w);
        list_member(w, 2, "127.0.0.1");
        for (int i = 0; i < NODES; i++)
                set_members(w, i, &w->members);
        RUN_UNTIL(w, up_both_ways(w, 1, 0) && up_both_ways(w, 1, 2) && up_both_ways(w, 0, 1));
        peers *old = w->n[2].peers;
        open_node(w, 2, "127.0.0.1:0", &cluster);
        list_member(w, 2, "127.0.0.1");
        w->n[0].configuration = 5;
        for (int i = 0; i < NODES; i++)
                set_members(w, i, &w->members);
        const raft_message behind_the_news = heartbeat(w, 0, 1);
        assert_int_equal(peers_send(w->n[0].peers, &behind_the_news), RQ_OK);
        RUN_UNTIL(w, w->n[1].heartbeats == 1);
        (void) peers_free(old);
        RUN_UNTIL(w, up_both_ways(w, 2, 1));
}

static void test_a_look_tells_whether_the_member_is_at_its_address(void **state) {
        world *w = *state;
        const char *problem;
        peers_sight sight;
        list_replicas(w);
        for (int i = 1; i < NODES; i++)
                (void) snprintf(w->members.members[i].raft_addr, sizeof w->members.members[i].raft_addr, "127.0.0.1:%u",
                                w->n[1].port);
        set_members(w, 0, &w->members);
        set_members(w, 1, &w->members);
        RUN_UNTIL(w, up_both_ways(w, 0, 1));
        RUN_UNTIL(w, (sight = peers_look_at_member(w->n[0].peers, w->n[1].id, &problem)) != PEERS_SIGHT_PENDING);
        assert_int_equal(sight, PEERS_SIGHT_THERE);
        RUN_UNTIL(w, (sight = peers_look_at_member(w->n[0].peers, w->n[2].id, &problem)) != PEERS_SIGHT_PENDING);
        assert_int_equal(sight, PEERS_SIGHT_MISSING);
        assert_non_null(strstr(problem, "another node"));
        assert_true(up_both_ways(w, 0, 1) && w->n[0].downs == 0 && w->n[1].downs == 0);
}

static uint64_t bytes_out(const world *w) {
        peers_stats stats;
        peers_get_stats(w->n[0].peers, &stats);
        return stats.bytes_out;
}

static void test_records_arrive_whole_however_they_compress(void **state) {
        world *w = *state;
        static uint8_t data[600000];
        rq_rng rng = rq_rng_seeded(131);
        connect_replicas(w);
        for (uint32_t round = 1; round <= 60; round++) {
                const size_t size = 1 + rq_rng_below(&rng, round % 3 == 0 ? sizeof data : 2000);
                const size_t split = rq_rng_below(&rng, size + 1);
                const rq_bytes pieces[] = { rq_bytes_of(data, split), rq_bytes_of(data + split, size - split) };
                const bool repeats = round % 2 == 0;
                for (size_t i = 0; i < size; i++)
                        data[i] = (uint8_t) (repeats ? round + i % 7 : rq_rng_below(&rng, 256));
                for (int to = 1; to < NODES; to++) {
                        const raft_message message = append(w, 0, to, round);
                        const uint64_t before = bytes_out(w);
                        w->n[to].records.size = 0;
                        assert_int_equal(peers_send_append(w->n[0].peers, &message, pieces, 2), RQ_OK);
                        const uint64_t sent = bytes_out(w) - before - PEER_HEADER_BYTES;
                        assert_true(sent <= PEER_RAFT_BYTES_MAX + (repeats && size > 1000 ? size / 4 : size));
                        RUN_UNTIL(w, w->n[to].messages == round);
                        assert_true(rq_bytes_equal(rq_buf_bytes(&w->n[to].records), rq_bytes_of(data, size)));
                }
        }
}

static void test_a_compressed_payload_is_bounded_and_checked(void **state) {
        static const uint8_t zeros[5000];
        uint8_t packed[100];
        RQ_CLEANUP(rq_buf_done) rq_buf out = {0};
        const size_t size = ZSTD_compress(packed, sizeof packed, zeros, sizeof zeros, 1);
        (void) state;
        assert_int_equal(peer_expand(rq_bytes_of(packed, size), sizeof zeros - 1, &out), RQ_ETOOBIG);
        assert_int_equal(out.capacity, 0);
        for (size_t cut = 0; cut < size; cut++)
                assert_int_equal(peer_expand(rq_bytes_of(packed, cut), sizeof zeros, &out), RQ_EPROTO);
        assert_int_equal(peer_expand(rq_bytes_of(packed, size), sizeof zeros, &out), RQ_OK);
        assert_true(rq_bytes_equal(rq_buf_bytes(&out), rq_bytes_of(zeros, sizeof zeros)));
}

static void test_large_appends_for_replicas_share_a_bounded_memory(void **state) {
        world *w = *state;
        const size_t size = 70 * 1024 * 1024;
        RQ_CLEANUP(rq_freep) uint8_t *data = calloc(1, size);
        const rq_bytes piece = rq_bytes_of(data, size);
        const raft_message first = append(w, 0, 1, 1), second = append(w, 0, 2, 1);
        connect_replicas(w);
        assert_int_equal(peers_send_append(w->n[0].peers, &first, &piece, 1), RQ_OK);
        assert_int_equal(peers_send_append(w->n[0].peers, &second, &piece, 1), RQ_EFULL);
        assert_int_equal(peers_bulk_room(w->n[0].peers, w->n[2].id), 0);
        RUN_UNTIL(w, peers_bulk_room(w->n[0].peers, w->n[2].id) > 0);
        assert_int_equal(peers_send_append(w->n[0].peers, &second, &piece, 1), RQ_OK);
        RUN_UNTIL(w, w->n[1].records.size == size && w->n[2].records.size == size);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                TEST(test_both_sides_send_on_the_connections_of_a_replica),
                TEST(test_a_replica_calls_a_voter_that_its_log_lacks),
                TEST(test_a_replica_follows_a_voter_that_has_moved),
                TEST(test_a_look_tells_whether_the_member_is_at_its_address),
                TEST(test_records_arrive_whole_however_they_compress),
                cmocka_unit_test(test_a_compressed_payload_is_bounded_and_checked),
                TEST(test_large_appends_for_replicas_share_a_bounded_memory),
        };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
