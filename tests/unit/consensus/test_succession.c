/* Which clusters were recovered as which: the file, and what a recovery writes into it. */
#include "base/checksum.h"
#include "base/clock.h"
#include "fault_io.h"
#include "membership/left_behind.h"
#include "context/context.h"
#include "own_folder.h"

#define GOLDEN RQ_SOURCE_DIR "/tests/golden/consensus/"

static const rq_uuid first = { .bytes = "the first one 01" }, second = { .bytes = "the second one 2" },
                     third = { .bytes = "the third one 03" }, fourth = { .bytes = "the fourth one 4" };

static succession sample(void) {
        succession s = { .successor = third, .clock_us = 1700000000000000, .left_behind = true,
                         .addresses = "10.0.0.2:4002,[::1]:4002", .former = "10.0.0.1:4002,10.0.0.2:4002" };
        succession_add(&s, &second);
        succession_add(&s, &first);
        return s;
}

static void test_file(void **state) {
        const succession s = sample();
        succession found;
        rq_buf golden = {0}, content = {0};
        (void) state;
        assert_int_equal(succession_load(log_io_kernel(), dir_fd, &found), RQ_ENOENT);
        assert_int_equal(succession_store(log_io_kernel(), dir_fd, &s), RQ_OK);
        assert_int_equal(succession_load(log_io_kernel(), dir_fd, &found), RQ_OK);
        assert_memory_equal(&found, &s, sizeof s);
        assert_int_equal(log_io_load(log_io_kernel(), dir_fd, SUCCESSION_NAME, 1 << 20, &content), RQ_OK);
        int golden_fd = open(GOLDEN, O_RDONLY | O_DIRECTORY);
        if (getenv("RQ_WRITE_GOLDEN") != NULL)
                assert_int_equal(log_io_replace(log_io_kernel(), golden_fd, "succession.v1", rq_buf_bytes(&content)),
                                 RQ_OK);
        assert_int_equal(log_io_load(log_io_kernel(), golden_fd, "succession.v1", 1 << 20, &golden), RQ_OK);
        (void) close(golden_fd);
        assert_true(rq_bytes_equal(rq_buf_bytes(&golden), rq_buf_bytes(&content)));
        for (size_t i = 0; i < content.size; i++) {
                content.data[i] ^= 0x10;
                assert_true(succession_decode(rq_buf_bytes(&content), &found) < 0);
                content.data[i] ^= 0x10;
                assert_true(succession_decode(rq_bytes_of(content.data, i), &found) < 0);
        }
        rq_buf_done(&golden);
        rq_buf_done(&content);
}

/* It comes from other nodes: checksums are right, and what they cover isn't. */
static void test_what_is_refused(void **state) {
        static const struct { size_t at; uint8_t value; } wrong[] = {
                { 4, 2 },  /* version */
                { 6, 2 },  /* a flag that isn't known */
                { 32, 0 }, /* no cluster before */
                { 32, 1 }, { 32, 3 }, { 33, 1 }, { 34, 200 }, { 37, 80 }, /* sizes */
        };
        (void) state;
        succession found;
        for (size_t i = 0; i <= sizeof wrong / sizeof wrong[0] + 2; i++) {
                rq_buf content = {0};
                succession s = sample();
                if (i == sizeof wrong / sizeof wrong[0])
                        s.successor = first; /* its own successor */
                else if (i == sizeof wrong / sizeof wrong[0] + 1)
                        s.addresses[3] = '\033';
                else if (i == sizeof wrong / sizeof wrong[0] + 2)
                        s.before[1] = (rq_uuid) {0};
                assert_int_equal(succession_encode(&s, &content), RQ_OK);
                if (i < sizeof wrong / sizeof wrong[0])
                        content.data[wrong[i].at] = wrong[i].value;
                rq_put_u32(content.data + content.size - 4, rq_crc32c(0, content.data, content.size - 4));
                assert_true(succession_decode(rq_buf_bytes(&content), &found) < 0);
                rq_buf_done(&content);
        }
}

static void test_lists_have_limits(void **state) {
        succession s = {0};
        char address[32];
        rq_buf content = {0};
        (void) state;
        for (int i = 0; i < 300; i++) {
                const rq_uuid id = { .bytes = { (uint8_t) i, (uint8_t) (i >> 8), 1 } };
                succession_add(&s, &id);
                (void) snprintf(address, sizeof address, "10.0.0.%d:4002", i);
                succession_add_address(s.former, address);
                succession_add_address(s.former, address);
        }
        assert_int_equal(s.before_count, SUCCESSION_BEFORE_MAX);
        assert_true(succession_lists(s.former, "10.0.0.7:4002") && !succession_lists(s.former, "10.0.0.299:4002"));
        s.successor = first;
        assert_int_equal(succession_encode(&s, &content), RQ_OK);
        assert_true(content.size <= SUCCESSION_BYTES_MAX);
        assert_int_equal(succession_decode(rq_buf_bytes(&content), &s), RQ_OK);
        rq_buf_done(&content);
}

static founding node_of(const rq_uuid *cluster_id) {
        founding f = { .cluster_id = *cluster_id, .hardstate_file = { .fd = -1 }, .membership.count = 2 };
        (void) strcpy(f.membership.members[0].raft_addr, "a:1");
        (void) strcpy(f.membership.members[1].raft_addr, "b:1");
        return f;
}

