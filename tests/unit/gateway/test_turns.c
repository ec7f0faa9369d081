/* Turns of transactions that begin with a write: what a gateway says to the leader's, and the leader's to all. The test
 * is consensus, and all other nodes. */
#include "harness.h"

#include "cluster/write_locks.h"

enum { SELF = 1, OTHER = 9, WORDS_MAX = 64, TURN_S = 600 };

typedef struct said { Rq__Turn__To to; uint64_t member, request_id; lock_message message; } said;

static harness *h;
static said words[WORDS_MAX]; /* of the gateway, on the loop's thread */
static int word_count, read_count;

static rq_err on_turn(void *arg, ipc_link *link, const ipc_frame *frame) {
        (void) arg;
        (void) link;
        Rq__Turn *body = rq__turn__unpack(NULL, frame->body.size, frame->body.data);
        if (body == NULL || word_count == WORDS_MAX)
                abort();
        words[word_count] = (said) { .to = body->to, .member = body->member, .request_id = frame->request_id };
        if (lock_message_read(frame->payload, &words[word_count++].message) < 0)
                abort();
        rq__turn__free_unpacked(body, NULL);
        return RQ_OK;
}

/* --- jobs on the loop's thread -------------------------------------------------------- */

typedef struct word {
        uint64_t member, request_id;
        lock_message_type word;
        rq_uuid transaction;
        uint32_t told, older;
} word;

static void job_say(harness *t, const void *arg) {
        const word *w = arg;
        Rq__Turn body = RQ__TURN__INIT;
        uint8_t packed[64], text[LOCK_MESSAGE_BYTES] = { (uint8_t) w->word };
        memcpy(text + 1, w->transaction.bytes, RQ_UUID_BYTES);
        body.member = w->member;
        body.told = w->told;
        body.older = w->older;
        (void) ipc_link_send(t->fake.consensus_link, IPC_TURN, w->request_id,
                             rq_bytes_of(packed, rq__turn__pack(&body, packed)),
                             w->word != 0 ? rq_bytes_of(text, sizeof text) : (rq_bytes) { 0 });
}

static void say(word w) { harness_do(h, job_say, &w); }

static void job_any(harness *t, const void *ret_there) {
        (void) t;
        *(bool *) (uintptr_t) ret_there = word_count > read_count;
}

/* The next word of the gateway. */
static said hear(lock_message_type wanted, Rq__Turn__To to) {
        harness_wait(h, job_any);
        const said s = words[read_count++];
        if (s.message.type != wanted)
                print_error("word %d, not %d\n", (int) s.message.type, (int) wanted);
        assert_true(s.message.type == wanted && s.to == to);
        return s;
}

static bool is_about(said s, rq_uuid transaction) { return rq_uuid_equal(&s.message.transaction, &transaction); }

static void job_state(harness *t, const void *arg) {
        t->fake.follows = *(const bool *) arg;
        t->fake.members = 3;
        fake_send_node_state(&t->fake);
}

static void now_follows(bool follows) {
        harness_do(h, job_state, &follows);
        harness_wait(h, job_state_is_here);
}

static void job_proposes(harness *t, const void *ret_count) {
        *(uint64_t *) (uintptr_t) ret_count = t->fake.proposes;
}

static uint64_t proposes(void) {
        uint64_t count = 0;
        harness_do(h, job_proposes, &count);
        return count;
}

static void job_waits(harness *t, const void *ret_there) {
        *(bool *) (uintptr_t) ret_there = !rq_list_empty(&t->gw->locks->of_default.waiting);
}

static int waiting_wanted;

static void job_waiting(harness *t, const void *ret_there) {
        int count = 0;
        const rq_list *waiting = &t->gw->locks->of_default.waiting;
        for (const rq_list *node = waiting->next; node != waiting; node = node->next)
                count++;
        *(bool *) (uintptr_t) ret_there = count == waiting_wanted;
}

static void wait_for_waiting(int count) {
        waiting_wanted = count;
        harness_wait(h, job_waiting);
}

static void job_others_have_waited(harness *t, const void *arg) {
        (void) arg;
        t->gw->locks->of_default.shared_until_us = 0;
}

/* --- clients --------------------------------------------------------------------------- */

static const char begins[] = "[\"RAW {\\\"results\\\":[{}]\"]";

static client *send_one(const char *method, const char *target, const char *body) {
        client *c = client_new(h);
        client_request(c, method, target, "", body);
        return c;
}

