/* Which snapshots a leader offers, and with which members. The drivers are real; the test stands in for the leader's
 * store and its connections. */
#include "driver_cluster.h"

#include "consensus.pb-c.h"
#include "snapshot/snapshot_out.h"
#include "snapshot/snapshot_slots.h"

enum { NODES = 3, RETRY_US = 3 * 1000 * 1000 };

typedef struct sender {
        cluster *cluster;
        int leader;
        raft_id follower;
        node_context c;
        struct snapshot_sends *sends;
        log_configurations configurations; /* all that the test has proposed */
        uint32_t open_count, close_count, offer_count, chunk_count;
        uint64_t read_from;
        uint64_t session;
        raft_index min_index;
        peer_snapshot_offer offer;
        membership offered;
} sender;

static uint64_t now_us = 1;

uint64_t __wrap_rq_clock_mono_us(void);
ipc_link *__wrap_ipc_connector_link(const ipc_connector *connector);
rq_err __wrap_ipc_link_send(ipc_link *link, ipc_type type, uint64_t request_id, rq_bytes body, rq_bytes payload);
bool __wrap_peers_is_up(const peers *p, raft_id to);
rq_err __wrap_peers_snapshot_connect(peers *p, raft_id to);
void __wrap_peers_snapshot_disconnect(peers *p, raft_id to);
rq_err __wrap_peers_send_snapshot_offer(peers *p, const peer_snapshot_offer *offer, const rq_bytes pieces[static 2]);
rq_err __wrap_peers_send_snapshot_chunk(peers *p, const peer_snapshot_chunk *chunk, rq_bytes data);
bool __wrap_peers_view_of(const peers *p, raft_id id, peers_view *ret_view);
void __wrap_node_wake(node_context *c);

uint64_t __wrap_rq_clock_mono_us(void) { return now_us; }

ipc_link *__wrap_ipc_connector_link(const ipc_connector *connector) { return (ipc_link *) (uintptr_t) connector; }

rq_err __wrap_ipc_link_send(ipc_link *link, ipc_type type, uint64_t request_id, rq_bytes body, rq_bytes payload) {
        sender *s = (sender *) (void *) link;
        (void) request_id;
        (void) payload;
        s->close_count += type == IPC_SNAPSHOT_CLOSE;
        if (type == IPC_SNAPSHOT_READ) {
                Rq__SnapshotRead *read = rq__snapshot_read__unpack(NULL, body.size, body.data);
                assert_non_null(read);
                s->read_from = read->from;
                rq__snapshot_read__free_unpacked(read, NULL);
        }
        if (type != IPC_SNAPSHOT_OPEN)
                return RQ_OK;
        Rq__SnapshotOpen *open = rq__snapshot_open__unpack(NULL, body.size, body.data);
        assert_non_null(open);
        s->open_count++;
        s->session = open->session;
        s->min_index = open->min_index;
        rq__snapshot_open__free_unpacked(open, NULL);
        return RQ_OK;
}

bool __wrap_peers_is_up(const peers *p, raft_id to) { return ((const sender *) (const void *) p)->follower == to; }

rq_err __wrap_peers_snapshot_connect(peers *p, raft_id to) { return __wrap_peers_is_up(p, to) ? RQ_OK : RQ_ENOENT; }

void __wrap_peers_snapshot_disconnect(peers *p, raft_id to) { assert_true(__wrap_peers_is_up(p, to)); }

rq_err __wrap_peers_send_snapshot_offer(peers *p, const peer_snapshot_offer *offer, const rq_bytes pieces[static 2]) {
        sender *s = (sender *) (void *) p;
        s->offer_count++;
        s->offer = *offer;
        return membership_decode(pieces[0], &s->offered);
}

rq_err __wrap_peers_send_snapshot_chunk(peers *p, const peer_snapshot_chunk *chunk, rq_bytes data) {
        sender *s = (sender *) (void *) p;
        (void) data;
        assert_int_equal(chunk->session, s->offer.session);
        s->chunk_count++;
        return RQ_OK;
}

bool __wrap_peers_view_of(const peers *p, raft_id id, peers_view *ret_view) {
        *ret_view = (peers_view) { .id = id, .up = __wrap_peers_is_up(p, id) };
        return true;
}

