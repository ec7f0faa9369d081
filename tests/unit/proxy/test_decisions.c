/* Which node gets a request, when it is retried, and which cluster is the proxy's. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "core/affinity.h"
#include "core/holdings.h"
#include "core/tenants.h"
#include "core/lineage.h"
#include "core/positions.h"
#include "core/released_texts.h"
#include "core/retry.h"
#include "core/roster.h"
#include "seed.h"

#define COUNT(array) (sizeof(array) / sizeof((array)[0]))

enum { NODES = 3, ALL = (1 << NODES) - 1 };

/* Nodes 1 to 3 in slots 0 to 2; the first leads. */
static void start_healthy(roster *r) {
        *r = (roster) {0};
        for (int i = 0; i < NODES; i++)
                roster_report(r, roster_add(r), NODE_HEALTHY, i == 0, 1, 2);
}

static void test_choice(void **state) {
        roster r;
        (void) state;
        start_healthy(&r);
        assert_int_equal(roster_choose(&r, NODE_ANY, false, 0), 0);
        assert_int_equal(roster_choose(&r, 3, false, 0), 2);
        assert_int_equal(roster_choose(&r, NODE_ANY, false, ALL), ROSTER_WAIT);

        roster_report(&r, 0, NODE_DRAINING, false, 10, 11);
        assert_int_equal(roster_choose(&r, NODE_ANY, false, 0), 1);
        assert_int_equal(roster_choose(&r, 1, true, 0), 0);
        roster_report(&r, 0, NODE_HEALTHY, false, 20, 21);
        assert_int_equal(roster_choose(&r, NODE_ANY, false, 0), 1);

        roster_report(&r, 0, NODE_REJECTED, false, 30, 31);
        roster_report(&r, 1, NODE_DOWN, false, 30, 31);
        roster_report(&r, 2, NODE_UNREADY, false, 30, 31);
        assert_int_equal(roster_choose(&r, 1, false, 0), 2);
        assert_int_equal(roster_choose(&r, 2, true, 0), ROSTER_LOST);
        roster_remove(&r, 1);
        assert_int_equal(roster_add(&r), 1);
        assert_int_equal(roster_choose(&r, 2, true, 0), ROSTER_LOST);
}

static void test_an_election_loses_no_follower(void **state) {
        roster r;
        (void) state;
        start_healthy(&r);
        roster_report(&r, 0, NODE_SILENT, false, 10, 20);
        roster_report(&r, 1, NODE_UNREADY, false, 10, 20);
        assert_false(roster_is_superseded(&r, 0)); /* the third node's success is older than the failure */
        roster_report(&r, 1, NODE_UNREADY, false, 30, 31);
        roster_report(&r, 2, NODE_HEALTHY, true, 25, 40);
        assert_true(roster_is_lost(&r, 0));
        assert_true(roster_is_superseded(&r, 1));
        assert_false(roster_is_lost(&r, 1));
        roster_report(&r, 1, NODE_UNREADY, false, 50, 51); /* now it is cut off */
        assert_true(roster_is_lost(&r, 1));
        roster_report(&r, 1, NODE_HEALTHY, false, 60, 61);
        assert_false(roster_is_superseded(&r, 1));
}