/* name: of the transaction that was begun; NULL: none was. */
static void expect_reply(client *c, int status, char name[static 64]) {
        reply r = client_reply(c);
        if (r.status != status)
                print_error("%d, not %d: %.300s\n", r.status, status, reply_text(&r));
        assert_int_equal(r.status, status);
        const char *at = strstr(reply_text(&r), "\"transaction\":\"");
        (void) snprintf(name, 64, "/db/tx/%.32s", at != NULL ? at + 15 : "");
        reply_done(&r);
        client_free(c);
}

/* The store that the test has doesn't know transactions, and refuses. */
static void roll_back(const char *name) {
        char nothing[64];
        expect_reply(send_one("DELETE", name, NULL), 503, nothing);
}

/* --- a node that follows ------------------------------------------------------------------- */

static void the_leader_is_asked(void **state) {
        char name[64], other[64];
        (void) state;
        now_follows(true);
        client *one = send_one("POST", "/db/tx", begins);
        const rq_uuid transaction = hear(LOCK_REQUEST, RQ__TURN__TO__LEADER).message.transaction;
        expect_part(h, "POST", "/db/execute", "[\"INSERT\"]", 200, "last_insert_id"); /* nobody has a turn yet */
        say((word) { .member = OTHER, .word = LOCK_YIELD, .transaction = transaction });
        assert_true(is_about(hear(LOCK_READY, RQ__TURN__TO__LEADER), transaction));
        const uint64_t before = proposes();
        client *write = send_one("POST", "/db/execute", "[\"INSERT\"]");
        say((word) { .member = OTHER, .word = LOCK_GRANT, .transaction = transaction });
        expect_reply(one, 200, name);
        assert_true(proposes() == before);
        roll_back(name);
        assert_true(is_about(hear(LOCK_RETURN, RQ__TURN__TO__LEADER), transaction));
        expect_reply(write, 200, other);
}

static void others_have_their_turns(void **state) {
        char name[64];
        const rq_uuid transaction = rq_uuid_random(), unknown = rq_uuid_random();
        (void) state;
        say((word) { .member = OTHER, .word = LOCK_YIELD, .transaction = transaction });
        (void) hear(LOCK_READY, RQ__TURN__TO__LEADER);
        const uint64_t before = proposes();
        client *write = send_one("POST", "/db/execute", "[\"INSERT\"]");
        expect_part(h, "POST", "/db/query", "[\"SELECT\"]", 200, "values");
        assert_true(proposes() == before);
        say((word) { .member = OTHER, .word = LOCK_RELEASE, .transaction = unknown });
        assert_true(proposes() == before);
        say((word) { .member = OTHER, .word = LOCK_RELEASE, .transaction = transaction });
        expect_reply(write, 200, name);
        /* The leader is gone, and its word with it. */
        say((word) { .member = OTHER, .word = LOCK_YIELD, .transaction = transaction });
        (void) hear(LOCK_READY, RQ__TURN__TO__LEADER);
        write = send_one("POST", "/db/execute", "[\"INSERT\"]");
        now_follows(true); /* in another term */
        expect_reply(write, 200, name);
        /* A transaction that has given up isn't granted anything. */
        say((word) { .member = OTHER, .word = LOCK_GRANT, .transaction = transaction });
        (void) hear(LOCK_RETURN, RQ__TURN__TO__LEADER);
}

/* Neither who wants a turn nor who writes waits for a desk that has forgotten them. */
static void the_desk_is_another_one(void **state) {
        char name[64];
        const rq_uuid first = rq_uuid_random(), second = rq_uuid_random();
        (void) state;
        client *one = send_one("POST", "/db/tx", begins);
        const rq_uuid own = hear(LOCK_REQUEST, RQ__TURN__TO__LEADER).message.transaction;
        say((word) { .member = OTHER, .word = LOCK_YIELD, .transaction = first });
        (void) hear(LOCK_READY, RQ__TURN__TO__LEADER);
        assert_true(is_about(hear(LOCK_REQUEST, RQ__TURN__TO__LEADER), own)); /* again */
        say((word) { .member = OTHER, .word = LOCK_GRANT, .transaction = own });
        expect_reply(one, 200, name);
        roll_back(name);
        (void) hear(LOCK_RETURN, RQ__TURN__TO__LEADER);
        /* The word that a turn has ended is lost, and then the gateway that has the desk. */
        say((word) { .member = OTHER, .word = LOCK_YIELD, .transaction = first });
        (void) hear(LOCK_READY, RQ__TURN__TO__LEADER);
        client *write = send_one("POST", "/db/execute", "[\"INSERT\"]");
        harness_wait(h, job_waits);
        say((word) { .member = OTHER, .word = LOCK_YIELD, .transaction = second });
        expect_reply(write, 200, name);
        assert_true(is_about(hear(LOCK_READY, RQ__TURN__TO__LEADER), second));
        write = send_one("POST", "/db/execute", "[\"INSERT\"]");
        harness_wait(h, job_waits);
        say((word) { .member = OTHER + 1 });
        say((word) { .member = OTHER });
        expect_reply(write, 200, name);
}

