/* The bytes of ZeroMQ's protocol, said by a stranger who cuts them anywhere: what RFC 37 allows is understood, what it
 * doesn't is hung up on. test_zeromq has the real library. */
#include "ipc_server.h"

#include <grp.h>
#include <sys/stat.h>
#include <sys/wait.h>

#include "ipc/ipc_framing.h"
#include "log/log.h"
#include "other_user.h"

enum { MORE = 1, COMMAND = 4 };

typedef struct stranger {
        server *s;
        int fd;
        rq_buf out, in;
} stranger;

static stranger arrive(server *s) {
        struct sockaddr_un address = { .sun_family = AF_UNIX };
        stranger p = { .s = s, .fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0) };
        (void) snprintf(address.sun_path, sizeof address.sun_path, "%s", s->path);
        assert_int_equal(connect(p.fd, (struct sockaddr *) &address, sizeof address), 0);
        return p;
}

static void leave(stranger *p) {
        (void) close(p->fd);
        rq_buf_done(&p->in);
        rq_buf_done(&p->out);
}

static void add(stranger *p, const void *data, size_t size) {
        assert_int_equal(rq_buf_append(&p->out, data, size), RQ_OK);
}

static void add_frame(stranger *p, int flags, const void *data, size_t size, bool is_long) {
        uint8_t head[9] = { (uint8_t) (flags | (is_long ? 2 : 0)), (uint8_t) size };
        for (int i = 0; is_long && i < 8; i++)
                head[1 + i] = (uint8_t) ((uint64_t) size >> (56 - 8 * i));
        add(p, head, is_long ? 9 : 2);
        if (data != NULL)
                add(p, data, size);
}

static void add_greeting(stranger *p, uint8_t major, const char *mechanism) {
        uint8_t greeting[64] = { [0] = 0xff, [8] = 1, [9] = 0x7f, [10] = major, [11] = 1 };
        memcpy(greeting + 12, mechanism, strlen(mechanism));
        add(p, greeting, sizeof greeting);
}

static size_t put_property(uint8_t *at, const char *name, const char *value, size_t value_size) {
        const size_t size = strlen(name);
        at[0] = (uint8_t) size;
        memcpy(at + 1, name, size);
        for (int i = 0; i < 4; i++)
                at[1 + size + (size_t) i] = (uint8_t) (value_size >> (24 - 8 * i));
        memcpy(at + 5 + size, value, value_size);
        return 5 + size + value_size;
}

/* With one property more, which may be large. */
static void add_ready(stranger *p, const char *type, const char *name, const char *value) {
        uint8_t *ready = malloc(128 + strlen(value));
        memcpy(ready, "\5READY", 6);
        size_t size = 6 + put_property(ready + 6, "socket-TYPE", type, strlen(type));
        if (name != NULL)
                size += put_property(ready + size, name, value, strlen(value));
        add_frame(p, COMMAND, ready, size, size > 255);
        free(ready);
}

static void add_envelope(stranger *p, int flags, uint16_t type, uint64_t id) {
        uint8_t envelope[10];
        rq_put_u16(envelope, type);
        rq_put_u64(envelope + 2, id);
        add_frame(p, flags, envelope, sizeof envelope, false);
}

/* The bytes go out in two writes, and the service works after each. */
static void say(stranger *p, size_t first) {
        for (size_t at = 0; at < p->out.size;) {
                const size_t n = at == 0 && first > 0 && first < p->out.size ? first : p->out.size - at;
                const ssize_t sent = send(p->fd, p->out.data + at, n, MSG_NOSIGNAL | MSG_DONTWAIT);
                server_turn(p->s);
                if (sent < 0 && errno != EAGAIN)
                        break;
                at += sent > 0 ? (size_t) sent : 0;
        }
        p->out.size = 0;
}

static bool hear(stranger *p) {
        uint8_t some[65536];
        const ssize_t n = recv(p->fd, some, sizeof some, MSG_DONTWAIT);
        if (n > 0)
                assert_int_equal(rq_buf_append(&p->in, some, (size_t) n), RQ_OK);
        return n > 0 || (n < 0 && errno == EAGAIN); /* false: hung up */
}

