/* Who agrees with whom, and what comes over the wire about it. */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdlib.h>
#include <string.h>
#include <cmocka.h>

#include "core/outcomes.h"
#include "peer/peer_outcomes.h"

enum { RIGHT = 0xa, WRONG = 0xb, OTHER = 0xc, SAME_PROFILE = 7, OTHER_PROFILE = 8 };

typedef struct world {
        outcomes_table table;
        membership members;
        raft_id ids[MEMBERSHIP_COUNT_MAX];
} world;

static world *world_of(uint32_t voters, uint32_t learners) {
        world *w = calloc(1, sizeof *w);
        assert_non_null(w);
        w->members.count = voters + learners;
        for (uint32_t i = 0; i < w->members.count; i++) {
                w->members.members[i] = (member) { .disk_uuid = { .bytes = { (uint8_t) (2 * i + 2), 9, 9 } },
                                                  .voter = i < voters };
                w->members.members[i].node_id[0] = (char) ('a' + i);
                w->ids[i] = membership_raft_id(&w->members.members[i].disk_uuid);
        }
        outcomes_set_members(&w->table, &w->members);
        for (uint32_t i = 0; i < w->members.count; i++)
                outcomes_find(&w->table, w->ids[i])->profile = SAME_PROFILE;
        return w;
}

static void world_free(world *w) {
        outcomes_done(&w->table);
        free(w);
}

static void take(world *w, size_t who, uint64_t generation, database_mark one) {
        outcomes_take(&w->table, outcomes_find(&w->table, w->ids[who]), generation, &one, 1);
}

static void mark(world *w, size_t who, uint64_t index, uint64_t hash) {
        take(w, who, 1, (database_mark) { 0, index, hash });
}

static void all_say(world *w, uint64_t index, uint64_t hash) {
        for (uint32_t i = 0; i < w->members.count; i++)
                mark(w, i, index, hash);
}

static outcomes_verdict verdict(const world *w, size_t who) { return outcomes_judge(&w->table, w->ids[who]).verdict; }

static bool refuted(const world *w, size_t who) {
        const outcomes_judgement j = outcomes_judge(&w->table, w->ids[who]);
        return outcomes_is_refuted(&j);
}

static void test_one_of_three_is_wrong(void **state) {
        (void) state;
        world *w = world_of(3, 0);
        assert_int_equal(verdict(w, 0), OUTCOMES_UNKNOWN);
        all_say(w, 1024, RIGHT);
        for (size_t i = 0; i < 3; i++)
                assert_int_equal(verdict(w, i), OUTCOMES_EQUAL);
        mark(w, 0, 2048, RIGHT);
        assert_int_equal(verdict(w, 0), OUTCOMES_EQUAL); /* as of 1024: nobody else has got there */
        mark(w, 1, 2048, WRONG);
        assert_int_equal(verdict(w, 0), OUTCOMES_UNDECIDED);
        assert_int_equal(verdict(w, 1), OUTCOMES_UNDECIDED);
        assert_int_equal(verdict(w, 2), OUTCOMES_EQUAL);
        assert_false(refuted(w, 0) || refuted(w, 1));
        mark(w, 2, 2048, RIGHT);
        assert_int_equal(verdict(w, 0), OUTCOMES_EQUAL);
        assert_int_equal(verdict(w, 2), OUTCOMES_EQUAL);
        const outcomes_judgement j = outcomes_judge(&w->table, w->ids[1]);
        assert_int_equal(j.verdict, OUTCOMES_DIFFERENT);
        assert_int_equal(j.index, 2048);
        assert_int_equal(j.own, WRONG);
        assert_int_equal(j.majority, RIGHT);
        assert_true(outcomes_is_refuted(&j));
        /* One of the others is down from here on: what was seen counts still. */
        mark(w, 0, 3072, RIGHT);
        mark(w, 1, 3072, WRONG);
        assert_true(refuted(w, 1));
        /* It begins anew: nothing of it is known, then it is equal. */
        outcomes_take(&w->table, outcomes_find(&w->table, w->ids[1]), 2, NULL, 0);
        assert_int_equal(verdict(w, 1), OUTCOMES_UNKNOWN);
        for (size_t i = 0; i < 3; i++)
                take(w, i, i == 1 ? 2 : 1, (database_mark) { 0, 4096, RIGHT });
        assert_int_equal(verdict(w, 1), OUTCOMES_EQUAL);
        assert_int_equal(verdict(w, 0), OUTCOMES_EQUAL);
        world_free(w);
}

