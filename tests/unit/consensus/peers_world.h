/* Three members over loopback in one loop, for tests of their links: what each of them was told is
 * noted, and what it answers can be set. The test turns the loop. */
#ifndef RQ_TESTS_CONSENSUS_PEERS_WORLD_H
#define RQ_TESTS_CONSENSUS_PEERS_WORLD_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>
#include <cmocka.h>

#include "base/clock.h"
#include "log/log.h"
#include "loop_wait.h"
#include "peer/peers.h"

enum { NODES = 3 };

typedef struct node {
        rq_loop *loop;
        peers *peers;
        rq_uuid disk_uuid;
        raft_id id;
        uint16_t port;
        uint32_t heartbeats, messages_at_heartbeat;
        uint32_t messages, forwards, refusals, downs, refused_downs, rooms, turns, founds, hellos;
        raft_message last;
        rq_buf records;            /* of appends, one behind the other */
        driver_forward last_forward;
        rq_buf forward_body;
        peer_refusal last_refusal;
        rq_err answer;             /* of on_message and on_found */
        bool virgin, last_virgin;
        rq_buf found_record;
        uint64_t down_us;          /* of the last refused on_down */
        raft_index configuration, removed_by;
        peers_stranger stranger;   /* what is done with those that aren't listed */
        uint32_t joins, join_replies, removes, remove_replies, strangers;
        peer_join_reply join_reply;
        bool last_stays;
        raft_term term_max;
        rq_uuid old_copy;          /* this disk isn't let in */
        rq_uuid later;             /* nor this one, for now */
        uint32_t old_copies_told, twins;
        peer_start twin;
        peer_old_copy told;
        rq_uuid succeeds;          /* nodes of this cluster are told that it was recovered */
        uint32_t successions, successions_by_address;
        bool gives_up_behind;      /* when it is told of one, it visits nobody any more */
        char shown[64];
        raft_id pong_from, turn_from;
        char turn_word[64];
        int turn_words;
        uint32_t relayed, relayed_at_message;
        peer_backups backups;
        unsigned alarm_asks;
        char alarms[64];
        uint64_t pong;
        peer_lags lags;
        char words[64];            /* of the last answer, or the node id to be removed */
} node;

typedef struct world {
        rq_loop *loop;
        node n[NODES];
        membership members;
        bool says_address;         /* in HELLO: where it listens */
} world;

static const rq_uuid cluster = { .bytes = "the cluster's id" }, other_cluster = { .bytes = "another cluster!" };

static inline rq_err on_message(void *arg, raft_id from, const raft_message *message, rq_bytes records) {
        node *n = arg;
        n->messages++;
        if (message->type == RAFT_MSG_HEARTBEAT) {
                n->heartbeats++;
                n->messages_at_heartbeat = n->messages;
        }
        n->last = *message;
        n->relayed_at_message = n->relayed;
        assert_true(from == message->from && message->to == n->id);
        assert_int_equal(rq_buf_append_bytes(&n->records, records), RQ_OK);
        return n->answer;
}

static inline rq_err on_forward(void *arg, const driver_forward *forward) {
        node *n = arg;
        n->forwards++;
        n->last_forward = *forward;
        n->forward_body.size = 0;
        assert_int_equal(rq_buf_append_bytes(&n->forward_body, forward->body), RQ_OK);
        return RQ_OK;
}

static inline void on_forward_refused(void *arg, raft_id from, raft_term term, uint64_t seed, rq_err err) {
        node *n = arg;
        n->refusals++;
        n->last_refusal = (peer_refusal) { .from = from, .term = term, .seed = seed, .err = err };
}

static inline void on_down(void *arg, raft_id id, bool refused) {
        node *n = arg;
        assert_true(id != 0 && id != n->id);
        n->downs++;
        n->refused_downs += refused;
        if (refused)
                n->down_us = rq_clock_mono_us();
}

static inline void on_room(void *arg, raft_id id) {
        (void) id;
        ((node *) arg)->rooms++;
}

static inline void on_turn_end(void *arg) { ((node *) arg)->turns++; }
static inline void on_hello(void *arg) { ((node *) arg)->hellos++; }
static inline bool is_virgin(void *arg) { return ((node *) arg)->virgin; }

static inline rq_err on_found(void *arg, const peer_hello *from, bool virgin, rq_bytes record) {
        node *n = arg;
        assert_true(from != NULL);
        n->founds++;
        n->last_virgin = virgin;
        n->found_record.size = 0;
        assert_int_equal(rq_buf_append_bytes(&n->found_record, record), RQ_OK);
        return n->answer;
}

static inline void turn(world *w) { (void) event_base_loop(rq_loop_base(w->loop), EVLOOP_NONBLOCK); }

static inline void run_ms(world *w, uint64_t ms) {
        const uint64_t end_us = rq_clock_mono_us() + ms * 1000;
        do {
                test_loop_wait(w->loop);
        } while (rq_clock_mono_us() < end_us);
}