static void test_verdicts(void **state) {
        static const struct { retry_mode mode; unsigned status; error_code error; retry_verdict first, after_loss; }
        cases[] = {
                { RETRY_KEYED, 200, ERROR_NONE, RETRY_DELIVER, RETRY_DELIVER },
                { RETRY_KEYED, 200, ERROR_STALE_READ, RETRY_DELIVER, RETRY_DELIVER },
                { RETRY_KEYED, 200, ERROR_RESULT_LOST, RETRY_DELIVER, RETRY_DELIVER },
                { RETRY_KEYED, 400, ERROR_INVALID_REQUEST, RETRY_DELIVER, RETRY_DELIVER },
                { RETRY_KEYED, 401, ERROR_UNAUTHORIZED, RETRY_DELIVER, RETRY_GIVE_UP },
                { RETRY_KEYED, 409, ERROR_WRONG_EPOCH, RETRY_DELIVER, RETRY_GIVE_UP },
                { RETRY_KEYED, 500, ERROR_RESULT_LOST, RETRY_AGAIN, RETRY_AGAIN },
                { RETRY_KEYED, 503, ERROR_NO_LEADER, RETRY_AGAIN, RETRY_AGAIN },
                { RETRY_KEYED, 503, ERROR_NONE, RETRY_AGAIN, RETRY_AGAIN },
                { RETRY_KEYED, 504, ERROR_OUTCOME_UNKNOWN, RETRY_AGAIN, RETRY_AGAIN },
                { RETRY_KEYED, 504, ERROR_TIMEOUT, RETRY_DELIVER, RETRY_GIVE_UP },
                { RETRY_KEYED, 504, ERROR_DEADLINE_PASSED, RETRY_GIVE_UP, RETRY_GIVE_UP },
                { RETRY_READ, 504, ERROR_TIMEOUT, RETRY_DELIVER, RETRY_DELIVER },
                { RETRY_IDEMPOTENT, 404, ERROR_NOT_COMMITTED, RETRY_DELIVER, RETRY_DELIVER },
                { RETRY_IDEMPOTENT, 421, ERROR_WRONG_NODE, RETRY_AGAIN, RETRY_AGAIN },
                { RETRY_READ, 503, ERROR_SERVICE_CRASHED, RETRY_DELIVER, RETRY_DELIVER },
                { RETRY_KEYED, 408, ERROR_OUTCOME_UNKNOWN, RETRY_DELIVER, RETRY_GIVE_UP },
                { RETRY_LOOKUP, 503, ERROR_NO_LEADER, RETRY_DELIVER, RETRY_DELIVER },
        };
        roster nodes;
        (void) state;
        start_healthy(&nodes);
        for (size_t i = 0; i < COUNT(cases); i++) {
                const attempt_result result = { .end = ATTEMPT_RESPONDED, .status = cases[i].status,
                                                .error = cases[i].error };
                retry fresh = { .mode = cases[i].mode }, later = fresh;
                assert_int_equal(retry_judge(&later, 1, &(attempt_result) { .end = ATTEMPT_LOST }, &nodes),
                                 RETRY_AGAIN);
                if (retry_judge(&fresh, 0, &result, &nodes) != cases[i].first ||
                    retry_judge(&later, 0, &result, &nodes) != cases[i].after_loss)
                        fail_msg("case %zu: %u %s", i, cases[i].status, error_code_name(cases[i].error));
        }
        assert_int_equal(released_error(500, ERROR_NONE, rq_bytes_text("committed at index 7")), ERROR_RESULT_LOST);
        assert_int_equal(released_error(503, ERROR_UNAVAILABLE, rq_bytes_text("or rq-store broke twice")),
                         ERROR_SERVICE_CRASHED);
}

/* Its client would take the status 200 for an empty stream. */
static void test_the_refusal_of_a_stream_is_never_delivered(void **state) {
        roster nodes;
        (void) state;
        start_healthy(&nodes);
        for (error_code error = ERROR_NONE; error < ERROR_CODE_COUNT; error++) {
                const attempt_result refusal = { .end = ATTEMPT_RESPONDED, .status = 200, .error = error };
                retry r = { .mode = RETRY_READ, .is_stream = true };
                for (int slot = 0; slot < NODES; slot++)
                        assert_int_not_equal(retry_judge(&r, slot, &refusal, &nodes), RETRY_DELIVER);
        }
}