static void digest(world *w, size_t who, uint64_t index, uint64_t hash) {
        outcomes_take_digests(outcomes_find(&w->table, w->ids[who]), 1, &(outcome_mark) { index, hash }, 1);
}

/* Of another piece each: later ones that are equal take nothing back. */
static void test_a_piece_of_content_that_differs(void **state) {
        (void) state;
        world *w = world_of(3, 0);
        all_say(w, 1024, RIGHT);
        for (size_t i = 0; i < 3; i++)
                digest(w, i, 1100, i == 1 ? WRONG : RIGHT);
        for (size_t i = 0; i < 3; i++)
                digest(w, i, 1200, OTHER);
        all_say(w, 2048, RIGHT);
        assert_true(outcomes_contradict(&w->table, (outcome_mark) { 1100, RIGHT }));
        assert_true(outcomes_contradict(&w->table, (outcome_mark) { 1100, WRONG }));
        assert_false(outcomes_contradict(&w->table, (outcome_mark) { 1200, OTHER }));
        assert_false(outcomes_contradict(&w->table, (outcome_mark) { 1300, WRONG }));
        assert_int_equal(verdict(w, 0), OUTCOMES_EQUAL);
        const outcomes_judgement j = outcomes_judge(&w->table, w->ids[1]);
        assert_true(j.verdict == OUTCOMES_DIFFERENT && j.content && outcomes_is_refuted(&j));
        assert_true(j.index == 1100 && j.own == WRONG && j.majority == RIGHT);
        assert_true(outcomes_confirms(&w->table, w->ids[1], w->ids[0], 1100, WRONG, RIGHT));
        assert_false(outcomes_confirms(&w->table, w->ids[2], w->ids[0], 1100, RIGHT, WRONG));
        outcomes_take(&w->table, outcomes_find(&w->table, w->ids[1]), 2, NULL, 0); /* another database */
        assert_int_equal(verdict(w, 1), OUTCOMES_UNKNOWN);
        world_free(w);
        w = world_of(2, 0);
        digest(w, 0, 1100, RIGHT);
        assert_int_equal(verdict(w, 0), OUTCOMES_UNKNOWN); /* the other one hasn't spoken */
        digest(w, 1, 1100, WRONG);
        assert_true(verdict(w, 0) == OUTCOMES_UNDECIDED && verdict(w, 1) == OUTCOMES_UNDECIDED && !refuted(w, 0) &&
                    !refuted(w, 1));
        world_free(w);
}

static void test_without_a_majority_nobody_is_refuted(void **state) {
        (void) state;
        world *w = world_of(2, 0);
        mark(w, 0, 1024, RIGHT);
        mark(w, 1, 1024, WRONG);
        assert_int_equal(verdict(w, 0), OUTCOMES_UNDECIDED);
        assert_int_equal(verdict(w, 1), OUTCOMES_UNDECIDED);
        assert_false(refuted(w, 0) || refuted(w, 1));
        world_free(w);
        w = world_of(3, 0);
        mark(w, 0, 1024, RIGHT);
        mark(w, 1, 1024, WRONG);
        mark(w, 2, 1024, OTHER);
        for (size_t i = 0; i < 3; i++)
                assert_true(verdict(w, i) == OUTCOMES_UNDECIDED && !refuted(w, i));
        world_free(w);
        w = world_of(4, 0); /* two against two */
        for (size_t i = 0; i < 4; i++)
                mark(w, i, 1024, i < 2 ? RIGHT : WRONG);
        for (size_t i = 0; i < 4; i++)
                assert_true(verdict(w, i) == OUTCOMES_UNDECIDED && !refuted(w, i));
        world_free(w);
        w = world_of(5, 0); /* two agree, the others haven't said */
        mark(w, 0, 1024, RIGHT);
        mark(w, 1, 1024, RIGHT);
        mark(w, 2, 1024, WRONG);
        assert_int_equal(verdict(w, 2), OUTCOMES_UNDECIDED);
        mark(w, 3, 1024, RIGHT);
        assert_true(refuted(w, 2));
        world_free(w);
}

static void set_origin(world *w, size_t who, uint32_t origin) {
        outcomes_find(&w->table, w->ids[who])->origin = origin;
}

