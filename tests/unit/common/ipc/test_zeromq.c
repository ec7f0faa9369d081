/* The real libzmq at the other end, in both roles. Its threads work by themselves; ours is the loop. */
#include "ipc_server.h"

#include <zmq.h>

#include "log/log.h"
#include "seed.h"

enum { PARTS_MAX = 6 };

typedef struct message {
        zmq_msg_t parts[PARTS_MAX];
        int count;
} message;

typedef struct peer {
        server *s;
        void *context, *socket;
} peer;

static peer open_peer(server *s, int type) {
        const int none = 0, soon_ms = 10;
        const int64_t large = -1;
        peer p = { .s = s, .context = zmq_ctx_new() };
        p.socket = zmq_socket(p.context, type);
        assert_non_null(p.socket);
        assert_int_equal(zmq_setsockopt(p.socket, ZMQ_LINGER, &none, sizeof none), 0);
        assert_int_equal(zmq_setsockopt(p.socket, ZMQ_MAXMSGSIZE, &large, sizeof large), 0);
        assert_int_equal(zmq_setsockopt(p.socket, ZMQ_RECONNECT_IVL, &soon_ms, sizeof soon_ms), 0);
        return p;
}

static void open_endpoint(const peer *p, int (*open)(void *socket, const char *endpoint)) {
        char endpoint[128];
        (void) snprintf(endpoint, sizeof endpoint, "ipc://%s", p->s->path);
        assert_int_equal(open(p->socket, endpoint), 0);
}

static peer connect_peer(server *s, int type) {
        const peer p = open_peer(s, type);
        open_endpoint(&p, zmq_connect);
        return p;
}

static void close_peer(peer *p) {
        (void) zmq_close(p->socket);
        (void) zmq_ctx_term(p->context);
}

static void send_part(const peer *p, const void *data, size_t size, bool more) {
        int n = -1;
        TURN_UNTIL(p->s, (n = zmq_send(p->socket, data, size, ZMQ_DONTWAIT | (more ? ZMQ_SNDMORE : 0))) >= 0 ||
                                 errno != EAGAIN);
        assert_int_equal(n, size);
}

static void send_message(const peer *p, uint16_t type, uint64_t id, rq_bytes body, rq_bytes payload) {
        uint8_t envelope[10];
        rq_put_u16(envelope, type);
        rq_put_u64(envelope + 2, id);
        send_part(p, envelope, sizeof envelope, true);
        send_part(p, body.data, body.size, true);
        send_part(p, payload.data, payload.size, false);
}

static bool receive(const peer *p, message *m) {
        int more = 1;
        m->count = 0;
        for (; more; m->count++) {
                assert_true(m->count < PARTS_MAX);
                assert_int_equal(zmq_msg_init(&m->parts[m->count]), 0);
                if (zmq_msg_recv(&m->parts[m->count], p->socket, ZMQ_DONTWAIT) < 0)
                        return false; /* a message comes whole, or not at all */
                more = zmq_msg_more(&m->parts[m->count]);
        }
        return true;
}

static void done(message *m) {
        for (int i = 0; i < m->count; i++)
                (void) zmq_msg_close(&m->parts[i]);
}

static rq_bytes part(message *m, int i) {
        return i < m->count ? rq_bytes_of(zmq_msg_data(&m->parts[i]), zmq_msg_size(&m->parts[i])) : (rq_bytes) {0};
}

static void expect(const peer *p, int first, uint16_t type, uint64_t id, rq_bytes body, rq_bytes payload) {
        message m;
        TURN_UNTIL(p->s, receive(p, &m));
        assert_int_equal(part(&m, first).size, 10);
        assert_int_equal(rq_get_u16(part(&m, first).data), type);
        assert_true(rq_get_u64(part(&m, first).data + 2) == id);
        assert_true(rq_bytes_equal(part(&m, first + 1), body));
        assert_true(rq_bytes_equal(part(&m, first + 2), payload));
        done(&m);
}

static void test_every_type(void **state) {
        static const int sockets[] = { ZMQ_DEALER, ZMQ_REQ };
        for (size_t k = 0; k < 2; k++) {
                peer p = connect_peer(*state, sockets[k]);
                for (size_t i = 0; i < SERVER_RULES; i++) {
                        send_message(&p, server_rules[i].type, i, rq_bytes_text("body"), rq_bytes_text("payload"));
                        expect(&p, 0, server_rules[i].type, i, rq_bytes_text("body"), rq_bytes_text("payload"));
                        assert_int_equal(p.s->type, server_rules[i].type);
                }
                assert_int_equal(ipc_link_role(p.s->link), IPC_TOOL);
                close_peer(&p);
        }
}

