/* Members on slow links: what is sent again, how long each side waits, and how often an idle replica is contacted. */
#include "raft_network.h"

enum { REPLICA = 4, STEP = HEARTBEAT / 10, QUEUE_MAX = 1024, INTERVAL = 15 * ELECTION };

/* Three voters next to each other, and a replica. Appends to it may take longer than other messages. */
typedef struct site {
        network *w;
        uint64_t one_way_us, append_us, interval_us;
        struct { letter letter; uint64_t due_us; } queue[QUEUE_MAX];
        uint32_t count;
        unsigned sent[RAFT_MSG_TRANSFER + 1], entries; /* across the link */
} site;

static raft *core(site *s, raft_id id) { return node_of(s->w, id)->raft; }

static void deliver(site *s, const letter *l) {
        assert_int_equal(deliver_letter(s->w, l), RQ_OK);
        if (l->message.from == REPLICA && l->message.type != RAFT_MSG_READ)
                raft_set_replica(core(s, 1), REPLICA, true, s->interval_us);
}

static void route(site *s, const letter *l) {
        const raft_message *m = &l->message;
        if (m->to != REPLICA && m->from != REPLICA) {
                deliver(s, l);
                return;
        }
        assert_true(s->count < QUEUE_MAX);
        s->sent[m->type]++;
        s->entries += m->type == RAFT_MSG_APPEND ? m->append.count : 0;
        s->queue[s->count].letter = *l;
        s->queue[s->count++].due_us = s->w->now_us + s->one_way_us + (m->type == RAFT_MSG_APPEND ? s->append_us : 0);
}

static void pass(site *s, uint64_t us) {
        network *w = s->w;
        for (const uint64_t end_us = w->now_us + us; w->now_us < end_us; w->now_us += STEP) {
                uint32_t kept = 0;
                for (uint32_t i = 0; i < s->count; i++)
                        if (s->queue[i].due_us <= w->now_us)
                                deliver(s, &s->queue[i].letter);
                        else
                                s->queue[kept++] = s->queue[i];
                s->count = kept;
                for (raft_id id = 1; id <= REPLICA; id++) {
                        tick(w, id);
                        while (write_one(w, id) || fetch_appends(w, id))
                                ;
                }
                for (uint32_t waiting = w->wire_count; waiting > 0; waiting--) {
                        const letter l = take_letter(w, 0);
                        route(s, &l);
                }
        }
}

static void reset_counts(site *s) {
        memset(s->sent, 0, sizeof s->sent);
        s->entries = 0;
}

static site *site_new(uint64_t one_way_us, uint64_t interval_us) {
        const raft_configuration c = members("123", "4");
        site *s = calloc(1, sizeof *s);
        s->w = network_started(REPLICA, &c);
        s->one_way_us = one_way_us;
        s->interval_us = interval_us;
        elect(s->w, 1);
        pass(s, 20 * ELECTION);
        reset_counts(s);
        return s;
}

static void site_free(site *s) {
        network_free(s->w);
        free(s);
}

static bool is_current(site *s) { return raft_commit_of(core(s, REPLICA)) == raft_trail_of(core(s, 1))->last; }

static void slow_appends_are_sent_once(void **state) {
        site *s = site_new(HEARTBEAT, 0);
        (void) state;
        s->append_us = 10 * ELECTION;
        assert_int_equal(propose(s->w, 1, 3, 100), RQ_OK);
        pass(s, 3 * ELECTION);
        peer_down(s->w, 1, REPLICA, false); /* the control connection alone */
        pass(s, 20 * ELECTION);
        assert_true(is_current(s));
        assert_int_equal(s->entries, 3);
        site_free(s);
}

static void lost_appends_are_sent_again(void **state) {
        (void) state;
        for (int is_told = 0; is_told < 2; is_told++) {
                site *s = site_new(HEARTBEAT, 0);
                assert_int_equal(propose(s->w, 1, 3, 100), RQ_OK);
                pass(s, STEP);
                s->count = 0;
                if (is_told)
                        peer_down(s->w, 1, REPLICA, false);
                pass(s, is_told ? ELECTION : 5 * ELECTION);
                assert_true(is_current(s));
                assert_int_equal(s->entries, 6);
                site_free(s);
        }
}