static void test_unverified_copies_outvote_nobody(void **state) {
        (void) state;
        const uint32_t origins[] = { outcomes_origin_of("a"), ORIGIN_UNKNOWN };
        for (size_t i = 0; i < 4; i++) {
                void (*say)(world *, size_t, uint64_t, uint64_t) = i % 2 == 0 ? mark : digest;
                world *w = world_of(3, 0);
                set_origin(w, 2, origins[i / 2]);
                say(w, 0, 1024, WRONG);
                say(w, 1, 1024, RIGHT);
                say(w, 2, 1024, WRONG);
                for (size_t who = 0; who < 3; who++)
                        assert_int_equal(verdict(w, who), OUTCOMES_UNDECIDED);
                set_origin(w, 2, ORIGIN_NONE);
                assert_true(refuted(w, 1));
                world_free(w);
        }
}

/* Members 0 to 4 vote, and member 5 is a learner. */
static void test_a_lineage_counts_once(void **state) {
        (void) state;
        world *w = world_of(5, 1);
        set_origin(w, 1, outcomes_origin_of("a"));
        assert_false(outcomes_is_majority(&w->table, 0x07, 0)); /* two of four lineages */
        assert_true(outcomes_is_majority(&w->table, 0x0e, 0));  /* the copy stands in for its source */
        set_origin(w, 2, outcomes_origin_of("a"));
        assert_false(outcomes_is_majority(&w->table, 0x27, 0)); /* a learner adds no vote, */
        assert_int_equal(outcomes_count_independent(&w->table, 0x27, 0), 2); /* but it can verify */
        assert_false(outcomes_is_majority(&w->table, 0x18, 0)); /* two of three lineages, but two of five voters */
        assert_true(outcomes_is_majority(&w->table, 0x0b, 0));
        set_origin(w, 3, outcomes_origin_of("a"));
        set_origin(w, 4, outcomes_origin_of("a"));
        assert_false(outcomes_is_majority(&w->table, 0x1f, 0)); /* the learner has the only other database */
        world_free(w);
}

static void repair(world *w, size_t who, uint64_t database, size_t source) {
        uint8_t encoded[4 + REPORT_DATABASE_BYTES] = { 1 };
        rq_put_u64(encoded + 4, database);
        rq_put_u64(encoded + 12, w->ids[source]);
        assert_int_equal(outcomes_take_report(outcomes_find(&w->table, w->ids[who]), 1, 1,
                                              rq_bytes_of(encoded, sizeof encoded)), RQ_OK);
}

static void test_a_repaired_copy_counts_once_for_its_database(void **state) {
        (void) state;
        world *w = world_of(3, 0);
        outcomes_member *copy = outcomes_find(&w->table, w->ids[2]);
        repair(w, 2, 7, 0);
        assert_int_equal(outcomes_count_independent(&w->table, 0x06, 7), 1); /* its source's origin is unknown */
        for (size_t i = 0; i < 3; i++)
                take(w, i, 1, (database_mark) { 7, 1024, i == 1 ? RIGHT : WRONG });
        assert_int_equal(verdict(w, 1), OUTCOMES_UNDECIDED);
        assert_true(outcomes_is_majority(&w->table, 0x06, 7));
        assert_true(outcomes_is_majority(&w->table, 0x05, 8));
        assert_false(outcomes_is_majority(&w->table, 0x05, ANY_DATABASE));

        set_origin(w, 0, outcomes_origin_of("b")); /* a copy of a copy */
        assert_int_equal(outcomes_count_independent(&w->table, 0x07, 7), 1);
        set_origin(w, 0, ORIGIN_NONE);

        outcomes_expect_report(copy, 2); /* which is lost */
        assert_false(outcomes_is_majority(&w->table, 0x05, 8));
        outcomes_expect_report(copy, 0); /* it is confirmed */
        assert_true(refuted(w, 1));
        world_free(w);
}

static void test_digests_finish_in_any_order(void **state) {
        (void) state;
        world *w = world_of(3, 0);
        for (size_t i = 0; i < 3; i++) {
                digest(w, i, 1200, i == 1 ? WRONG : RIGHT);
                for (uint64_t index = 1100; index < 1103; index++)
                        digest(w, i, index, OTHER);
        }
        assert_true(refuted(w, 1));
        repair(w, 2, 7, 0);
        assert_false(refuted(w, 1)); /* the digest may be of database 7 */
        outcome_marks_insert(&w->table.digested, (outcome_mark) { 1200, 8 });
        assert_true(refuted(w, 1));
        outcome_marks_insert(&w->table.digested, (outcome_mark) { 1200, 7 });
        assert_false(refuted(w, 1));
        world_free(w);
}