void __wrap_node_wake(node_context *c) { (void) c; }

static int set_up(void **state) {
        sender *s = calloc(1, sizeof *s);
        assert_non_null(s);
        s->cluster = cluster_new(NODES, NODES);
        s->leader = elect(s->cluster);
        s->follower = s->cluster->nodes[(s->leader + 1) % NODES].id;
        s->c.driver = s->cluster->nodes[s->leader].d;
        s->c.raft_id = s->cluster->nodes[s->leader].id;
        s->c.store.connector = (ipc_connector *) (void *) s;
        s->c.peers = (peers *) (void *) s;
        s->sends = calloc(1, snapshot_sends_part.size);
        assert_non_null(s->sends);
        assert_int_equal(snapshot_sends_init(s->sends, &s->c), RQ_OK);
        *state = s;
        return 0;
}

static int tear_down(void **state) {
        sender *s = *state;
        snapshot_sends_part.done(s->sends);
        free(s->sends);
        log_configurations_done(&s->configurations);
        cluster_free(s->cluster);
        free(s);
        return 0;
}

/* Commits another address for the first member, and then a write. The driver forgets all earlier members. Returns the
 * index of the change; the write has the next one. */
static raft_index move_first_member(sender *s, const char *address) {
        membership members = members_upto(NODES);
        rq_buf body = {0};
        raft_index index = 0;
        (void) snprintf(members.members[0].raft_addr, sizeof members.members[0].raft_addr, "%s", address);
        assert_int_equal(driver_configure(s->c.driver, &members), RQ_OK);
        elapse(s->cluster, HEARTBEAT_US);
        assert_int_equal(membership_encode(driver_membership(s->c.driver, &index), &body), RQ_OK);
        assert_int_equal(log_configurations_add(&s->configurations, index, rq_buf_bytes(&body)), RQ_OK);
        rq_buf_done(&body);
        assert_int_equal(propose(s->cluster, s->leader, index, "a write"), RQ_OK);
        elapse(s->cluster, HEARTBEAT_US);
        raft_index oldest = 0;
        assert_null(driver_membership_at(s->c.driver, index - 1, &oldest));
        return index;
}

/* As a start does, with the configurations that the log has by now. */
static void start_with_store_at(sender *s, raft_index applied) {
        log_configurations found = {0};
        rq_buf members = {0};
        assert_int_equal(log_configurations_copy(&s->configurations, &found), RQ_OK);
        snapshot_sends_open(s->sends, &found, &members);
        snapshot_sends_store_came(s->sends, applied);
}

static void follower_asks(sender *s) {
        snapshot_sends_on_wanted(s->sends, &(peer_snapshot_wanted) { .from = s->follower, .to = s->c.raft_id });
        snapshot_sends_part.step(s->sends);
}

/* The store responds to the last request with an image, and the connection to the follower is made. */
static void store_has_image_at(sender *s, raft_index index) {
        uint8_t packed[128];
        rq_uuid disk = disk_of(s->leader);
        Rq__ImageId id = RQ__IMAGE_ID__INIT;
        Rq__SnapshotHead head = RQ__SNAPSHOT_HEAD__INIT;
        id.disk_id = (ProtobufCBinaryData) { .data = disk.bytes, .len = RQ_UUID_BYTES };
        id.index = index;
        head.session = s->session;
        head.id = &id;
        const ipc_frame frame = { .type = IPC_SNAPSHOT_HEAD,
                                  .body = rq_bytes_of(packed, rq__snapshot_head__pack(&head, packed)) };
        assert_int_equal(snapshot_sends_on_head(s->sends, &frame), RQ_OK);
        snapshot_sends_on_link(s->sends, s->follower, true);
}

static void check_offer(const sender *s, raft_index index, raft_index configuration_index, const char *address) {
        const rq_uuid first = disk_of(0);
        assert_int_equal(s->offer_count, 1);
        assert_int_equal(s->offer.index, index);
        assert_int_equal(s->offer.configuration_index, configuration_index);
        assert_string_equal(membership_find(&s->offered, membership_raft_id(&first))->raft_addr, address);
}