static void test_damage_and_lost_history_lead_to_each_node_once(void **state) {
        static const attempt_result refusals[] = {
                { .end = ATTEMPT_RESPONDED, .status = 503, .error = ERROR_DATABASE_DAMAGED },
                { .end = ATTEMPT_RESPONDED, .status = 410, .error = ERROR_GONE },
        };
        roster nodes;
        (void) state;
        start_healthy(&nodes);
        for (size_t i = 0; i < COUNT(refusals); i++) {
                for (retry_mode mode = RETRY_ONCE; mode <= RETRY_LOOKUP; mode++) {
                        retry r = { .mode = mode }, on_branch = { .mode = mode, .needs_state = true };
                        for (int slot = 0; slot < NODES; slot++)
                                assert_int_equal(retry_judge(&r, slot, &refusals[i], &nodes),
                                                 slot + 1 < NODES ? RETRY_AGAIN : RETRY_DELIVER);
                        assert_int_equal(retry_judge(&on_branch, 0, &refusals[i], &nodes), RETRY_DELIVER);
                }
        }
}

static void test_damage_waits_for_nodes_that_may_return(void **state) {
        const attempt_result damaged = { .end = ATTEMPT_RESPONDED, .status = 503, .error = ERROR_DATABASE_DAMAGED },
                             gone = { .end = ATTEMPT_RESPONDED, .status = 410, .error = ERROR_GONE };
        (void) state;
        for (node_state others = NODE_UNVERIFIED; others <= NODE_STANDBY; others++) {
                roster nodes;
                start_healthy(&nodes);
                for (int slot = 1; slot < NODES; slot++)
                        nodes.nodes[slot].state = others;
                assert_int_equal(retry_judge(&(retry) { .mode = RETRY_READ }, 0, &damaged, &nodes),
                                 others == NODE_REJECTED || others == NODE_STANDBY ? RETRY_DELIVER : RETRY_AGAIN);
                assert_int_equal(retry_judge(&(retry) { .mode = RETRY_READ }, 0, &gone, &nodes),
                                 others == NODE_HEALTHY ? RETRY_AGAIN : RETRY_DELIVER);
        }
}

/* The possible ends of an attempt. effect: 0: it never has one, 1: it may, 2: it always has. */
static const struct fate { attempt_result result; int effect; } fates[] = {
        { { .end = ATTEMPT_NOT_SENT }, 0 },
        { { .end = ATTEMPT_LOST }, 1 },
        { { .end = ATTEMPT_RESPONDED, .status = 200 }, 2 },
        { { .end = ATTEMPT_RESPONDED, .status = 401, .error = ERROR_UNAUTHORIZED }, 0 },
        { { .end = ATTEMPT_RESPONDED, .status = 409, .error = ERROR_WRONG_EPOCH, .has_own_epoch = true }, 0 },
        { { .end = ATTEMPT_RESPONDED, .status = 421, .error = ERROR_WRONG_NODE }, 0 },
        { { .end = ATTEMPT_RESPONDED, .status = 429, .error = ERROR_RATE_LIMITED }, 0 },
        { { .end = ATTEMPT_RESPONDED, .status = 500, .error = ERROR_RESULT_LOST }, 2 },
        { { .end = ATTEMPT_RESPONDED, .status = 503, .error = ERROR_DATABASE_DAMAGED }, 0 },
        { { .end = ATTEMPT_RESPONDED, .status = 503, .error = ERROR_DISK_FULL }, 0 },
        { { .end = ATTEMPT_RESPONDED, .status = 503, .error = ERROR_NO_LEADER }, 0 },
        { { .end = ATTEMPT_RESPONDED, .status = 503, .error = ERROR_STOPPING }, 0 },
        { { .end = ATTEMPT_RESPONDED, .status = 503, .error = ERROR_SERVICE_CRASHED }, 0 },
        { { .end = ATTEMPT_RESPONDED, .status = 504, .error = ERROR_OUTCOME_UNKNOWN }, 1 },
        { { .end = ATTEMPT_RESPONDED, .status = 504, .error = ERROR_DEADLINE_PASSED }, 1 },
        { { .end = ATTEMPT_RESPONDED, .status = 504 }, 1 },
};