static void hear_bytes(stranger *p, size_t size) { TURN_UNTIL(p->s, hear(p) && p->in.size >= size); }
static void hear_end(stranger *p) { TURN_UNTIL(p->s, !hear(p)); }

/* Bytes of the service's greeting and READY; they are taken away. */
static void shake_hands(stranger *p) {
        add_greeting(p, 3, "NULL");
        add_ready(p, "DEALER", NULL, "");
        say(p, 0);
        hear_bytes(p, 66);
        hear_bytes(p, 66 + (size_t) p->in.data[65]);
        assert_int_equal(p->in.data[0], 0xff);
        assert_int_equal(p->in.data[64], COMMAND);
        assert_memory_equal(p->in.data + 66, "\5READY", 6);
        p->in.size = 0;
}

static void assert_heard(stranger *p, const stranger *expected) {
        hear_bytes(p, expected->out.size);
        assert_int_equal(p->in.size, expected->out.size);
        assert_memory_equal(p->in.data, expected->out.data, expected->out.size);
        p->in.size = 0;
}

/* A message with a PING before it, between its frames, and behind it, cut at every byte. */
static void test_any_cut_is_the_same(void **state) {
        server *s = *state;
        size_t size = 1;
        for (size_t cut = 0; cut < size; cut++) {
                stranger p = arrive(s), answer = {0};
                add_greeting(&p, 3, "NULL");
                add_ready(&p, "DEALER", "X-Of-Mine", "whatever");
                add_frame(&p, COMMAND, "\4PING\0\0one", 10, false);
                add_envelope(&p, MORE, IPC_QUERY, 77);
                add_frame(&p, COMMAND, "\4PING\0\12two", 10, true);
                add_frame(&p, MORE, "body", 4, false);
                add_frame(&p, COMMAND, "\4PING\0\12", 7, false);
                add_frame(&p, COMMAND, "\4PONG", 5, false);
                add_frame(&p, COMMAND, "\5NEWER", 6, false);
                add_frame(&p, 0, "payload", 7, true);
                add_frame(&p, COMMAND, "\4PING\0\12four", 11, false);
                size = p.out.size;
                say(&p, cut);

                add_frame(&answer, COMMAND, "\4PONGone", 8, false);
                add_frame(&answer, COMMAND, "\4PONGtwo", 8, false);
                add_frame(&answer, COMMAND, "\4PONG", 5, false);
                add_envelope(&answer, MORE, IPC_QUERY, 77);
                add_frame(&answer, MORE, "body", 4, true);
                add_frame(&answer, 0, "payload", 7, true);
                add_frame(&answer, COMMAND, "\4PONGfour", 9, false);
                hear_bytes(&p, 66);
                const size_t hello = 66 + (size_t) p.in.data[65];
                hear_bytes(&p, hello + answer.out.size);
                assert_int_equal(p.in.size, hello + answer.out.size);
                assert_memory_equal(p.in.data + hello, answer.out.data, answer.out.size);
                leave(&p);
                rq_buf_done(&answer.out);
                TURN_UNTIL(s, s->ups == cut + 1 && s->downs == cut + 1);
        }
        assert_true(size > 200);
}