/* After a start, the store may be unable to advance until the follower has its snapshot. */
static void an_image_from_before_the_start_has_the_members_of_its_index(void **state) {
        sender *s = *state;
        const raft_index first = move_first_member(s, "first:4002");
        (void) move_first_member(s, "second:4002");
        start_with_store_at(s, first + 1);
        follower_asks(s);
        store_has_image_at(s, first + 1);
        check_offer(s, first + 1, first, "first:4002");
}

/* The later change comes with the log, and another leader may still replace it. */
static void an_image_lacks_a_later_change_of_members(void **state) {
        sender *s = *state;
        const raft_index first = move_first_member(s, "first:4002");
        const membership later = members_upto(NODES);
        raft_index latest = 0;
        cut_all(s->cluster, true);
        assert_int_equal(driver_configure(s->c.driver, &later), RQ_OK);
        settle(s->cluster);
        assert_non_null(driver_membership(s->c.driver, &latest));
        assert_true(latest > first + 1);
        follower_asks(s);
        store_has_image_at(s, first + 1);
        check_offer(s, first + 1, first, "first:4002");
}

static void the_members_of_the_start_are_not_taken_for_later_images(void **state) {
        sender *s = *state;
        start_with_store_at(s, move_first_member(s, "first:4002"));
        const raft_index second = move_first_member(s, "second:4002");
        const raft_index third = move_first_member(s, "third:4002");
        snapshot_sends_store_gone(s->sends);
        snapshot_sends_store_came(s->sends, second + 1);
        follower_asks(s);
        store_has_image_at(s, second + 1);
        assert_int_equal(s->offer_count, 0);

        now_us += RETRY_US;
        snapshot_sends_part.step(s->sends);
        assert_int_equal(s->open_count, 2);
        assert_int_equal(s->min_index, third);
        store_has_image_at(s, third);
        check_offer(s, third, third, "third:4002");
}

static void a_database_that_differs_or_is_damaged_is_not_sent(void **state) {
        sender *s = *state;
        const raft_index index = move_first_member(s, "first:4002");
        bool *const faults[] = { &s->c.store.refuted, &s->c.store.out, &s->c.store.damaged };
        start_with_store_at(s, index);
        for (uint32_t i = 0; i < sizeof faults / sizeof faults[0]; i++) {
                follower_asks(s);
                assert_int_equal(s->open_count, i + 1);
                *faults[i] = true;
                follower_asks(s);
                assert_int_equal(s->close_count, i + 1);
                store_has_image_at(s, index);
                now_us += RETRY_US;
                follower_asks(s);
                assert_int_equal(s->open_count, i + 1);
                assert_int_equal(s->offer_count, 0);
                *faults[i] = false;
        }
        follower_asks(s);
        store_has_image_at(s, index);
        check_offer(s, index, index, "first:4002");
}

static void store_has_chunk(sender *s, uint64_t number) {
        uint8_t packed[128];
        Rq__SnapshotChunk chunk = RQ__SNAPSHOT_CHUNK__INIT;
        chunk.session = s->session;
        chunk.offset = number * PEER_SNAPSHOT_DATA_MAX;
        chunk.raw_bytes = PEER_SNAPSHOT_DATA_MAX;
        const ipc_frame frame = { .type = IPC_SNAPSHOT_CHUNK,
                                  .body = rq_bytes_of(packed, rq__snapshot_chunk__pack(&chunk, packed)) };
        assert_int_equal(snapshot_sends_on_chunk(s->sends, &frame), RQ_OK);
}

static void follower_has(sender *s, uint64_t session, uint64_t chunks) {
        const uint64_t offset = chunks * PEER_SNAPSHOT_DATA_MAX;
        snapshot_sends_on_reply(s->sends, &(peer_snapshot_reply) { .from = s->follower, .session = session,
                                                                   .offset = offset, .next = offset });
}

static void seconds_pass(sender *s, uint64_t seconds) {
        now_us += seconds * 1000000;
        snapshot_sends_part.step(s->sends);
}

static raft_index two_chunks_are_sent(sender *s) {
        const raft_index index = move_first_member(s, "first:4002");
        start_with_store_at(s, index);
        follower_asks(s);
        store_has_image_at(s, index);
        follower_has(s, s->offer.session, 0);
        store_has_chunk(s, 0);
        store_has_chunk(s, 1);
        return index;
}