static void run_request(rq_rng *rng, roster *nodes, uint64_t *now_us) {
        static const retry_mode modes[] = { RETRY_ONCE, RETRY_KEYED, RETRY_IDEMPOTENT };
        const node_id preferred = (node_id) rq_rng_below(rng, NODES + 1);
        const bool pinned = preferred != NODE_ANY && rq_rng_below(rng, 2) == 0;
        retry r = { .mode = modes[rq_rng_below(rng, COUNT(modes))], .is_pinned = pinned, .is_bound = pinned };
        unsigned effects = 0;
        for (int step = 0; step < 30; step++) {
                *now_us += 10;
                roster_report(nodes, (int) rq_rng_below(rng, NODES),
                              rq_rng_below(rng, 2) == 0 ? NODE_HEALTHY : (node_state) rq_rng_below(rng, 7),
                              rq_rng_below(rng, 3) == 0, *now_us - rq_rng_below(rng, 10), *now_us);
                const int slot = roster_choose(nodes, preferred, pinned, r.tried | r.refused);
                if (slot == ROSTER_LOST)
                        break;
                if (slot == ROSTER_WAIT) {
                        assert_in_range(retry_pause(&r), RETRY_PAUSE_MIN_US, RETRY_PAUSE_MAX_US);
                        continue;
                }
                const roster_node *n = &nodes->nodes[slot];
                assert_true(n->state == NODE_HEALTHY || n->state == NODE_DRAINING || n->state == NODE_UNREADY);
                assert_true(!pinned || n->id == preferred);
                assert_true(n->state == NODE_HEALTHY || n->id == preferred || roster_healthy_count(nodes) == 0);

                const struct fate *fate = &fates[rq_rng_below(rng, COUNT(fates))];
                effects += fate->effect == 2 || (fate->effect == 1 && rq_rng_below(rng, 2) == 0);
                assert_true(r.mode != RETRY_ONCE || effects <= 1);
                const retry_verdict verdict = retry_judge(&r, slot, &fate->result, nodes);
                if (verdict == RETRY_DELIVER) {
                        assert_true(fate->effect > 0 || effects == 0);
                        assert_false(pinned && fate->result.status == 421);
                        return;
                }
                if (verdict == RETRY_GIVE_UP)
                        break;
        }
        assert_true(r.is_uncertain || effects == 0);
}

/* A request without a key never takes effect twice, and no client is wrongly told that nothing was done. */
static void test_random_faults(void **state) {
        rq_rng rng = rq_rng_seeded(test_seed());
        uint64_t now_us = 10;
        roster nodes;
        (void) state;
        start_healthy(&nodes);
        for (uint64_t i = SHORT_OR(2000, test_rounds(50000, 50000000)); i > 0; i--)
                run_request(&rng, &nodes, &now_us);
}