/* In the order in which they came, and for a while only. */
static void others_of_the_node_follow(void **state) {
        char name[64], second[64], other[64];
        bool any = true;
        (void) state;
        client *one = send_one("POST", "/db/tx", begins);
        const rq_uuid transaction = hear(LOCK_REQUEST, RQ__TURN__TO__LEADER).message.transaction;
        say((word) { .member = OTHER, .word = LOCK_YIELD, .transaction = transaction });
        (void) hear(LOCK_READY, RQ__TURN__TO__LEADER);
        client *write = send_one("POST", "/db/execute", "[\"INSERT\"]");
        wait_for_waiting(2);
        client *two = send_one("POST", "/db/tx", begins);
        wait_for_waiting(3);
        client *late = send_one("POST", "/db/execute", "[\"INSERT\"]");
        wait_for_waiting(4);
        client *three = send_one("POST", "/db/tx", begins);
        wait_for_waiting(5);
        say((word) { .member = OTHER, .word = LOCK_GRANT, .transaction = transaction });
        expect_reply(one, 200, name);
        roll_back(name);
        expect_reply(write, 200, other);
        expect_reply(two, 200, second);
        wait_for_waiting(2);
        harness_do(h, job_any, &any);
        assert_false(any); /* the other nodes know of one turn */
        harness_do(h, job_others_have_waited, NULL);
        roll_back(second);
        assert_true(is_about(hear(LOCK_RETURN, RQ__TURN__TO__LEADER), transaction));
        expect_reply(late, 200, other);
        const rq_uuid third = hear(LOCK_REQUEST, RQ__TURN__TO__LEADER).message.transaction;
        say((word) { .member = OTHER, .word = LOCK_GRANT, .transaction = third });
        expect_reply(three, 200, name);
        roll_back(name);
        assert_true(is_about(hear(LOCK_RETURN, RQ__TURN__TO__LEADER), third));
}

static void who_hangs_up_wants_no_turn(void **state) {
        const rq_uuid other = rq_uuid_random();
        (void) state;
        say((word) { .member = OTHER, .word = LOCK_YIELD, .transaction = other });
        (void) hear(LOCK_READY, RQ__TURN__TO__LEADER);
        client *one = send_one("POST", "/db/tx", begins);
        const rq_uuid transaction = hear(LOCK_REQUEST, RQ__TURN__TO__LEADER).message.transaction;
        client_free(one);
        wait_for_waiting(0);
        do /* it has asked once a second */
                harness_wait(h, job_any);
        while (words[read_count++].message.type == LOCK_REQUEST);
        assert_true(words[read_count - 1].message.type == LOCK_RETURN && is_about(words[read_count - 1], transaction));
        say((word) { .member = OTHER, .word = LOCK_RELEASE, .transaction = other });
}

/* The request for the lock was lost with the leader's gateway. */
static void the_desk_is_killed(void **state) {
        char name[64];
        (void) state;
        client *one = send_one("POST", "/db/tx", begins);
        const rq_uuid transaction = hear(LOCK_REQUEST, RQ__TURN__TO__LEADER).message.transaction;
        say((word) { .member = OTHER });
        assert_true(is_about(hear(LOCK_RETURN, RQ__TURN__TO__LEADER), transaction));
        expect_reply(one, 200, name);
        roll_back(name);
        (void) hear(LOCK_RETURN, RQ__TURN__TO__LEADER);
        /* A probe shows that the desk is back. */
        say((word) { .member = OTHER, .word = LOCK_PROBE, .transaction = transaction });
        assert_int_equal(hear(LOCK_ALIVE, RQ__TURN__TO__MEMBER).member, OTHER);
}