static void slow_chunks_are_sent_once(void **state) {
        sender *s = *state;
        (void) two_chunks_are_sent(s);
        const uint64_t first = s->offer.session;
        seconds_pass(s, 4);
        assert_int_equal(s->offer_count, 1);
        seconds_pass(s, 30);
        assert_int_equal(s->offer_count, 2);
        follower_has(s, first, 1); /* the second chunk and the offer are still on their way */
        store_has_chunk(s, 1);
        assert_int_equal(s->chunk_count, 2);
        follower_has(s, s->offer.session, 2);
        assert_int_equal(s->read_from, 2 * PEER_SNAPSHOT_DATA_MAX);
        store_has_chunk(s, 1);
        store_has_chunk(s, 2);
        assert_int_equal(s->chunk_count, 3);
}

static void a_transfer_outlasts_an_outage_but_not_for_ever(void **state) {
        sender *s = *state;
        const raft_index index = two_chunks_are_sent(s);
        s->c.o.config.log_held_bytes = 1000;
        snapshot_sends_on_link(s->sends, s->follower, false);
        seconds_pass(s, 20 * 60);
        assert_int_equal(snapshot_sends_held(s->sends, 999, true), index);
        assert_int_equal(snapshot_sends_held(s->sends, 1000, true), UINT64_MAX);
        snapshot_sends_on_link(s->sends, s->follower, true);
        follower_has(s, s->offer.session, 1);
        assert_true(s->open_count == 1 && s->close_count == 0 && s->read_from == PEER_SNAPSHOT_DATA_MAX);

        snapshot_sends_on_link(s->sends, s->follower, false);
        seconds_pass(s, 31 * 60);
        assert_int_equal(s->close_count, 1);
        assert_int_equal(snapshot_sends_held(s->sends, 0, true), UINT64_MAX);
}

/* One letter for each slot: v is a voter, r a replica, s a slow replica. Earlier ones have come further. */
static size_t slot_for(char who, const char *used) {
        snapshot_slot slots[SNAPSHOT_SLOTS] = {0};
        for (size_t i = 0; used[i] != '\0'; i++)
                slots[i] = (snapshot_slot) { .is_used = true, .is_replica = used[i] != 'v', .is_slow = used[i] == 's',
                                             .offset = 100 - i };
        return snapshot_slots_choose(slots, who != 'v', who == 's');
}

static void slow_replicas_block_neither_voters_nor_fast_replicas(void **state) {
        (void) state;
        assert_in_range(slot_for('v', "ssss"), 4, 5);
        assert_int_equal(slot_for('v', "srssvv"), 3);
        assert_int_equal(slot_for('v', "vvvvvv"), SNAPSHOT_SLOTS);
        assert_in_range(slot_for('r', "sss"), 3, 5);
        assert_int_equal(slot_for('r', "ssss"), 3);
        assert_int_equal(slot_for('r', "sssr"), SNAPSHOT_SLOTS);
        assert_in_range(slot_for('s', "ssv"), 3, 5);
        assert_int_equal(slot_for('s', "sss"), SNAPSHOT_SLOTS);
        assert_int_equal(slot_for('s', "ssss"), SNAPSHOT_SLOTS);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test_setup_teardown(an_image_from_before_the_start_has_the_members_of_its_index, set_up,
                                                tear_down),
                cmocka_unit_test_setup_teardown(an_image_lacks_a_later_change_of_members, set_up, tear_down),
                cmocka_unit_test_setup_teardown(the_members_of_the_start_are_not_taken_for_later_images, set_up,
                                                tear_down),
                cmocka_unit_test_setup_teardown(a_database_that_differs_or_is_damaged_is_not_sent, set_up, tear_down),
                cmocka_unit_test_setup_teardown(slow_chunks_are_sent_once, set_up, tear_down),
                cmocka_unit_test_setup_teardown(a_transfer_outlasts_an_outage_but_not_for_ever, set_up, tear_down),
                cmocka_unit_test(slow_replicas_block_neither_voters_nor_fast_replicas),
        };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