static void test_learners_are_compared_and_have_no_voice(void **state) {
        (void) state;
        world *w = world_of(3, 3);
        for (size_t i = 0; i < 6; i++)
                mark(w, i, 1024, i < 3 ? RIGHT : WRONG);
        for (size_t i = 0; i < 3; i++)
                assert_int_equal(verdict(w, i), OUTCOMES_EQUAL);
        for (size_t i = 3; i < 6; i++)
                assert_true(refuted(w, i));
        world_free(w);
}

/* Hazard 28: another SQLite may be why. */
static void test_another_profile_is_told_only(void **state) {
        (void) state;
        world *w = world_of(3, 0);
        all_say(w, 1024, RIGHT);
        mark(w, 2, 1024, WRONG);
        outcomes_find(&w->table, w->ids[2])->profile = OTHER_PROFILE;
        assert_true(verdict(w, 2) == OUTCOMES_DIFFERENT && !refuted(w, 2));
        outcomes_find(&w->table, w->ids[2])->profile = SAME_PROFILE;
        assert_true(refuted(w, 2));
        outcomes_find(&w->table, w->ids[1])->profile = OTHER_PROFILE; /* one like it isn't a majority */
        assert_true(verdict(w, 2) == OUTCOMES_DIFFERENT && !refuted(w, 2));
        outcomes_find(&w->table, w->ids[1])->profile = SAME_PROFILE;
        outcomes_find(&w->table, w->ids[2])->profile = 0; /* not said */
        assert_false(refuted(w, 2));
        world_free(w);
}

/* A leader alone can't make a node throw its database away, nor can any minority. */
static void test_a_leader_is_not_believed_alone(void **state) {
        (void) state;
        world *w = world_of(5, 1);
        const size_t self = 4, leader = 0, learner = 5;
        const outcomes_table *o = &w->table;
        all_say(w, 1024, RIGHT);
        mark(w, self, 2048, RIGHT);
        assert_false(
                outcomes_confirms(o, w->ids[self], w->ids[leader], 2048, RIGHT, WRONG)); /* the leader hasn't said so */
        mark(w, leader, 2048, WRONG);
        assert_false(outcomes_confirms(o, w->ids[self], w->ids[leader], 2048, RIGHT, WRONG)); /* it is alone */
        mark(w, 1, 2048, WRONG);
        mark(w, learner, 2048, WRONG); /* which is no voter */
        assert_false(outcomes_confirms(o, w->ids[self], w->ids[leader], 2048, RIGHT, WRONG));
        mark(w, 2, 2048, WRONG);
        assert_true(outcomes_confirms(o, w->ids[self], w->ids[leader], 2048, RIGHT, WRONG));
        assert_false(outcomes_confirms(o, w->ids[self], w->ids[leader], 2048, WRONG, RIGHT)); /* not what either has */
        assert_false(outcomes_confirms(o, w->ids[self], w->ids[leader], 2048, RIGHT, OTHER));
        assert_false(outcomes_confirms(o, w->ids[self], w->ids[leader], 2048, RIGHT, RIGHT));
        assert_false(outcomes_confirms(o, w->ids[self], w->ids[leader], 2049, RIGHT, WRONG));
        assert_false(
                outcomes_confirms(o, w->ids[self], w->ids[3], 2048, RIGHT, WRONG)); /* a leader that hasn't said it */
        assert_false(outcomes_confirms(o, w->ids[self], w->ids[self], 2048, RIGHT, WRONG));
        /* It was so before, and they have begun anew since: what counts is the newest. */
        mark(w, self, 4096, RIGHT);
        for (size_t i = 0; i < 3; i++)
                take(w, i, 2, (database_mark) { 0, 4096, RIGHT });
        assert_false(outcomes_confirms(o, w->ids[self], w->ids[leader], 2048, RIGHT, WRONG));
        world_free(w);
}