static void test_req_with_correlation(void **state) {
        const int on = 1;
        peer p = open_peer(*state, ZMQ_REQ);
        assert_int_equal(zmq_setsockopt(p.socket, ZMQ_REQ_CORRELATE, &on, sizeof on), 0);
        assert_int_equal(zmq_setsockopt(p.socket, ZMQ_REQ_RELAXED, &on, sizeof on), 0);
        open_endpoint(&p, zmq_connect);
        for (uint64_t i = 0; i < 10; i++) {
                send_message(&p, IPC_STATUS_GET, i, (rq_bytes) {0}, (rq_bytes) {0});
                if (i % 3 != 0) /* else it asks anew, and takes no answer of the request before */
                        expect(&p, 0, IPC_STATUS_GET, i, (rq_bytes) {0}, (rq_bytes) {0});
        }
        close_peer(&p);
}

static void test_every_size(void **state) {
        static const size_t bodies[] = { 0, 1, 9, 10, 11, 254, 255, 256, 65535, 65536, IPC_BODY_BYTES_MAX };
        static const size_t payloads[] = { 0, 1, 255, 256, 8191, 8192, 131072, 1 << 20, 20 << 20 };
        uint8_t *data = malloc(20 << 20);
        peer p = connect_peer(*state, ZMQ_DEALER);
        rq_rng rng = rq_rng_seeded(1);
        for (size_t i = 0; i < 20 << 20; i += 8)
                rq_put_u64(data + i, rq_rng_next(&rng));
        for (size_t b = 0; b < sizeof bodies / sizeof bodies[0]; b++)
                for (size_t i = 0; i < sizeof payloads / sizeof payloads[0]; i++) {
                        const rq_bytes body = rq_bytes_of(data + b, bodies[b]),
                                       payload = rq_bytes_of(data, payloads[i]);
                        if (payloads[i] > 1 << 20 && b % SHORT_OR(100, 5) != 0)
                                continue;
                        send_message(&p, IPC_RESULT, b * 100 + i, body, payload);
                        expect(&p, 0, IPC_RESULT, b * 100 + i, body, payload);
                }
        close_peer(&p);
        free(data);
}

/* Many are under way, and PINGs between them: libzmq sends these by itself, and hangs up if none is answered. */
static void test_many_with_heartbeats(void **state) {
        enum { MESSAGES = 20000 };
        const int every_ms = 1, patience_ms = 60000;
        server *s = *state;
        peer p = open_peer(s, ZMQ_DEALER);
        assert_int_equal(zmq_setsockopt(p.socket, ZMQ_HEARTBEAT_IVL, &every_ms, sizeof every_ms), 0);
        assert_int_equal(zmq_setsockopt(p.socket, ZMQ_HEARTBEAT_TIMEOUT, &patience_ms, sizeof patience_ms), 0);
        open_endpoint(&p, zmq_connect);
        uint64_t next = 0;
        for (uint64_t i = 0; i < MESSAGES; i++) {
                message m;
                send_message(&p, IPC_QUERY, i, rq_bytes_text("b"), rq_bytes_of("0123456789", i % 10));
                while (receive(&p, &m)) {
                        assert_true(rq_get_u64(part(&m, 0).data + 2) == next++);
                        done(&m);
                }
        }
        for (; next < MESSAGES; next++)
                expect(&p, 0, IPC_QUERY, next, rq_bytes_text("b"), rq_bytes_of("0123456789", next % 10));
        assert_int_equal(s->ups, 1);
        close_peer(&p);
}

/* It comes back by itself, whether our process ends or its connection alone. */
static void test_libzmq_reconnects(void **state) {
        server *s = *state;
        peer p = connect_peer(s, ZMQ_DEALER);
        for (uint32_t i = 0; i < 10; i++) {
                TURN_UNTIL(s, s->link != NULL);
                send_message(&p, IPC_STATUS_GET, i, (rq_bytes) {0}, (rq_bytes) {0});
                expect(&p, 0, IPC_STATUS_GET, i, (rq_bytes) {0}, (rq_bytes) {0});
                if (i % 2 == 0) {
                        ipc_link_close(s->link);
                } else {
                        s->listener = ipc_listener_free(s->listener);
                        server_listen(s);
                }
                TURN_UNTIL(s, s->downs == i + 1);
        }
        close_peer(&p);
        TURN_UNTIL(s, s->link == NULL);
}