static void a_distant_read_takes_one_round_trip(void **state) {
        site *s = site_new(2 * ELECTION, 0);
        const node *replica = node_of(s->w, REPLICA);
        (void) state;
        assert_int_equal(read_at(s->w, REPLICA, false), RQ_OK);
        pass(s, ELECTION);
        assert_int_equal(read_at(s->w, REPLICA, false), RQ_OK);
        pass(s, 4 * ELECTION + HEARTBEAT);
        assert_true(replica->ready_round >= replica->read_round && replica->failed_round == 0);
        assert_int_equal(s->sent[RAFT_MSG_READ], 2);
        site_free(s);
}

/* The reply to a weak question may rest on the lease, and would also answer the read before it. */
static void no_weak_question_follows_an_open_linearizable_one(void **state) {
        site *s = site_new(2 * ELECTION, 0);
        (void) state;
        assert_int_equal(read_at(s->w, REPLICA, false), RQ_OK);
        pass(s, ELECTION);
        assert_int_equal(read_at(s->w, REPLICA, true), RQ_OK);
        const raft_message *question = &s->w->wire[s->w->wire_count - 1].message;
        assert_true(question->type == RAFT_MSG_READ && !question->read.weak);
        site_free(s);
}

static void a_distant_replica_waits_longer_for_its_leader(void **state) {
        site *s = site_new(ELECTION, 0);
        (void) state;
        s->w->cut[1][REPLICA] = true;
        pass(s, 6 * ELECTION);
        assert_int_equal(raft_leader_of(core(s, REPLICA)), 1);
        pass(s, 6 * ELECTION);
        assert_int_equal(raft_leader_of(core(s, REPLICA)), 0);
        site_free(s);
}

static void assert_stays_in_contact(site *s, uint64_t us) {
        for (uint64_t passed_us = 0; passed_us < us; passed_us += HEARTBEAT) {
                pass(s, HEARTBEAT);
                assert_true(s->w->now_us - progress(s->w, 1, REPLICA).contact_us < ELECTION);
                assert_true(raft_hears_leader(core(s, REPLICA), s->w->now_us));
                assert_int_equal(raft_leader_of(core(s, REPLICA)), 1);
        }
}

static void an_idle_replica_seldom_replies(void **state) {
        site *s = site_new(HEARTBEAT, 0);
        (void) state;
        assert_stays_in_contact(s, 20 * ELECTION);
        assert_int_equal(s->sent[RAFT_MSG_HEARTBEAT], 20 * ELECTION / HEARTBEAT);
        assert_int_equal(s->sent[RAFT_MSG_HEARTBEAT_REPLY], 10);
        site_free(s);
}

static void a_contact_interval_delays_no_commit(void **state) {
        site *s = site_new(3 * HEARTBEAT, INTERVAL);
        (void) state;
        assert_stays_in_contact(s, 4 * INTERVAL);
        assert_in_range(s->sent[RAFT_MSG_HEARTBEAT], 4, 5);
        s->append_us = ELECTION; /* a heartbeat overtakes it */
        assert_int_equal(propose(s->w, 1, 1, 100), RQ_OK);
        pass(s, 3 * ELECTION);
        assert_true(is_current(s));

        isolate(s->w, REPLICA, true);
        pass(s, 2 * INTERVAL);
        assert_true(s->w->now_us - progress(s->w, 1, REPLICA).contact_us > ELECTION);
        assert_int_equal(raft_leader_of(core(s, REPLICA)), 0);
        site_free(s);
}

static void a_promoted_replica_has_a_voters_pace(void **state) {
        site *s = site_new(STEP, INTERVAL);
        (void) state;
        assert_int_equal(configure(s->w, 1, members("1234", "")), RQ_OK);
        pass(s, ELECTION);
        reset_counts(s);
        pass(s, ELECTION);
        assert_int_equal(s->sent[RAFT_MSG_HEARTBEAT_REPLY], ELECTION / HEARTBEAT);
        assert_true(raft_deadline_us(core(s, REPLICA)) < s->w->now_us + 2 * ELECTION);
        site_free(s);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(slow_appends_are_sent_once),
                cmocka_unit_test(lost_appends_are_sent_again),
                cmocka_unit_test(a_distant_read_takes_one_round_trip),
                cmocka_unit_test(no_weak_question_follows_an_open_linearizable_one),
                cmocka_unit_test(a_distant_replica_waits_longer_for_its_leader),
                cmocka_unit_test(an_idle_replica_seldom_replies),
                cmocka_unit_test(a_contact_interval_delays_no_commit),
                cmocka_unit_test(a_promoted_replica_has_a_voters_pace),
        };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