static void test_members_come_and_go(void **state) {
        (void) state;
        world *w = world_of(3, 0);
        all_say(w, 1024, RIGHT);
        mark(w, 2, 1024, WRONG);
        w->members.count = 2; /* the wrong one was removed */
        outcomes_set_members(&w->table, &w->members);
        assert_null(outcomes_find(&w->table, w->ids[2]));
        assert_null(outcomes_find(&w->table, 0));
        assert_int_equal(verdict(w, 2), OUTCOMES_UNKNOWN);
        assert_int_equal(verdict(w, 0), OUTCOMES_EQUAL);
        w->members.count = 3; /* and comes back: what it said before is forgotten */
        outcomes_set_members(&w->table, &w->members);
        assert_int_equal(outcomes_find(&w->table, w->ids[2])->marks.count, 0);
        w->members.members[2].voter = false;
        outcomes_set_members(&w->table, &w->members);
        assert_false(outcomes_find(&w->table, w->ids[2])->voter);
        world_free(w);
}

static peer_outcomes sample(void) {
        peer_outcomes m = { .from = 3, .to = 5, .generation = 77, .count = 3 };
        for (uint32_t i = 0; i < m.count; i++)
                m.marks[i] = (database_mark) { 0, 1024 * (i + 1), 0xf00d + i };
        return m;
}

static void test_marks_on_the_wire_are_strict(void **state) {
        (void) state;
        uint8_t body[PEER_OUTCOMES_BYTES], payload[PEER_OUTCOMES_MARKS_MAX * PEER_OUTCOMES_MARK_BYTES];
        const peer_outcomes m = sample();
        peer_outcomes got;
        const size_t size = peer_outcomes_encode(&m, body, payload);
        assert_int_equal(size, 48);
        const rq_bytes good = rq_bytes_of(body, sizeof body);
        assert_int_equal(peer_outcomes_decode(good, rq_bytes_of(payload, size), &got), RQ_OK);
        assert_true(got.from == 3 && got.to == 5 && got.generation == 77 && got.count == 3);
        assert_memory_equal(got.marks, m.marks, 3 * sizeof m.marks[0]);
        assert_int_equal(peer_outcomes_decode(rq_bytes_of(body, sizeof body - 1), rq_bytes_of(payload, size), &got),
                         RQ_EPROTO);
        assert_int_equal(peer_outcomes_decode(good, rq_bytes_of(payload, size - 1), &got), RQ_EPROTO);
        assert_int_equal(peer_outcomes_decode(good, rq_bytes_of(payload, size + 16), &got), RQ_EPROTO);
        rq_put_u64(payload + 16, 1024); /* not rising */
        assert_int_equal(peer_outcomes_decode(good, rq_bytes_of(payload, size), &got), RQ_EPROTO);
        rq_put_u64(payload, 0); /* there is no entry 0 */
        assert_int_equal(peer_outcomes_decode(good, rq_bytes_of(payload, size), &got), RQ_EPROTO);
        rq_put_u32(body + 24, 0);
        assert_int_equal(peer_outcomes_decode(good, rq_bytes_of(payload, 0), &got),
                         RQ_OK); /* peers_in.c takes it of DIGESTS only */
        assert_int_equal(got.count, 0);
        rq_put_u32(body + 24, PEER_OUTCOMES_MARKS_MAX + 1);
        assert_int_equal(peer_outcomes_decode(good, rq_bytes_of(payload, size), &got), RQ_EPROTO);
}

static void test_profiles_and_refutations_are_strict(void **state) {
        (void) state;
        uint8_t body[PEER_PROFILE_BYTES], refuted_body[PEER_REFUTED_BYTES];
        const peer_profile p = { .from = 3, .to = 5, .digest = 99, .extensions = 0xabc, .sqlite_version = "3.40.1" };
        const peer_refuted r = { .from = 3, .to = 5, .term = 7, .index = 1024, .own = WRONG, .majority = RIGHT };
        peer_profile got;
        peer_refuted got_r;
        peer_profile_encode(&p, body);
        const rq_bytes good = rq_bytes_of(body, sizeof body);
        assert_int_equal(peer_profile_decode(good, rq_bytes_text("3.40.1"), &got), RQ_OK);
        assert_true(got.from == p.from && got.to == p.to && got.digest == p.digest && got.extensions == p.extensions);
        assert_string_equal(got.sqlite_version, p.sqlite_version);
        static const char *const bad[] = { "",        "3.40 1",   "3.40\n1",
                                           "3.4\x7f", "\xc3\xa4", "12345678901234567890123456789012" };
        for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++)
                assert_int_equal(peer_profile_decode(good, rq_bytes_text(bad[i]), &got), RQ_EPROTO);
        assert_int_equal(peer_profile_decode(rq_bytes_of(body, sizeof body - 1), rq_bytes_text("3.40.1"), &got),
                         RQ_EPROTO);
        rq_put_u64(body + 16, 0);
        assert_int_equal(peer_profile_decode(good, rq_bytes_text("3.40.1"), &got), RQ_EPROTO);
        peer_refuted_encode(&r, refuted_body);
        assert_int_equal(peer_refuted_decode(rq_bytes_of(refuted_body, sizeof refuted_body), &got_r), RQ_OK);
        assert_memory_equal(&got_r, &r, sizeof r);
        assert_int_equal(peer_refuted_decode(rq_bytes_of(refuted_body, sizeof refuted_body - 1), &got_r), RQ_EPROTO);
}

