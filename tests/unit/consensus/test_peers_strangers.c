/* Strangers on the port of a member: they are hung up on, and lock nobody out. */
#include "peers_world.h"

#include <fcntl.h>
#include <netinet/in.h>
#include <sys/socket.h>

#include "peer/peer_link.h"
#include "seed.h"

static int call(const world *w, int i) {
        struct sockaddr_in address = { .sin_family = AF_INET,
                                       .sin_port = htons(w->n[i].port),
                                       .sin_addr.s_addr = htonl(INADDR_LOOPBACK) };
        int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
        assert_int_equal(connect(fd, (struct sockaddr *) &address, sizeof address), 0);
        (void) fcntl(fd, F_SETFL, O_NONBLOCK);
        return fd;
}

/* What it says is ignored; whether it has hung up. */
static bool hung_up(int fd) {
        uint8_t ignored[4096];
        ssize_t n;
        while ((n = recv(fd, ignored, sizeof ignored, 0)) > 0)
                ;
        return n == 0 || (errno != EAGAIN && errno != EWOULDBLOCK);
}

static void say(int fd, const void *data, size_t size) { assert_int_equal(send(fd, data, size, MSG_NOSIGNAL), size); }

static void put_frame(rq_buf *out, uint16_t type, rq_bytes body, uint32_t payload_bytes) {
        uint8_t head[PEER_HEADER_BYTES];
        peer_header header = { .type = type, .payload_bytes = payload_bytes };
        peer_header_encode(head, &header, body);
        assert_int_equal(rq_buf_append(out, head, sizeof head), RQ_OK);
        assert_int_equal(rq_buf_append_bytes(out, body), RQ_OK);
}

static void put_hello(const world *w, rq_buf *out, int as, const rq_uuid *cluster_id, peer_class class) {
        rq_buf body = {0};
        const peer_hello hello = { .cluster_id = *cluster_id,
                                   .disk_uuid = w->n[as].disk_uuid,
                                   .class = class,
                                   .node_id = "x",
                                   .protocol_minor = 9 };
        assert_int_equal(peer_hello_encode(&hello, &body), RQ_OK);
        put_frame(out, PEER_HELLO, rq_buf_bytes(&body), 0);
        rq_buf_done(&body);
}

static void test_garbage_is_hung_up_on(void **state) {
        world *w = *state;
        connect_all(w);
        static const char *const garbage[] = { "GET / HTTP/1.1\r\nHost: x\r\n\r\n", "\x16\x03\x01\x02", "x",
                                               "rqI1 and more of another protocol",
                                               "rqP1 but no header of it: twenty-eight bytes" };
        for (size_t i = 0; i < sizeof garbage / sizeof garbage[0]; i++) {
                int fd = call(w, 0);
                say(fd, garbage[i], strlen(garbage[i]));
                RUN_UNTIL(w, hung_up(fd));
                (void) close(fd);
        }
        peers_stats stats;
        peers_get_stats(w->n[0].peers, &stats);
        assert_int_equal(stats.refused_count, 5);
        assert_true(all_up(w));
}

static void test_frames_that_may_not_be_are_hung_up_on(void **state) {
        world *w = *state;
        connect_all(w);
        uint8_t body[2 * PEER_HELLO_BYTES_MAX] = {0};
        for (int i = 0; i < 6; i++) {
                rq_buf out = {0};
                const raft_message m = heartbeat(w, 1, 0);
                const size_t size = peer_raft_encode(&m, body);
                if (i >= 2)
                        put_hello(w, &out, 1, &cluster, PEER_CONTROL);
                switch (i) {
                case 0:
                        put_frame(&out, PEER_HELLO, rq_bytes_of(body, PEER_HELLO_BYTES_MAX + 1), 0);
                        break;                                                                      /* too large */
                case 1: put_frame(&out, peer_raft_type(m.type), rq_bytes_of(body, size), 0); break; /* before HELLO */
                case 2: put_hello(w, &out, 1, &cluster, PEER_CONTROL); break;                              /* twice */
                case 3:
                        put_frame(&out, peer_raft_type(m.type), rq_bytes_of(body, size), 1);
                        break; /* control has no payload */
                case 4: put_frame(&out, peer_raft_type(m.type), rq_bytes_of(body, size - 8), 0); break; /* wrong size */
                default:
                        put_frame(&out, peer_raft_type(m.type), rq_bytes_of(body, size), 0);
                        out.data[out.size - 1] ^= 1; /* checksum */
                }
                int fd = call(w, 0);
                say(fd, out.data, out.size);
                RUN_UNTIL(w, hung_up(fd));
                (void) close(fd);
                rq_buf_done(&out);
        }
        assert_int_equal(w->n[0].messages, 0);
        RUN_UNTIL(w, all_up(w));
}

static void test_unknown_types_are_skipped(void **state) {
        world *w = *state;
        assert_int_equal(peers_set_members(w->n[0].peers, &w->members), RQ_OK); /* the real node 1 doesn't call */
        rq_buf out = {0};
        uint8_t body[PEER_RAFT_BYTES_MAX];
        static const uint8_t payload[100000];
        const raft_message m = heartbeat(w, 1, 0);
        const size_t size = peer_raft_encode(&m, body);
        put_hello(w, &out, 1, &cluster, PEER_CONTROL);
        put_frame(&out, 200, rq_bytes_text("of a newer build"), sizeof payload);
        assert_int_equal(rq_buf_append(&out, payload, sizeof payload), RQ_OK);
        put_frame(&out, peer_raft_type(m.type), rq_bytes_of(body, size), 0);
        int fd = call(w, 0);
        for (size_t at = 0; at < out.size;) {
                ssize_t n = send(fd, out.data + at, out.size - at < 1000 ? out.size - at : 1000, MSG_NOSIGNAL);
                assert_true(n > 0);
                at += (size_t) n;
                turn(w);
        }
        RUN_UNTIL(w, w->n[0].messages == 1);
        assert_int_equal(w->n[0].last.heartbeat.round, 18);
        (void) close(fd);
        peers_stats stats = {0};
        RUN_UNTIL(w, (peers_get_stats(w->n[0].peers, &stats), stats.skipped_count == 1));
        rq_buf_done(&out);
}