/* Its members are of version 0.3, which sends no probes. */
static void an_old_desk_is_not_silent(void **state) {
        char name[64];
        const rq_uuid transaction = rq_uuid_random();
        (void) state;
        say((word) { .member = OTHER, .word = LOCK_YIELD, .transaction = transaction });
        (void) hear(LOCK_READY, RQ__TURN__TO__LEADER);
        client *write = send_one("POST", "/db/execute", "[\"INSERT\"]");
        wait_for_waiting(1);
        const uint64_t before = proposes();
        (void) usleep(8 * LOCK_TICK_MS * 1000);
        assert_true(proposes() == before);
        say((word) { .member = OTHER, .word = LOCK_RELEASE, .transaction = transaction });
        expect_reply(write, 200, name);
}

static void a_member_is_older(void **state) {
        char name[64];
        (void) state;
        client *one = send_one("POST", "/db/tx", begins);
        const rq_uuid transaction = hear(LOCK_REQUEST, RQ__TURN__TO__LEADER).message.transaction;
        client *two = send_one("POST", "/db/tx", begins);
        say((word) { .member = OTHER, .word = LOCK_LOCAL_ONLY, .transaction = transaction });
        expect_reply(one, 200, name);
        harness_do(h, job_others_have_waited, NULL);
        roll_back(name);
        (void) hear(LOCK_RETURN, RQ__TURN__TO__LEADER);
        expect_reply(two, 200, name); /* the leader isn't asked again so soon */
        roll_back(name);
        (void) hear(LOCK_RETURN, RQ__TURN__TO__LEADER);
}

/* --- the leader ------------------------------------------------------------------------------ */

static void turns_are_handed_out(void **state) {
        const rq_uuid first = rq_uuid_random(), second = rq_uuid_random(), third = rq_uuid_random();
        (void) state;
        now_follows(false);
        say((word) { .member = OTHER, .word = LOCK_REQUEST, .transaction = first });
        const said told = hear(LOCK_YIELD, RQ__TURN__TO__ALL);
        assert_true(rq_uuid_equal(&told.message.transaction, &first));
        say((word) { .member = OTHER + 1, .word = LOCK_REQUEST, .transaction = second });
        say((word) { .member = OTHER, .word = LOCK_REQUEST, .transaction = third });
        say((word) { .member = SELF, .word = LOCK_READY, .transaction = first });
        say((word) { .member = SELF, .word = LOCK_READY, .transaction = first });
        say((word) { .request_id = told.request_id, .told = 2 });
        say((word) { .member = OTHER, .word = LOCK_READY, .transaction = first });
        assert_int_equal(hear(LOCK_GRANT, RQ__TURN__TO__MEMBER).member, OTHER);
        /* Given back by the node that is next but one; then the holder's gateway is gone. */
        say((word) { .member = OTHER, .word = LOCK_RETURN, .transaction = first });
        assert_true(is_about(hear(LOCK_RELEASE, RQ__TURN__TO__ALL), first));
        assert_true(is_about(hear(LOCK_YIELD, RQ__TURN__TO__ALL), second));
        say((word) { .member = OTHER + 1 });
        assert_true(is_about(hear(LOCK_RELEASE, RQ__TURN__TO__ALL), second));
        const said last = hear(LOCK_YIELD, RQ__TURN__TO__ALL);
        assert_true(rq_uuid_equal(&last.message.transaction, &third));
        say((word) { .request_id = last.request_id, .told = 2, .older = 1 });
        assert_int_equal(hear(LOCK_LOCAL_ONLY, RQ__TURN__TO__MEMBER).member, OTHER);
        (void) hear(LOCK_RELEASE, RQ__TURN__TO__ALL);
}

static void tune(harness *t) {
        t->config.turn_us = TURN_S * UINT64_C(1000000);
        t->fake.on_turn = on_turn;
}

static int open_harness(void **state) {
        (void) state;
        rq_log_open("test_turns", RQ_LOG_PLAIN, LOG_ERR);
        h = harness_new(tune);
        return 0;
}

static int close_harness(void **state) {
        (void) state;
        harness_free(h);
        return 0;
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(the_leader_is_asked),
                cmocka_unit_test(others_have_their_turns),
                cmocka_unit_test(the_desk_is_another_one),
                cmocka_unit_test(others_of_the_node_follow),
                cmocka_unit_test(who_hangs_up_wants_no_turn),
                cmocka_unit_test(the_desk_is_killed),
                cmocka_unit_test(an_old_desk_is_not_silent),
                cmocka_unit_test(a_member_is_older),
                cmocka_unit_test(turns_are_handed_out),
        };
        return cmocka_run_group_tests(tests, open_harness, close_harness);
}