static void test_databases_are_compared_separately(void **state) {
        (void) state;
        world *w = world_of(3, 0);
        for (size_t who = 0; who < 3; who++)
                for (uint64_t database = 0; database < 1000; database++) /* one entry may go to all databases */
                        take(w, who, 1, (database_mark) { database, 2000, database });
        assert_int_equal(verdict(w, 1), OUTCOMES_EQUAL);
        take(w, 1, 1, (database_mark) { 500, 2001, WRONG });
        assert_int_equal(verdict(w, 1), OUTCOMES_EQUAL);
        take(w, 0, 1, (database_mark) { 500, 2001, RIGHT });
        assert_int_equal(verdict(w, 1), OUTCOMES_UNDECIDED);
        take(w, 2, 1, (database_mark) { 500, 2001, RIGHT });
        for (uint64_t index = 3000; index < 3000 + MARK_TABLE_RECENT; index++)
                all_say(w, index, RIGHT);
        assert_true(refuted(w, 1) && !refuted(w, 0) && !refuted(w, 2));
        assert_int_equal(outcomes_judge(&w->table, w->ids[1]).database, 500);
        assert_true(outcomes_confirms(&w->table, w->ids[1], w->ids[0], 2001, WRONG, RIGHT));
        take(w, 1, 1, (database_mark) { 500, MARK_PURGED, 0 });
        assert_int_equal(verdict(w, 1), OUTCOMES_EQUAL);
        world_free(w);
}

static uint64_t equal_until(const world *w, size_t who) {
        const outcomes_judgement j = outcomes_summarize(&w->table, w->ids[0], w->ids[who]);
        assert_int_equal(j.verdict, j.index != 0 ? OUTCOMES_EQUAL : OUTCOMES_UNKNOWN);
        return j.index;
}

static void test_the_summary_claims_only_what_was_compared(void **state) {
        (void) state;
        world *w = world_of(3, 0);
        all_say(w, 100, RIGHT);
        take(w, 0, 1, (database_mark) { 7, 20, RIGHT });
        assert_int_equal(equal_until(w, 0), 0);
        take(w, 1, 1, (database_mark) { 7, 20, RIGHT });
        assert_int_equal(equal_until(w, 0), 100);
        assert_int_equal(equal_until(w, 2), 0); /* like a member of version 0.4 */
        take(w, 0, 1, (database_mark) { 7, 30, RIGHT }); /* a marker that only this node has */
        assert_int_equal(equal_until(w, 1), 100);
        take(w, 0, 1, (database_mark) { 7, 40, OTHER });
        assert_int_equal(equal_until(w, 1), 20);
        take(w, 1, 2, (database_mark) { 0, 100, RIGHT }); /* a restart withdraws its confirmation */
        assert_int_equal(equal_until(w, 0), 0);
        take(w, 0, 1, (database_mark) { 7, MARK_PURGED, 0 });
        assert_int_equal(equal_until(w, 2), 100);
        world_free(w);
}

/* Relays up to `frames` messages from a store's table, through the wire format. */
static void relay(world *w, size_t who, const mark_table *store, mark_cursor *cursor, int frames) {
        uint8_t body[PEER_OUTCOMES_BYTES], payload[PEER_OUTCOMES_MARKS_MAX * PEER_OUTCOMES_MARK_BYTES];
        for (peer_outcomes m = {0}, got; frames > 0 && mark_table_has_unread(store, cursor); frames--) {
                m.count = (uint32_t) mark_table_read(store, cursor, m.marks, 7);
                const rq_bytes marks = rq_bytes_of(payload, peer_outcomes_encode(&m, body, payload));
                assert_int_equal(peer_outcomes_decode(rq_bytes_of(body, sizeof body), marks, &got), RQ_OK);
                outcomes_take(&w->table, outcomes_find(&w->table, w->ids[who]), 1, got.marks, got.count);
        }
}