static void test_a_slow_hello_is_hung_up_on(void **state) {
        world *w = *state;
        rq_buf out = {0};
        put_hello(w, &out, 1, &cluster, PEER_CONTROL);
        int fd = call(w, 0);
        const uint64_t begin_us = rq_clock_mono_us();
        size_t at = 0;
        while (!hung_up(fd)) { /* byte by byte, as one who wants to hold it for ever */
                if (at < out.size - 1 && rq_clock_mono_us() - begin_us > at * 200000)
                        (void) send(fd, out.data + at++, 1, MSG_NOSIGNAL);
                turn(w);
                (void) usleep(1000);
                assert_true(rq_clock_mono_us() - begin_us < (test_timed() ? 10000000 : 60000000));
        }
        assert_true(rq_clock_mono_us() - begin_us > PEER_HELLO_WAIT_US - 500000);
        (void) close(fd);
        rq_buf_done(&out);
}

static void test_silent_connections_do_not_lock_members_out(void **state) {
        world *w = *state;
        int fds[3 * PEERS_HALF_OPEN_MAX];
        const int count = (int) (sizeof fds / sizeof fds[0]);
        for (int i = 0; i < count; i++) {
                fds[i] = call(w, 0);
                turn(w);
        }
        connect_all(w);
        int open = 0;
        for (int i = 0; i < count; i++) {
                open += !hung_up(fds[i]);
                (void) close(fds[i]);
        }
        assert_true(open <= PEERS_HALF_OPEN_MAX);
}

/* Who was told that it was removed, and stays, holds no place that a member needs, and not for long. */
static void test_who_was_told_makes_room(void **state) {
        world *w = *state;
        int fds[2 * PEERS_HALF_OPEN_MAX];
        const int count = (int) (sizeof fds / sizeof fds[0]);
        membership two = w->members;
        two.count = 2; /* without node 2 */
        w->n[0].stranger = PEERS_STRANGER_REMOVED;
        assert_int_equal(peers_set_members(w->n[0].peers, &two), RQ_OK);
        rq_buf out = {0};
        put_hello(w, &out, 2, &cluster, PEER_CONTROL);
        for (int i = 0; i < count; i++) {
                fds[i] = call(w, 0);
                say(fds[i], out.data, out.size);
                RUN_UNTIL(w, w->n[0].strangers == (uint32_t) i + 1);
        }
        assert_int_equal(peers_set_members(w->n[1].peers, &two), RQ_OK);
        RUN_UNTIL(w, up_both_ways(w, 0, 1) && up_both_ways(w, 1, 0));
        for (int i = 0; i < count; i++) {
                RUN_UNTIL(w, hung_up(fds[i]));
                (void) close(fds[i]);
        }
        rq_buf_done(&out);
}

/* Megabytes are for members: neither are they waited for, nor skipped. */
static void test_a_guest_may_not_announce_megabytes(void **state) {
        world *w = *state;
        connect_all(w);
        uint8_t body[PEER_RAFT_BYTES_MAX];
        const raft_message m = append(w, 1, 0, 1);
        const size_t size = peer_raft_encode(&m, body);
        for (int i = 0; i < 3; i++) {
                rq_buf out = {0}, text = {0};
                const peer_hello hello = {
                        .cluster_id = cluster, .disk_uuid = w->n[1].disk_uuid, .node_id = "x", .visitor = true
                };
                assert_int_equal(peer_hello_encode(&hello, &text), RQ_OK);
                put_frame(&out, PEER_HELLO, rq_buf_bytes(&text), 0);
                put_frame(&out, i == 0 ? peer_raft_type(m.type) : 200, rq_bytes_of(body, size),
                          i < 2 ? PEER_PAYLOAD_BYTES_MAX : 100);
                int fd = call(w, 0);
                say(fd, out.data, out.size);
                if (i < 2) {
                        RUN_UNTIL(w, hung_up(fd));
                } else {
                        run_ms(w, 100);
                        assert_false(hung_up(fd)); /* a newer build's */
                }
                (void) close(fd);
                rq_buf_done(&out);
                rq_buf_done(&text);
        }
        assert_true(all_up(w));
}

static void test_a_stranger_is_refused(void **state) {
        world *w = *state;
        connect_all(w);
        membership two = w->members;
        two.count = 2; /* without node 2 */
        assert_int_equal(peers_set_members(w->n[0].peers, &two), RQ_OK);
        for (int i = 0; i < 2; i++) {
                rq_buf out = {0};
                put_hello(w, &out, 2, i == 0 ? &cluster : &other_cluster, PEER_CONTROL);
                int fd = call(w, 0);
                say(fd, out.data, out.size);
                RUN_UNTIL(w, hung_up(fd));
                (void) close(fd);
                rq_buf_done(&out);
        }
}

int main(void) {
        const struct CMUnitTest tests[] = {
                TEST(test_garbage_is_hung_up_on),
                TEST(test_frames_that_may_not_be_are_hung_up_on),
                TEST(test_unknown_types_are_skipped),
                TEST(test_a_slow_hello_is_hung_up_on),
                TEST(test_silent_connections_do_not_lock_members_out),
                TEST(test_who_was_told_makes_room),
                TEST(test_a_guest_may_not_announce_megabytes),
                TEST(test_a_stranger_is_refused),
        };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