/* Frames that may be left out, and frames that stand before an answer. */
static void test_shapes_of_messages(void **state) {
        static const struct { const char *frames[4]; uint8_t sizes[4], count; } paths[] = {
                { .count = 0 },                                                       /* DEALER */
                { { "" }, { 0 }, 1 },                                                 /* REQ */
                { { "\1\2\3\4", "" }, { 4, 0 }, 2 },                                  /* ZMQ_REQ_CORRELATE */
                { { "\0abcd", "ten bytes!", "" }, { 5, 10, 0 }, 3 },                  /* through proxies */
        };
        stranger p = arrive(*state), answer = {0};
        shake_hands(&p);
        for (size_t i = 0; i < sizeof paths / sizeof paths[0]; i++)
                for (int shape = 0; shape < 4; shape++) {
                        for (uint8_t k = 0; k < paths[i].count; k++) {
                                add_frame(&p, MORE, paths[i].frames[k], paths[i].sizes[k], false);
                                add_frame(&answer, MORE, paths[i].frames[k], paths[i].sizes[k], false);
                        }
                        add_envelope(&p, shape > 0 ? MORE : 0, IPC_STATUS_GET, 5);
                        if (shape > 0)
                                add_frame(&p, shape > 1 ? MORE : 0, "", 0, false);
                        if (shape > 1)
                                add_frame(&p, 0, "x", shape == 2 ? 0 : 1, false);
                        say(&p, 0);
                        add_envelope(&answer, shape == 3 ? MORE : 0, IPC_STATUS_GET, 5);
                        if (shape == 3) {
                                add_frame(&answer, MORE, "", 0, true);
                                add_frame(&answer, 0, "x", 1, true);
                        }
                        assert_heard(&p, &answer);
                        answer.out.size = 0;
                }
        leave(&p);
        rq_buf_done(&answer.out);
}

static void test_metadata_may_be_long(void **state) {
        static char value[9000];
        server *s = *state;
        memset(value, 'v', sizeof value - 1);
        for (size_t size = 200; size < sizeof value; size += size < 300 ? 1 : 1234) {
                stranger p = arrive(s);
                add_greeting(&p, 4, "NULL"); /* of a newer one */
                add_ready(&p, "REQ", "X-Mine", value + sizeof value - 1 - size);
                say(&p, 0);
                hear_bytes(&p, 100);
                leave(&p);
        }
        TURN_UNTIL(s, s->ups == s->downs);
}

/* One that is larger than a tool may send, announced: nobody waits for its bytes. */
static void end_of_messages(server *s, void (*make)(stranger *p)) {
        const uint32_t frames = s->frames;
        stranger p = arrive(s);
        shake_hands(&p);
        make(&p);
        say(&p, 0);
        hear_end(&p);
        assert_int_equal(s->frames, frames);
        leave(&p);
}

static void long_body(stranger *p) {
        add_envelope(p, MORE, IPC_STATUS, 1);
        add_frame(p, 0, NULL, IPC_BODY_BYTES_MAX + 1, true);
}
static void long_payload(stranger *p) {
        add_envelope(p, MORE, IPC_STATUS, 1);
        add_frame(p, MORE, "", 0, false);
        add_frame(p, 0, NULL, SIZE_MAX / 2, true);
}
static void four_frames(stranger *p) {
        add_envelope(p, MORE, IPC_STATUS, 1);
        for (int i = 0; i < 3; i++)
                add_frame(p, MORE, "", 0, false);
}
static void no_envelope(stranger *p) { add_frame(p, 0, "hello", 5, false); }
static void long_path(stranger *p) { add_frame(p, MORE, NULL, 256, true); }
static void endless_path(stranger *p) {
        for (int i = 0; i < 600; i++)
                add_frame(p, MORE, "a", 1, false);
}
static void no_envelope_behind_path(stranger *p) {
        add_frame(p, MORE, "", 0, false);
        add_frame(p, 0, "hello", 5, false);
}
static void reserved_flag(stranger *p) { add_frame(p, 8, "", 0, false); }
static void command_with_more(stranger *p) { add_frame(p, COMMAND | MORE, "\4PING\0\0", 7, false); }
static void long_command(stranger *p) { add_frame(p, COMMAND, NULL, 1 << 20, true); }
static void long_ping(stranger *p) { add_frame(p, COMMAND, "\4PING\0\0" "0123456789abcdefg", 24, false); }
static void ready_again(stranger *p) { add_ready(p, "DEALER", NULL, ""); }
static void error(stranger *p) { add_frame(p, COMMAND, "\5ERROR\0", 7, false); }