static void test_lineage(void **state) {
        lineage_vote own = { { { { 1 } }, 10 }, true, 0 }, foreign = { { { { 2 } }, 20 }, true, 0 },
                     unready = { foreign.identity, false, 0 }, copy = { { { { 1 } }, 11 }, true, 0 },
                     recovered = { { { { 1 } }, 12 }, true, 0 };
        char token[LINEAGE_TOKEN_BYTES];
        lineage l = {0}, chosen = { .own.cluster = own.identity.cluster };
        (void) state;
        assert_false(lineage_elect(&l, (const lineage_vote[]) { foreign, own }, 2));
        assert_false(lineage_elect(&chosen, &foreign, 1));
        assert_true(lineage_elect(&chosen, (const lineage_vote[]) { foreign, own, foreign }, 3));
        assert_int_equal(chosen.own.epoch, 10);
        assert_true(lineage_elect(&l, (const lineage_vote[]) { unready, unready, own }, 3));
        assert_int_equal(lineage_judge(&l, &foreign, false), LINEAGE_OTHER_CLUSTER);

        lineage_note_token(&l, 1, rq_bytes_text("000000000000000a.9"));
        lineage_note_token(&l, 1, rq_bytes_text("000000000000000a.8"));
        lineage_note_token(&l, 1, rq_bytes_text("000000000000000b.99"));
        assert_true(lineage_min_index(&l, 1, (rq_bytes) {0}, token) > 0);
        assert_string_equal(token, "000000000000000a.9");
        lineage_note_token(&l, 0, rq_bytes_text("000000000000000a.20"));
        assert_true(lineage_min_index(&l, 2, (rq_bytes) {0}, token) > 0);
        assert_string_equal(token, "000000000000000a.0");

        assert_int_equal(lineage_judge(&l, &copy, true), LINEAGE_OTHER_EPOCH);
        assert_int_equal(lineage_judge(&l, &copy, false), LINEAGE_OTHER_EPOCH);
        assert_int_equal(lineage_judge(&l, &(lineage_vote) { recovered.identity, false, 0 }, false),
                         LINEAGE_OTHER_EPOCH);
        assert_int_equal(lineage_judge(&l, &recovered, false), LINEAGE_NEW_EPOCH);
        assert_int_equal(positions_get(&l.positions, 1), 0);
        assert_int_equal(lineage_judge(&l, &own, false), LINEAGE_OTHER_EPOCH);
}

static lineage_verdict judge_in(lineage *l, lineage_vote *node, uint64_t epoch, bool own_is_served) {
        node->identity.epoch = epoch;
        return lineage_judge(l, node, own_is_served);
}

static void test_a_copy_is_followed_only_when_the_cluster_joins_it(void **state) {
        const lineage_vote first = { { { { 1 } }, 10 }, true, 0 };
        lineage_vote nodes[] = { first, first, first };
        lineage l = {0};
        (void) state;
        assert_true(lineage_elect(&l, nodes, 3));
        for (size_t i = 0; i < 3; i++)
                assert_int_equal(judge_in(&l, &nodes[i], 10, true), LINEAGE_OWN);
        for (size_t i = 0; i < 2; i++) { /* they leave a cluster that is still served, which then has an outage */
                assert_int_equal(judge_in(&l, &nodes[i], 11, true), LINEAGE_OTHER_EPOCH);
                assert_int_equal(judge_in(&l, &nodes[i], 11, false), LINEAGE_OTHER_EPOCH);
        }
        assert_int_equal(judge_in(&l, &nodes[2], 11, false), LINEAGE_NEW_EPOCH);
        assert_int_equal(judge_in(&l, &nodes[0], 11, true), LINEAGE_OWN);
        assert_int_equal(judge_in(&l, &nodes[0], 10, false), LINEAGE_OTHER_EPOCH); /* an old copy of its disk */
}

static void test_positions_never_fall(void **state) {
        enum { COUNT = 2 * POSITIONS_MAX };
        const uint64_t scatter = UINT64_C(0x9e3779b97f4a7c15);
        static positions p;
        (void) state;
        for (uint64_t i = 1; i <= COUNT; i++) {
                positions_raise(&p, i * scatter, i);
                assert_int_equal(positions_get(&p, 0), i > POSITIONS_MAX ? i - POSITIONS_MAX : 0);
        }
        for (uint64_t i = 1; i <= COUNT; i++) {
                positions_raise(&p, i * scatter, 1);
                assert_int_equal(positions_get(&p, i * scatter), i > POSITIONS_MAX ? i : POSITIONS_MAX);
        }
        assert_int_equal(p.highest, COUNT);
        positions_clear(&p);
        assert_int_equal(positions_get(&p, COUNT * scatter), 0);
}