static void test_recoveries_in_a_row(void **state) {
        const founding one = node_of(&first), two = node_of(&second), three = node_of(&third);
        succession s;
        (void) state;
        assert_int_equal(left_behind_store(log_io_kernel(), dir_fd, &one, &second), RQ_OK);
        assert_int_equal(succession_load(log_io_kernel(), dir_fd, &s), RQ_OK);
        assert_true(!s.left_behind && s.before_count == 1 && succession_names(&s, &first) && s.clock_us > 0);
        assert_string_equal(s.former, "a:1,b:1");
        assert_int_equal(left_behind_store(log_io_kernel(), dir_fd, &two, &third), RQ_OK);
        assert_int_equal(succession_load(log_io_kernel(), dir_fd, &s), RQ_OK);
        assert_true(s.before_count == 2 && succession_names(&s, &first) && succession_names(&s, &second));
        /* That one was cut short before the cluster had its new id, and is done again. */
        assert_int_equal(left_behind_store(log_io_kernel(), dir_fd, &two, &fourth), RQ_OK);
        assert_int_equal(succession_load(log_io_kernel(), dir_fd, &s), RQ_OK);
        assert_true(s.before_count == 2 && succession_names(&s, &first) && succession_names(&s, &second));
        /* Who recovers a node that was left behind takes the place of the cluster that left it, too. */
        s = (succession) { .successor = fourth, .left_behind = true, .addresses = "c:1" };
        succession_add(&s, &third);
        assert_int_equal(succession_store(log_io_kernel(), dir_fd, &s), RQ_OK);
        assert_int_equal(left_behind_store(log_io_kernel(), dir_fd, &three, &first), RQ_OK);
        assert_int_equal(succession_load(log_io_kernel(), dir_fd, &s), RQ_OK);
        assert_true(!s.left_behind && s.before_count == 2 && succession_names(&s, &third) &&
                    succession_names(&s, &fourth));
        assert_string_equal(s.former, "a:1,b:1,c:1");
}

/* Two nodes are recovered by one peers.json, and the second one still ran when the first one was there. */
static void test_a_recovery_that_had_left_the_node_behind(void **state) {
        const founding one = node_of(&first);
        succession s = { .successor = second, .left_behind = true, .addresses = "a:1" };
        (void) state;
        succession_add(&s, &first);
        assert_int_equal(succession_store(log_io_kernel(), dir_fd, &s), RQ_OK);
        assert_int_equal(left_behind_store(log_io_kernel(), dir_fd, &one, &second), RQ_OK);
        assert_int_equal(succession_load(log_io_kernel(), dir_fd, &s), RQ_OK);
        assert_true(!s.left_behind && s.before_count == 1 && succession_names(&s, &first));
}

/* The others can't have answered while this node read its log, however long that took. */
static void test_a_vote_waits_for_the_others(void **state) {
        enum { ELECTION = 200000 };
        membership members = { .count = 2 };
        rq_buf body = {0};
        node_context c = { .o = { .io = log_io_kernel(), .dir_fd = dir_fd, .dir_path = "data",
                                  .config.election_us = ELECTION }, .cluster_id = first };
        struct left_behind *behind = calloc(1, left_behind_part.size);
        assert_non_null(behind);
        assert_int_equal(left_behind_init(behind, &c), RQ_OK);
        (void) state;
        for (uint32_t i = 0; i < 2; i++) {
                member *m = &members.members[i];
                m->disk_uuid = i == 0 ? second : third;
                m->voter = true;
                (void) snprintf(m->node_id, sizeof m->node_id, "n%u", i);
                (void) snprintf(m->raft_addr, sizeof m->raft_addr, "127.0.0.%u:1", i + 1);
        }
        c.raft_id = membership_raft_id(&second);
        assert_int_equal(membership_encode(&members, &body), RQ_OK);
        const driver_options options = {
                .id = c.raft_id, .database_id = first, .random_seed = 1, .now_us = 1,
                .base_membership = rq_buf_bytes(&body), .heartbeat_us = ELECTION / 10, .election_us = ELECTION,
                .disk_stall_us = 100 * ELECTION,
        };
        assert_int_equal(rq_loop_new(&c.o.loop), RQ_OK);
        const peers_options links = {
                .loop = c.o.loop, .listen_addr = "127.0.0.1:0", .self = { .disk_uuid = second }
        };
        assert_int_equal(driver_new(&options, &c.driver), RQ_OK);
        assert_int_equal(driver_restored(c.driver), RQ_OK);
        assert_int_equal(peers_new(&links, &c.peers), RQ_OK);
        (void) usleep(ELECTION);
        const uint64_t from_us = rq_clock_mono_us();
        assert_false(left_behind_load(behind, true));
        const bool may = left_behind_may_vote(behind);
        assert_true(!may || rq_clock_mono_us() - from_us >= ELECTION);
        (void) usleep(ELECTION);
        assert_true(left_behind_may_vote(behind)); /* nobody is waited for any longer */
        c.peers = peers_free(c.peers);
        c.driver = driver_free(c.driver);
        c.o.loop = rq_loop_free(c.o.loop);
        free(behind);
        rq_buf_done(&body);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test_setup_teardown(test_file, set_up_folder, tear_down_folder),
                cmocka_unit_test_setup_teardown(test_what_is_refused, set_up_folder, tear_down_folder),
                cmocka_unit_test_setup_teardown(test_lists_have_limits, set_up_folder, tear_down_folder),
                cmocka_unit_test_setup_teardown(test_recoveries_in_a_row, set_up_folder, tear_down_folder),
                cmocka_unit_test_setup_teardown(test_a_recovery_that_had_left_the_node_behind, set_up_folder,
                                                tear_down_folder),
                cmocka_unit_test_setup_teardown(test_a_vote_waits_for_the_others, set_up_folder, tear_down_folder),
        };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