static void test_who_breaks_the_protocol_is_hung_up_on(void **state) {
        static void (*const faults[])(stranger *p) = {
                long_body, long_payload, four_frames, no_envelope, long_path, endless_path, no_envelope_behind_path,
                reserved_flag,
                command_with_more, long_command, long_ping, ready_again, error,
        };
        for (size_t i = 0; i < sizeof faults / sizeof faults[0]; i++)
                end_of_messages(*state, faults[i]);
}

/* The subscriptions of a SUB socket: as a command since ZMTP 3.1, as a message before it. */
static void test_topics(void **state) {
        static const struct { uint8_t flags; const char *words; size_t size; rq_err result; uint16_t type; } cases[] = {
                { COMMAND, "\11SUBSCRIBEusers", 15, RQ_OK, IPC_SUBSCRIBE },
                { COMMAND, "\6CANCELusers", 12, RQ_OK, IPC_UNSUBSCRIBE },
                { 0, "\1users", 6, RQ_OK, IPC_SUBSCRIBE },
                { 0, "\0users", 6, RQ_OK, IPC_UNSUBSCRIBE },
                { 0, "\2users", 6, RQ_EPROTO, 0 },
                { 0, "", 0, RQ_EPROTO, 0 },
                { MORE, "\1users", 6, RQ_EPROTO, 0 },
                { COMMAND, "\4PING\0\0", 7, RQ_OK, 0 },
        };
        (void) state;
        for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
                const size_t size = cases[i].size + 2;
                uint8_t bytes[32] = { cases[i].flags, (uint8_t) cases[i].size };
                ipc_scan scan;
                memcpy(bytes + 2, cases[i].words, cases[i].size);
                for (size_t there = 0; there < size; there++) {
                        assert_int_equal(ipc_zmtp_pub.scan(rq_bytes_of(bytes, there), false, &scan), RQ_OK);
                        assert_false(scan.begun);
                        assert_int_equal(scan.missing, there < 2 ? 0 : size - there);
                }
                assert_int_equal(ipc_zmtp_pub.scan(rq_bytes_of(bytes, size), false, &scan), cases[i].result);
                if (cases[i].result < 0)
                        continue;
                assert_int_equal(scan.type, cases[i].type);
                assert_int_equal(scan.total, cases[i].type != 0 ? size : 0);
                assert_int_equal(scan.cut_bytes, cases[i].type != 0 ? 0 : size);
                if (cases[i].type != 0)
                        assert_true(rq_bytes_equal(scan.body, rq_bytes_text("users")));
        }
}

static void test_who_isnt_understood_is_hung_up_on(void **state) {
        static const struct { uint8_t major; const char *mechanism, *type, *name, *value; bool good;
        } cases[] = {
                { 3, "NULL", "REQ", NULL, "", true },
                { 3, "NULL", "ROUTER", NULL, "", true },
                { 1, "NULL", "REQ", NULL, "", false },
                { 3, "PLAIN", "REQ", NULL, "", false },
                { 3, "NULL", "SUB", NULL, "", true },
                { 3, "NULL", "SUB", "X-Rq-Service", "rq-gateway", false },
                { 3, "NULL", "PUB", NULL, "", false },
                { 3, "NULL", "REP", NULL, "", false },
                { 3, "NULL", "DEALER", "X-Rq-Service", "rq-gateway", true },
                { 3, "NULL", "DEALER", "X-Rq-Service", "rq-other", false },
                { 3, "NULL", "DEALER", "X-Rq-Incarnation", "12", false },
                { 3, "NULL", "DEALER", "X-Rq-Protocol-Minor", "65536", false },
                { 3, "NULL", "DEALER", "X-Rq-Feature-Level", "4294967295", true },
                { 3, "NULL", "DEALER", "X-Rq-Feature-Level", "4294967296", false },
                { 3, "NULL", "DEALER", "X-Rq-Feature-Level", "", false },
                { 3, "NULL", "DEALER", "X-Rq-Feature-Level", "-1", false },
        };
        server *s = *state;
        for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
                const uint32_t ups = s->ups;
                stranger p = arrive(s);
                add_greeting(&p, cases[i].major, cases[i].mechanism);
                add_ready(&p, cases[i].type, cases[i].name, cases[i].value);
                say(&p, 0);
                if (cases[i].good)
                        TURN_UNTIL(s, s->ups == ups + 1);
                else
                        hear_end(&p);
                assert_int_equal(s->ups, ups + cases[i].good);
                if (cases[i].good)
                        assert_int_equal(ipc_link_role(s->link), cases[i].value[0] == 'r' ? IPC_GATEWAY : IPC_TOOL);
                leave(&p);
        }
}