#define RUN_UNTIL(w, condition)                                                                  \
        do {                                                                                     \
                const uint64_t end_us_ = rq_clock_mono_us() + 60000000;                          \
                while (!(condition) && rq_clock_mono_us() < end_us_)                             \
                        test_loop_wait((w)->loop);                                               \
                assert_true(condition);                                                          \
        } while (0)

static inline void on_join(void *arg, const peer_hello *from, const peers_join *join, peer_join_reply *ret_reply,
                    rq_buf *ret_payload) {
        node *n = arg;
        assert_true(from->visitor);
        n->joins++;
        n->last_stays = join->stays;
        (void) snprintf(n->shown, sizeof n->shown, "%.*s", (int) join->credentials.size,
                        join->credentials.size > 0 ? (const char *) join->credentials.data : "");
        assert_non_null(strstr(join->address, "127.0.0.1:"));
        *ret_reply = n->join_reply;
        assert_int_equal(rq_buf_append_text(ret_payload, "an answer"), RQ_OK);
}

static inline void on_alarms(void *arg, raft_id from, bool asks, rq_bytes list) {
        node *n = arg;
        (void) from;
        n->alarm_asks += asks;
        if (!asks)
                (void) snprintf(n->alarms, sizeof n->alarms, "%.*s", (int) list.size, (const char *) list.data);
}
static inline void on_backups(void *arg, const peer_backups *said) { ((node *) arg)->backups = *said; }

static inline void on_turn(void *arg, raft_id from, rq_bytes word) {
        node *n = arg;
        n->turn_from = from;
        (void) snprintf(n->turn_word, sizeof n->turn_word, "%.*s", (int) word.size, (const char *) word.data);
        n->turn_words++;
}

/* Each message begins with its number. */
static inline void on_relay(void *arg, raft_id from, rq_bytes message) {
        node *n = arg;
        assert_true(from != n->id && message.size >= 4);
        assert_int_equal(rq_get_u32(message.data), n->relayed);
        n->relayed++;
}

static inline peer_lags lags_of(void *arg) {
        (void) arg;
        return (peer_lags) { .count = 2, .members = { { 7, 0 }, { 8, 300 } } };
}

static inline void on_pong(void *arg, raft_id from, uint64_t number, const peer_lags *lags) {
        node *n = arg;
        n->lags = *lags;
        n->pong_from = from;
        n->pong = number;
}

static inline void take_words(node *n, rq_bytes text) {
        (void) snprintf(n->words, sizeof n->words, "%.*s", (int) text.size, (const char *) text.data);
}

static inline void on_join_reply(void *arg, const peer_hello *from, const peer_join_reply *reply, rq_bytes payload) {
        node *n = arg;
        (void) from;
        n->join_replies++;
        n->join_reply = *reply;
        take_words(n, payload);
}

static inline void on_remove(void *arg, const peer_remove *remove, rq_bytes node_id) {
        node *n = arg;
        n->removes++;
        take_words(n, node_id);
        assert_int_equal(peers_send_remove_reply(n->peers, remove, PEER_REMOVE_REFUSED, "no"), RQ_OK);
}

static inline void on_remove_reply(void *arg, const peer_remove_reply *reply, rq_bytes text) {
        node *n = arg;
        assert_true(reply->is.number == 42 && reply->result == PEER_REMOVE_REFUSED);
        n->remove_replies++;
        take_words(n, text);
}

static inline peers_stranger on_stranger(void *arg, const peer_hello *from) {
        node *n = arg;
        n->strangers++;
        (void) from;
        return n->stranger;
}

static inline void on_removed(void *arg, const peer_hello *from, raft_index configuration) {
        (void) from;
        ((node *) arg)->removed_by = configuration;
}

static inline raft_index configuration(void *arg) { return ((node *) arg)->configuration; }
static inline peers_start on_start(void *arg, const peer_hello *from, peer_old_copy *ret_told) {
        const node *n = arg;
        *ret_told = (peer_old_copy) { .number = 12, .nonce = 34, .led = true };
        return rq_uuid_equal(&from->disk_uuid, &n->old_copy) ? PEERS_START_OLD_COPY
               : rq_uuid_equal(&from->disk_uuid, &n->later)  ? PEERS_START_LATER
                                                             : PEERS_START_GOOD;
}

static inline void on_twin(void *arg, const peer_hello *twin) {
        node *n = arg;
        n->twins++;
        n->twin = twin->start;
}

static inline void on_old_copy(void *arg, const peer_hello *from, const peer_old_copy *told) {
        node *n = arg;
        assert_non_null(from);
        n->old_copies_told++;
        n->told = *told;
}

static inline bool succession_for(void *arg, const peer_hello *to, rq_buf *ret_content) {
        const node *n = arg;
        return rq_uuid_equal(&to->cluster_id, &n->succeeds) && rq_buf_append_text(ret_content, "a recovery") >= 0;
}