/* Each node seals and sends at its own times. wrong_index: node 1 has another outcome there; 0: nowhere. */
static void run_random_log(unsigned seed, uint64_t wrong_index) {
        enum { DATABASES = 40, ENTRIES = 600 };
        world *w = world_of(3, 0);
        mark_table stores[3] = {0};
        mark_cursor cursors[3] = {0};
        uint64_t hashes[3][DATABASES] = {0}, positions[DATABASES] = {0};
        for (uint64_t index = 1; index <= ENTRIES; index++) {
                const uint64_t database = (uint64_t) rand_r(&seed) % DATABASES;
                positions[database] = index;
                for (size_t who = 0; who < 3; who++) {
                        hashes[who][database] += index + (who == 1 && index == wrong_index);
                        const bool ticks = rand_r(&seed) % 30 == 0 || index == ENTRIES;
                        for (uint64_t d = 0; d < DATABASES; d++)
                                if (ticks || (d == database && index % 50 == 0))
                                        mark_table_advance(&stores[who],
                                                           (database_mark) { d, positions[d], hashes[who][d] });
                        if (ticks)
                                mark_table_seal(&stores[who]);
                        relay(w, who, &stores[who], &cursors[who], index == ENTRIES ? ENTRIES : rand_r(&seed) % 9 == 0);
                        assert_true(!refuted(w, who) || (who == 1 && wrong_index != 0 && index >= wrong_index));
                }
        }
        for (size_t who = 0; who < 3; who++) {
                assert_true(who == 1 && wrong_index != 0 ? refuted(w, who) : equal_until(w, who) > 0);
                mark_table_done(&stores[who]);
        }
        world_free(w);
}

static void test_exactly_the_wrong_node_is_refuted(void **state) {
        (void) state;
        for (unsigned seed = 0; seed <= 10; seed++)
                run_random_log(seed, seed % 2 == 0 ? 60 * seed : 0);
}

static void test_a_table_is_bounded(void **state) {
        (void) state;
        mark_table t = {0};
        size_t count = 0;
        for (uint64_t index = 1; index <= 3 * MARK_TABLE_RECENT; index++)
                mark_table_add(&t, (database_mark) { index % 500, index, RIGHT });
        for (size_t i = 0; i < t.count; i++)
                count += t.rows[i].capacity;
        assert_in_range(count, 500 * MARK_ROW_KEPT, 500 * MARK_ROW_KEPT + MARK_TABLE_RECENT);
        for (uint64_t database = 500; database < MARK_TABLE_ROWS_MAX + 10; database++)
                mark_table_add(&t, (database_mark) { database, database < MARK_TABLE_ROWS_MAX - 20 ? 1 : MARK_PURGED,
                                                     0 });
        assert_int_equal(t.count, MARK_TABLE_ROWS_MAX);
        for (uint64_t database = 0; database < 500; database++)
                assert_non_null(mark_table_row(&t, database));
        mark_table_done(&t);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_one_of_three_is_wrong),
                cmocka_unit_test(test_a_piece_of_content_that_differs),
                cmocka_unit_test(test_without_a_majority_nobody_is_refuted),
                cmocka_unit_test(test_unverified_copies_outvote_nobody),
                cmocka_unit_test(test_a_lineage_counts_once),
                cmocka_unit_test(test_learners_are_compared_and_have_no_voice),
                cmocka_unit_test(test_another_profile_is_told_only),
                cmocka_unit_test(test_a_leader_is_not_believed_alone),
                cmocka_unit_test(test_databases_are_compared_separately),
                cmocka_unit_test(test_the_summary_claims_only_what_was_compared),
                cmocka_unit_test(test_exactly_the_wrong_node_is_refuted),
                cmocka_unit_test(test_a_table_is_bounded),
                cmocka_unit_test(test_a_repaired_copy_counts_once_for_its_database),
                cmocka_unit_test(test_digests_finish_in_any_order),
                cmocka_unit_test(test_members_come_and_go),
                cmocka_unit_test(test_marks_on_the_wire_are_strict),
                cmocka_unit_test(test_profiles_and_refutations_are_strict),
        };
        return cmocka_run_group_tests_name("outcomes", tests, NULL, NULL);
}