static void test_a_database_forgets_only_its_own_routes(void **state) {
        enum { BUSY = 1, CALM = 2, LATE = 3, FIRST = 10 };
        affinity a;
        affinity_mark found;
        (void) state;
        for (affinity_mark mark = AFFINITY_OPEN; mark <= AFFINITY_LOST; mark++) {
                affinity_init(&a);
                assert_int_equal(affinity_put(&a, CALM, 1, 7, mark), RQ_OK);
                for (uint64_t key = FIRST; key < 2 * a.live.shares.limit; key++)
                        assert_int_equal(affinity_put(&a, BUSY, key, 8, mark), RQ_OK);
                assert_int_equal(affinity_put(&a, LATE, 2, 9, mark), RQ_OK);
                assert_int_equal(affinity_put(&a, BUSY, 3, 8, mark), RQ_OK);
                assert_int_equal(affinity_get(&a, FIRST, NULL), NODE_ANY);
                assert_int_equal(affinity_get(&a, 1, &found), 7);
                assert_int_equal(found, mark);
                assert_int_equal(affinity_get(&a, 2, NULL), 9);
                assert_int_equal(a.entries.count, a.live.shares.limit + 1);
                affinity_done(&a);
        }
}

static void test_a_name_counts_only_with_accepted_credentials(void **state) {
        enum { CALM = 1, ADDRESS = 5, OTHER_ADDRESS = 6 };
        const rq_bytes token = rq_bytes_text("Bearer a"), guess = rq_bytes_text("Bearer b");
        quota memory;
        quota_hold holds[100] = {0};
        tenants t = { .memory = &memory };
        (void) state;
        quota_init(&memory, RESOURCE_PROXY_MEMORY, 0);
        assert_int_not_equal(tenants_owner(&t, CALM, token, ADDRESS), CALM);
        tenants_accept(&t, CALM, token);
        assert_int_equal(tenants_owner(&t, CALM, token, OTHER_ADDRESS), CALM);
        assert_int_not_equal(tenants_owner(&t, CALM, guess, ADDRESS), CALM);
        assert_int_not_equal(tenants_owner(&t, CALM + 1, token, ADDRESS), CALM + 1);

        /* A new database avoids the share that another one uses, and invented names get no further shares. */
        const uint64_t first = tenants_owner(&t, 100, guess, ADDRESS);
        quota_charge(&memory, &holds[0], first, 1);
        const uint64_t second = tenants_owner(&t, 101, guess, ADDRESS);
        assert_int_not_equal(first, second);
        assert_int_equal(tenants_owner(&t, 100, guess, ADDRESS), first);
        for (size_t i = 1; i < 100; i++) {
                const uint64_t owner = tenants_owner(&t, 200 + i, guess, ADDRESS);
                assert_true(owner == first || owner == second);
                quota_charge(&memory, &holds[i], owner, 1);
        }
        assert_int_equal(quota_held(&memory, tenants_owner(&t, 100, guess, OTHER_ADDRESS)), 0);

        for (uint64_t i = 0; i < 1000; i++)
                tenants_accept(&t, CALM + 1, rq_bytes_of(&i, sizeof i));
        assert_int_equal(tenants_owner(&t, CALM, token, ADDRESS), CALM);
        tenants_refuse(&t, CALM, token);
        assert_int_not_equal(tenants_owner(&t, CALM, token, ADDRESS), CALM);
        for (uint64_t database = 0; database < 2 * TENANTS_MAX; database++)
                tenants_accept(&t, database, token);
        assert_in_range(t.known.count, 1, TENANTS_MAX);
        for (size_t i = 0; i < 100; i++)
                quota_release(&holds[i]);
        tenants_done(&t);
        quota_done(&memory);
}