/* Only a tool has a way back that its message names. */
static void test_a_service_has_no_path(void **state) {
        stranger p = arrive(*state);
        add_greeting(&p, 3, "NULL");
        add_ready(&p, "DEALER", "X-Rq-Service", "rq-store");
        add_frame(&p, MORE, "", 0, false);
        add_envelope(&p, 0, IPC_STATUS, 1);
        say(&p, 0);
        hear_end(&p);
        leave(&p);
}

/* Of a newer build: however many frames it has, and whatever comes between them. */
static void test_an_unknown_message_is_passed_over(void **state) {
        static uint8_t large[300000];
        server *s = *state;
        stranger p = arrive(s), answer = {0};
        shake_hands(&p);
        for (int i = 0; i < 3; i++) {
                add_envelope(&p, MORE, 999, 1);
                for (int k = 0; k < 5; k++) {
                        add_frame(&p, MORE, large, k % 2 == 0 ? sizeof large : 3, true);
                        add_frame(&p, COMMAND, "\4PING\0\0", 7, false);
                        add_frame(&answer, COMMAND, "\4PONG", 5, false);
                }
                add_frame(&p, 0, "end", 3, false);
                add_envelope(&p, 0, 999, 2); /* and one that is an envelope alone */
        }
        add_envelope(&p, 0, IPC_STATUS_GET, 9);
        add_envelope(&answer, 0, IPC_STATUS_GET, 9);
        say(&p, 0);
        assert_heard(&p, &answer);
        assert_int_equal(s->frames, 1);
        assert_int_equal(ipc_link_skipped_count(s->link), 6);
        leave(&p);
        rq_buf_done(&answer.out);
}

/* It asks, and asks, and doesn't read: nothing is taken from it until it does, and then nothing is missing. */
static void test_a_tool_that_does_not_read_waits(void **state) {
        enum { PAYLOAD = 60000, REQUESTS = 1000 };
        static uint8_t payload[PAYLOAD];
        server *s = *state;
        stranger p = arrive(s);
        shake_hands(&p);
        for (uint64_t i = 0; i < REQUESTS; i++) {
                add_envelope(&p, MORE, IPC_STATUS, i);
                add_frame(&p, MORE, "", 0, false);
                add_frame(&p, 0, payload, sizeof payload, true);
        }
        size_t at = 0, got = 0;
        for (int idle = 0; idle < 100;) { /* until it takes no more */
                const ssize_t n = send(p.fd, p.out.data + at, p.out.size - at, MSG_NOSIGNAL | MSG_DONTWAIT);
                server_turn(s);
                idle = n > 0 ? 0 : idle + 1;
                at += n > 0 ? (size_t) n : 0;
        }
        assert_true(at < p.out.size / 4);
        assert_true(ipc_link_queued_bytes(s->link) < 1024 * 1024 + 2 * PAYLOAD);
        while (got < REQUESTS * (size_t) (12 + 9 + 9 + PAYLOAD)) {
                const ssize_t n = at < p.out.size
                                          ? send(p.fd, p.out.data + at, p.out.size - at, MSG_NOSIGNAL | MSG_DONTWAIT)
                                          : 0;
                at += n > 0 ? (size_t) n : 0;
                server_turn(s);
                assert_true(hear(&p));
                got += p.in.size;
                p.in.size = 0;
        }
        assert_int_equal(s->frames, REQUESTS);
        leave(&p);
}