static inline rq_err on_succeeded(void *arg, const peer_hello *from, bool by_address, rq_bytes content) {
        node *n = arg;
        assert_true(from != NULL && content.size == 10 && memcmp(content.data, "a recovery", 10) == 0);
        n->successions_by_address += by_address;
        n->successions += !by_address;
        if (n->gives_up_behind)
                assert_int_equal(peers_set_left_behind(n->peers, NULL, 0), RQ_OK);
        return RQ_OK;
}

static inline raft_term term_max(void *arg) { return ((node *) arg)->term_max; }

static inline void open_node(world *w, int i, const char *listen, const rq_uuid *cluster_id) {
        node *n = &w->n[i];
        n->term_max = 1000;
        peers_options options = {
                .loop = w->loop,
                .listen_addr = listen,
                .self = { .cluster_id = *cluster_id, .disk_uuid = n->disk_uuid },
                .callbacks = { on_message, on_forward, on_forward_refused, on_down, on_room, on_turn_end, on_hello,
                               on_found, is_virgin, n },
        };
        options.changes = (peers_changes) {
                .on_join = on_join, .on_join_reply = on_join_reply, .on_remove = on_remove,
                .on_remove_reply = on_remove_reply, .on_stranger = on_stranger, .on_removed = on_removed,
                .on_start = on_start, .on_twin = on_twin, .on_old_copy = on_old_copy, .configuration = configuration,
                .on_turn = on_turn, .on_backups = on_backups, .on_alarms = on_alarms, .on_pong = on_pong,
                .lags = lags_of, .term_max = term_max, .succession = succession_for, .on_succeeded = on_succeeded,
                .on_relay = on_relay, .arg = n,
        };
        (void) snprintf(options.self.node_id, sizeof options.self.node_id, "n%d", i);
        (void) snprintf(options.self.api_addr, sizeof options.self.api_addr, "localhost:%d", 4001 + i);
        if (w->says_address)
                (void) snprintf(options.self.raft_addr, sizeof options.self.raft_addr, "%s", listen);
        assert_int_equal(peers_new(&options, &n->peers), RQ_OK);
        assert_int_equal(peers_listen(n->peers), RQ_OK);
        n->port = peers_port(n->peers);
        assert_true(n->port != 0);
}

static inline void list_member(world *w, int i, const char *host) {
        member *m = &w->members.members[i];
        *m = (member) { .disk_uuid = w->n[i].disk_uuid, .voter = true };
        (void) snprintf(m->node_id, sizeof m->node_id, "n%d", i);
        (void) snprintf(m->raft_addr, sizeof m->raft_addr, "%s:%u", host, w->n[i].port);
}

static inline int set_up(void **state) {
        world *w = calloc(1, sizeof *w);
        if (w == NULL || rq_loop_new(&w->loop) < 0)
                return -1;
        rq_log_open("test", RQ_LOG_PLAIN, getenv("RQ_TEST_LOG") != NULL ? LOG_DEBUG : LOG_EMERG);
        w->members.count = NODES;
        for (int i = 0; i < NODES; i++) {
                w->n[i].disk_uuid = rq_uuid_random();
                w->n[i].id = membership_raft_id(&w->n[i].disk_uuid);
                open_node(w, i, "127.0.0.1:0", &cluster);
                list_member(w, i, i == 1 ? "localhost" : "127.0.0.1"); /* names that need no DNS work, too */
        }
        *state = w;
        return 0;
}

static inline int tear_down(void **state) {
        world *w = *state;
        for (int i = 0; i < NODES; i++) {
                w->n[i].peers = peers_free(w->n[i].peers);
                rq_buf_done(&w->n[i].records);
                rq_buf_done(&w->n[i].forward_body);
                rq_buf_done(&w->n[i].found_record);
        }
        w->loop = rq_loop_free(w->loop);
        free(w);
        return 0;
}

static inline bool up_both_ways(const world *w, int i, int k) {
        peers_view view;
        return w->n[i].peers != NULL && peers_view_of(w->n[i].peers, w->n[k].id, &view) && view.up &&
               peers_bulk_room(w->n[i].peers, w->n[k].id) > 0;
}

static inline bool all_up(const world *w) {
        for (int i = 0; i < NODES; i++)
                for (int k = 0; k < NODES; k++)
                        if (i != k && !up_both_ways(w, i, k))
                                return false;
        return true;
}

static inline void connect_all(world *w) {
        for (int i = 0; i < NODES; i++)
                assert_int_equal(peers_set_members(w->n[i].peers, &w->members), RQ_OK);
        RUN_UNTIL(w, all_up(w));
}

static inline raft_message heartbeat(const world *w, int from, int to) {
        return (raft_message) {
                .type = RAFT_MSG_HEARTBEAT, .from = w->n[from].id, .to = w->n[to].id, .term = 3, .heartbeat = { 17, 18 }
        };
}

static inline raft_message append(const world *w, int from, int to, uint32_t count) {
        return (raft_message) { .type = RAFT_MSG_APPEND,
                               .from = w->n[from].id,
                               .to = w->n[to].id,
                               .term = 3,
                               .append = { .count = count } };
}

/* A test with members of its own, which aren't connected yet. */
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

#endif