static void test_a_lost_transaction_outlasts_other_entries(void **state) {
        affinity a;
        affinity_mark mark;
        (void) state;
        affinity_init(&a);
        assert_int_equal(affinity_put(&a, 0, 1, 7, AFFINITY_LOST), RQ_OK);
        assert_int_equal(affinity_put(&a, 0, 1, 7, AFFINITY_OPEN), RQ_OK);
        for (uint64_t key = 2; key < 2 * a.live.shares.limit; key++) {
                assert_int_equal(affinity_put(&a, 0, key, 8, AFFINITY_OPEN), RQ_OK);
                assert_int_equal(affinity_get(&a, 2, NULL), 8);
        }
        assert_int_equal(affinity_get(&a, 3, NULL), NODE_ANY);
        assert_int_equal(affinity_get(&a, 1, &mark), 7);
        assert_int_equal(mark, AFFINITY_LOST);
        assert_int_equal(a.entries.count, a.live.shares.limit + 1);
        affinity_done(&a);
}

/* It releases its partner too. */
static void end_with_partner(holding *h, const holding_loss *loss) {
        (void) loss;
        holding_release(h->arg);
}

static void test_a_refusal_ends_what_its_credential_held_before(void **state) {
        static const holding_kind reading = { .end = end_with_partner, .needs_query = true },
                                  copying = { .end = end_with_partner };
        holding first = {0}, partner = {0}, backup = {0}, later = {0}, other = {0}, none = {0};
        holdings all;
        quota memory;
        (void) state;
        quota_init(&memory, RESOURCE_PROXY_MEMORY, 0);
        holdings_init(&all, &memory);
        holder by = { .all = &all, .target = rq_bytes_text("/databases/shop/db/query"), .accepted_us = 1,
                      .fields = rq_bytes_text("Accept: */*\r\nAuthorization: Bearer a\r\n") };
        holding_take(&first, &reading, &partner, &by);
        holding_take(&partner, &reading, &none, &by);
        by.target = rq_bytes_text("/databases/shop/db/backup?fmt=sql");
        holding_take(&backup, &copying, &none, &by);
        credential *c = first.of;
        c->check_us = 2;
        by.accepted_us = 3;
        holding_take(&later, &reading, &none, &by);
        by.target = rq_bytes_text("/databases/blog");
        holding_take(&other, &reading, &none, &by);
        assert_int_equal(all.credentials.count, 2);
        assert_true(rq_bytes_equal(rq_buf_bytes(&c->fields), rq_bytes_text("Authorization: Bearer a\r\n")));

        credential_end_check(c, &(holding_loss) { .status = 401, .error = ERROR_FORBIDDEN }, 0);
        assert_true(first.kind == NULL && partner.kind == NULL && backup.kind != NULL && later.kind != NULL);
        assert_int_equal(c->expires_us, 0);
        c->check_us = 4;
        credential_end_check(c, &(holding_loss) { .status = 401, .error = ERROR_UNAUTHORIZED }, 0);
        assert_int_equal(all.credentials.count, 1);

        other.database = 7;
        for (uint64_t database = 6; database <= 8; database++) {
                assert_non_null(other.kind);
                other.of->check_us = 5;
                credential_end_check(other.of, NULL, database);
        }
        assert_int_equal(memory.used, 0);
        holdings_done(&all);
        quota_done(&memory);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_choice), cmocka_unit_test(test_an_election_loses_no_follower),
                cmocka_unit_test(test_verdicts),
                cmocka_unit_test(test_damage_and_lost_history_lead_to_each_node_once),
                cmocka_unit_test(test_damage_waits_for_nodes_that_may_return),
                cmocka_unit_test(test_random_faults), cmocka_unit_test(test_lineage),
                cmocka_unit_test(test_the_refusal_of_a_stream_is_never_delivered),
                cmocka_unit_test(test_a_copy_is_followed_only_when_the_cluster_joins_it),
                cmocka_unit_test(test_positions_never_fall),
                cmocka_unit_test(test_a_database_forgets_only_its_own_routes),
                cmocka_unit_test(test_a_name_counts_only_with_accepted_credentials),
                cmocka_unit_test(test_a_lost_transaction_outlasts_other_entries),
                cmocka_unit_test(test_a_refusal_ends_what_its_credential_held_before),
        };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