/* libzmq listens, and we connect: it starts later, ends, and comes back. */
static void test_we_connect(void **state) {
        server *s = *state;
        const ipc_identity self = { .role = IPC_GATEWAY, .incarnation = rq_uuid_random() };
        const ipc_handlers handlers = { .rules = server_rules,
                                        .rule_count = SERVER_RULES,
                                        .on_up = server_on_up,
                                        .on_down = server_on_down,
                                        .arg = s };
        ipc_connector *connector;
        s->listener = ipc_listener_free(s->listener);
        (void) unlink(s->path);
        assert_int_equal(ipc_connect(s->loop, s->dir_fd, IPC_SOCKET_STORE, &self, &handlers, &connector), RQ_OK);
        for (int round = 0; round < 5; round++) {
                message m;
                peer p = open_peer(s, ZMQ_ROUTER);
                open_endpoint(&p, zmq_bind);
                TURN_UNTIL(s, ipc_connector_link(connector) != NULL);
                s->silent = true;
                assert_int_equal(
                        ipc_link_send(s->link, IPC_PROPOSE, 7, rq_bytes_text("body"), rq_bytes_text("payload")), RQ_OK);
                TURN_UNTIL(s, receive(&p, &m));
                assert_int_equal(m.count, 4);
                assert_string_equal(zmq_msg_gets(&m.parts[1], "X-Rq-Service"), "rq-gateway");
                assert_int_equal(rq_get_u16(part(&m, 1).data), IPC_PROPOSE);
                assert_true(rq_bytes_equal(part(&m, 3), rq_bytes_text("payload")));
                for (int i = 0; i < 4; i++)
                        assert_true(zmq_msg_send(&m.parts[i], p.socket, i < 3 ? ZMQ_SNDMORE : 0) >= 0);
                const uint32_t frames = s->frames;
                TURN_UNTIL(s, s->frames == frames + 1);
                assert_int_equal(s->payload_bytes, 7);
                close_peer(&p);
                TURN_UNTIL(s, ipc_connector_link(connector) == NULL);
        }
        (void) ipc_connector_free(connector);
        server_listen(s);
}

/* To a SUB socket we are a PUB: it gets topic and content, and what it hasn't subscribed to it drops. */
static void test_topics(void **state) {
        static const ipc_rule rules[] = { ECHO(IPC_SUBSCRIBE), ECHO(IPC_UNSUBSCRIBE) };
        server *s = *state;
        const ipc_identity self = { .role = IPC_STORE, .incarnation = rq_uuid_random() };
        const ipc_handlers handlers = { .rules = rules, .rule_count = 2, .on_up = server_on_up,
                                        .on_down = server_on_down, .arg = s };
        const int sockets[] = { ZMQ_SUB, ZMQ_XSUB };
        s->silent = true;
        s->listener = ipc_listener_free(s->listener);
        assert_int_equal(ipc_listen(s->loop, s->dir_fd, IPC_SOCKET_STORE, &self, &handlers, &s->listener), RQ_OK);
        for (size_t i = 0; i < 2; i++) {
                static const char *const tables[] = { "other", "users", "users2" };
                peer p = connect_peer(s, sockets[i]);
                message m;
                const uint32_t frames = s->frames;
                if (sockets[i] == ZMQ_SUB)
                        assert_int_equal(zmq_setsockopt(p.socket, ZMQ_SUBSCRIBE, "users", 5), 0);
                else
                        send_part(&p, "\1users", 6, false);
                TURN_UNTIL(s, s->frames == frames + 1);
                assert_int_equal(s->type, IPC_SUBSCRIBE);
                assert_int_equal(s->body_bytes, 5);
                for (size_t t = 0; t < 3; t++)
                        assert_int_equal(ipc_link_send(s->link, IPC_CHANGES, 0, rq_bytes_text(tables[t]),
                                                       rq_bytes_text("{}")), RQ_OK);
                for (size_t t = sockets[i] == ZMQ_SUB ? 1 : 0; t < 3; t++) { /* XSUB drops nothing by itself */
                        TURN_UNTIL(s, receive(&p, &m));
                        assert_int_equal(m.count, 2);
                        assert_true(rq_bytes_equal(part(&m, 0), rq_bytes_text(tables[t])));
                        assert_true(rq_bytes_equal(part(&m, 1), rq_bytes_text("{}")));
                        done(&m);
                }
                if (sockets[i] == ZMQ_SUB)
                        assert_int_equal(zmq_setsockopt(p.socket, ZMQ_UNSUBSCRIBE, "users", 5), 0);
                else
                        send_part(&p, "\0users", 6, false);
                TURN_UNTIL(s, s->frames == frames + 2);
                assert_int_equal(s->type, IPC_UNSUBSCRIBE);
                close_peer(&p);
                TURN_UNTIL(s, s->link == NULL);
        }
}

int main(void) {
        rq_log_open("test_zeromq", RQ_LOG_PLAIN, LOG_CRIT);
        const struct CMUnitTest tests[] = {
                cmocka_unit_test_setup_teardown(test_every_type, server_open, server_close),
                cmocka_unit_test_setup_teardown(test_req_with_correlation, server_open, server_close),
                cmocka_unit_test_setup_teardown(test_every_size, server_open, server_close),
                cmocka_unit_test_setup_teardown(test_many_with_heartbeats, server_open, server_close),
                cmocka_unit_test_setup_teardown(test_libzmq_reconnects, server_open, server_close),
                cmocka_unit_test_setup_teardown(test_we_connect, server_open, server_close),
                cmocka_unit_test_setup_teardown(test_topics, server_open, server_close),
        };
        return cmocka_run_group_tests_name("zeromq", tests, NULL, NULL);
}
