/* What a node does when it needs a database, or is offered one. The drivers are real; the test stands in for the
 * connections. */
#include "driver_cluster.h"

#include "snapshot/reseed.h"
#include "snapshot/snapshot_in.h"

enum { NODES = 3 };

typedef struct receiver {
        cluster *cluster;
        int leader, follower;
        node_context c;
        uint32_t reply_count;
        peer_snapshot_reply reply;
} receiver;

bool __wrap_peers_is_up(const peers *p, raft_id to);
rq_err __wrap_peers_send_snapshot_reply(peers *p, const peer_snapshot_reply *reply);
void __wrap_node_wake(node_context *c);

bool __wrap_peers_is_up(const peers *p, raft_id to) {
        return node_of(((const receiver *) (const void *) p)->cluster, to) >= 0;
}

rq_err __wrap_peers_send_snapshot_reply(peers *p, const peer_snapshot_reply *reply) {
        receiver *r = (receiver *) (void *) p;
        r->reply_count++;
        r->reply = *reply;
        return RQ_OK;
}

void __wrap_node_wake(node_context *c) { (void) c; }

static int set_up(void **state) {
        receiver *r = calloc(1, sizeof *r);
        assert_non_null(r);
        r->cluster = cluster_new(NODES, NODES);
        r->leader = elect(r->cluster);
        r->follower = (r->leader + 1) % NODES;
        r->c.peers = (peers *) (void *) r;
        r->c.lifecycle = LIFECYCLE_INITIAL;
        lifecycle_advance(&r->c.lifecycle, LIFECYCLE_OPEN_MEMBER);
        assert_int_equal(rq_loop_new(&r->c.o.loop), RQ_OK);
        *state = r;
        return 0;
}

static int tear_down(void **state) {
        receiver *r = *state;
        (void) rq_loop_free(r->c.o.loop);
        cluster_free(r->cluster);
        free(r);
        return 0;
}

static void act_as(receiver *r, int node) {
        r->c.driver = r->cluster->nodes[node].d;
        r->c.raft_id = r->cluster->nodes[node].id;
}

/* An earlier leader has sent a newer one. This leader may need the node to commit, and then gets no newer one. */
static void a_snapshot_before_the_base_makes_the_leader_send_entries(void **state) {
        receiver *r = *state;
        const membership members = members_upto(NODES);
        rq_buf encoded = {0};
        for (uint64_t i = 1; i <= 3; i++)
                assert_int_equal(propose(r->cluster, r->leader, i, "a write"), RQ_OK);
        elapse(r->cluster, 3 * HEARTBEAT_US);
        act_as(r, r->follower);
        const raft_index base = raft_commit_of(driver_raft(r->c.driver));
        driver_compacted(r->c.driver, base);
        settle(r->cluster);
        driver_store_gone(r->c.driver); /* as just after the install */

        struct snapshot_receipt *receipt = calloc(1, snapshot_receipt_part.size);
        assert_non_null(receipt);
        assert_int_equal(snapshot_receipt_init(receipt, &r->c, NULL), RQ_OK);
        assert_int_equal(membership_encode(&members, &encoded), RQ_OK);
        const peer_snapshot_offer offer = {
                .from = r->cluster->nodes[r->leader].id, .to = r->c.raft_id, .term = node_term(&r->c),
                .index = base - 1, .index_term = node_term(&r->c), .bytes = 4096,
                .membership_bytes = (uint32_t) encoded.size,
        };
        assert_int_equal(snapshot_receipt_on_offer(receipt, &offer, rq_buf_bytes(&encoded)), RQ_OK);
        assert_int_equal(r->reply_count, 1);
        assert_int_equal(r->reply.phase, PEER_SNAPSHOT_DONE);
        assert_int_equal(r->reply.index, base);
        snapshot_receipt_part.done(receipt);
        free(receipt);
        rq_buf_done(&encoded);
}

static void a_read_replica_that_is_needed_becomes_a_voter(void **state) {
        receiver *r = *state;
        const raft_id replica = r->cluster->nodes[r->follower].id;
        membership members = members_upto(NODES);
        members.members[r->follower].voter = false;
        members.members[r->follower].stays = true;
        act_as(r, r->leader);
        assert_int_equal(driver_configure(r->c.driver, &members), RQ_OK);
        elapse(r->cluster, 3 * HEARTBEAT_US);
        assert_false(node_find_member(&r->c, replica)->voter);
        reseed_make_voter(&r->c, replica);
        elapse(r->cluster, 3 * HEARTBEAT_US);
        assert_true(node_find_member(&r->c, replica)->voter);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test_setup_teardown(a_snapshot_before_the_base_makes_the_leader_send_entries, set_up,
                                                tear_down),
                cmocka_unit_test_setup_teardown(a_read_replica_that_is_needed_becomes_a_voter, set_up, tear_down),
        };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