/* More than there are places, silent or tools: a service still finds one. */
static void test_strangers_keep_no_service_out(void **state) {
        server *s = *state;
        stranger silent[70], tools[70];
        for (size_t i = 0; i < 70; i++) {
                silent[i] = arrive(s);
                server_turn(s);
        }
        for (size_t i = 0; i < 70; i++) {
                tools[i] = arrive(s);
                shake_hands(&tools[i]);
        }
        stranger p = arrive(s);
        add_greeting(&p, 3, "NULL");
        add_ready(&p, "DEALER", "X-Rq-Service", "rq-gateway");
        say(&p, 0);
        hear_bytes(&p, 100);
        for (size_t i = 0; i < 70; i++) { /* and keeps it */
                leave(&silent[i]);
                silent[i] = arrive(s);
                server_turn(s);
        }
        assert_true(hear(&p));
        assert_int_equal(ipc_link_role(s->link), IPC_GATEWAY);
        for (size_t i = 0; i < 70; i++) {
                leave(&silent[i]);
                leave(&tools[i]);
        }
        leave(&p);
}

/* Another user, of these groups, at a socket that anybody may open. Returns whether he is answered. */
static bool other_user_is_answered(server *s, gid_t first, gid_t other) {
        assert_int_equal(chmod(s->dir, 0755), 0);
        assert_int_equal(chmod(s->path, 0666), 0);
        const pid_t child = fork();
        assert_true(child >= 0);
        if (child == 0) {
                char byte = (char) 0xff;
                struct sockaddr_un address = { .sun_family = AF_UNIX };
                const int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
                (void) snprintf(address.sun_path, sizeof address.sun_path, "%s", s->path);
                if (setgroups(1, &other) != 0 || setgid(first) != 0 || setuid(65534) != 0 ||
                    connect(fd, (struct sockaddr *) &address, sizeof address) != 0)
                        _exit(2);
                (void) send(fd, &byte, 1, MSG_NOSIGNAL);
                _exit(recv(fd, &byte, 1, 0) == 1 ? 0 : 1);
        }
        int status = 0;
        TURN_UNTIL(s, waitpid(child, &status, WNOHANG) == child);
        assert_true(WIFEXITED(status) && WEXITSTATUS(status) < 2);
        return WEXITSTATUS(status) == 0;
}

static void test_users_of_the_group_may_connect(void **state) {
        if (!test_can_become_nobody())
                skip();
        assert_true(other_user_is_answered(*state, getegid(), 65534));
        assert_true(other_user_is_answered(*state, 65534, getegid()));
        assert_false(other_user_is_answered(*state, 65534, 65533));
}

int main(void) {
        rq_log_open("test_zmtp", RQ_LOG_PLAIN, LOG_CRIT);
        const struct CMUnitTest tests[] = {
                cmocka_unit_test_setup_teardown(test_any_cut_is_the_same, server_open, server_close),
                cmocka_unit_test_setup_teardown(test_shapes_of_messages, server_open, server_close),
                cmocka_unit_test_setup_teardown(test_metadata_may_be_long, server_open, server_close),
                cmocka_unit_test_setup_teardown(test_who_breaks_the_protocol_is_hung_up_on, server_open, server_close),
                cmocka_unit_test_setup_teardown(test_who_isnt_understood_is_hung_up_on, server_open, server_close),
                cmocka_unit_test(test_topics),
                cmocka_unit_test_setup_teardown(test_a_service_has_no_path, server_open, server_close),
                cmocka_unit_test_setup_teardown(test_an_unknown_message_is_passed_over, server_open, server_close),
                cmocka_unit_test_setup_teardown(test_a_tool_that_does_not_read_waits, server_open, server_close),
                cmocka_unit_test_setup_teardown(test_strangers_keep_no_service_out, server_open, server_close),
                cmocka_unit_test_setup_teardown(test_users_of_the_group_may_connect, server_open, server_close),
        };
        return cmocka_run_group_tests_name("zmtp", tests, NULL, NULL);
}
