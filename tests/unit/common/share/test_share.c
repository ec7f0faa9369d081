/* Quotas and fair queues: examples, and random operations against arrays. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#include "base/rng.h"
#include "seed.h"
#include "share/fair_queue.h"
#include "share/quota.h"

enum { OWNERS = 6, HOLDS = 40 };

/* Takes single units until the owner is refused. */
static uint64_t exhaust(quota *q, quota_hold *hold, uint64_t owner) {
        while (quota_take(q, hold, owner, hold->amount + 1))
                ;
        return hold->amount;
}

static void test_neighbors_halve_the_reserve(void **state) {
        static const uint64_t expected[] = { 64, 8, 4, 2, 1, 1, 0 };
        quota_hold holds[7] = {0};
        quota q;
        (void) state;
        quota_init(&q, RESOURCE_REQUESTS, 64);
        assert_int_equal(q.reserve, 16);
        for (size_t i = 0; i < 7; i++)
                assert_int_equal(exhaust(&q, &holds[i], i), expected[i]);
        assert_int_equal(q.refusals, 7);
        for (size_t i = 1; i < 7; i++)
                quota_release(&holds[i]);
        assert_int_equal(exhaust(&q, &holds[0], 0), 64);
        quota_release(&holds[0]);
        quota_done(&q);
}

static void test_a_limit_of_one_has_a_reserve(void **state) {
        quota_hold holds[4] = {0};
        quota q;
        (void) state;
        quota_init(&q, RESOURCE_REQUESTS, 1);
        for (size_t i = 0; i < 4; i++)
                assert_int_equal(exhaust(&q, &holds[i], i), 1);
        for (size_t i = 0; i < 4; i++)
                quota_release(&holds[i]);
        quota_done(&q);
}

static void test_an_overdraft_costs_neighbors_nothing(void **state) {
        quota_hold greedy = {0}, neighbor = {0};
        uint64_t owner = 0;
        quota q;
        (void) state;
        quota_init(&q, RESOURCE_REQUESTS, 64);
        quota_charge(&q, &greedy, 7, 1000);
        assert_false(quota_allows(&q, 7, 0));
        assert_int_equal(exhaust(&q, &neighbor, 8), 8);
        assert_true(quota_take(&q, &greedy, 7, 999));
        assert_int_equal(q.used, 1007);
        assert_int_equal(quota_largest(&q, &owner), 999);
        assert_int_equal(owner, 7);
        quota_release(&greedy);
        quota_release(&neighbor);
        quota_done(&q);
}

static void test_a_summary_has_the_largest_holders(void **state) {
        quota_hold holds[20] = {0}, refused = {0};
        quota_summary s;
        quota q;
        (void) state;
        quota_init(&q, RESOURCE_REQUESTS, 1000);
        for (uint64_t i = 0; i < 20; i++)
                quota_charge(&q, &holds[i], i * 7 % 20, i * 7 % 20 + 1);
        assert_false(quota_take(&q, &refused, 3, 1001));
        quota_summarize(&q, &s);
        assert_true(s.used == 210 && s.refusals == 1 && s.holder_count == QUOTA_HOLDERS_MAX);
        for (uint64_t i = 0; i < QUOTA_HOLDERS_MAX; i++)
                assert_true(s.holders[i].owner == 19 - i && s.holders[i].held == 20 - i);
        for (size_t i = 1; i < 20; i++)
                quota_release(&holds[i]);
        quota_summarize(&q, &s);
        assert_true(s.holder_count == 1 && s.holders[0].owner == 0); /* not the most recent one, which is empty */
        quota_release(&holds[0]);
        quota_done(&q);
}

static void test_refusals(void **state) {
        char text[QUOTA_REFUSAL_BYTES];
        quota_hold own = {0}, neighbor = {0};
        quota q;
        (void) state;
        quota_init(&q, RESOURCE_REQUESTS, 2);
        quota_charge(&q, &own, 0, 2);
        assert_string_equal(quota_refusal(&q, 0, (rq_bytes) {0}, text), RESOURCE_BUSY_TEXT);
        quota_charge(&q, &neighbor, 1, 1);
        assert_string_equal(quota_refusal(&q, 0, (rq_bytes) {0}, text),
                            RESOURCE_BUSY_TEXT " (database default has used up its share of concurrent requests, "
                                               "limit 2, -max-inflight; send fewer at once)");
        assert_string_equal(quota_refusal(&q, 1, rq_bytes_text("calm"), text),
                            RESOURCE_BUSY_TEXT " (database calm has only a reserve while other clients use up "
                                               "concurrent requests, limit 2, -max-inflight; try again later, or tell "
                                               "the operator)");
        quota_release(&own);
        quota_release(&neighbor);
        quota_done(&q);

        char longest[64] = {0};
        memset(longest, 'n', 63);
        for (resource_id id = 0; id < RESOURCE_COUNT; id++) {
                quota_init(&q, id, UINT32_MAX);
                (void) quota_refusal(&q, 1, rq_bytes_text(longest), text);
                assert_non_null(strstr(text, longest));
                assert_non_null(strstr(text, resource_table[id].remedy));
                assert_int_equal(text[strlen(text) - 1], ')');
                quota_done(&q);
        }
}

/* The rule as the manual states it. */
static bool model_allows(const quota *q, const uint64_t held[OWNERS], uint64_t owner, uint64_t more) {
        uint64_t total = more;
        for (size_t i = 0; i < OWNERS; i++)
                total += held[i];
        if (total <= q->limit)
                return true;
        if (held[owner] + more > q->limit || total > q->limit + q->reserve)
                return false;
        return held[owner] + more - 1 <= q->limit + q->reserve - total;
}

static void test_random_holds(void **state) {
        rq_rng rng = rq_rng_seeded(test_seed());
        (void) state;
        for (uint64_t round = 0; round < test_rounds(100, 5000); round++) {
                quota_hold holds[HOLDS] = {0};
                uint64_t held[OWNERS] = {0}, owners[HOLDS] = {0};
                quota q;
                quota_init(&q, RESOURCE_REQUESTS, 1 + rq_rng_below(&rng, 200));
                for (int step = 0; step < 500; step++) {
                        const uint64_t i = rq_rng_below(&rng, HOLDS), before = holds[i].amount,
                                       owner = rq_rng_below(&rng, 3) ? owners[i] : rq_rng_below(&rng, OWNERS),
                                       amount = rq_rng_below(&rng, 1 + rq_rng_below(&rng, 30));
                        held[owners[i]] -= before;
                        const bool shrinks = amount == 0 || (owner == owners[i] && amount <= before),
                                   expected = shrinks || model_allows(&q, held, owner, amount);
                        assert_int_equal(quota_take(&q, &holds[i], owner, amount), expected);
                        assert_int_equal(holds[i].amount, expected ? amount : before);
                        owners[i] = expected ? owner : owners[i];
                        held[owners[i]] += holds[i].amount;
                        for (uint64_t o = 0; o < OWNERS; o++)
                                assert_int_equal(quota_held(&q, o), held[o]);
                        assert_true(q.used <= q.limit + q.reserve);
                }
                for (size_t i = 0; i < HOLDS; i++)
                        quota_release(&holds[i]);
                quota_done(&q);
        }
}

typedef struct item {
        fair_entry entry;
        uint64_t owner, arrival; /* arrival: 0 if it is not queued */
} item;

static bool is_unblocked(void *blocked, fair_entry *oldest) {
        return RQ_LIST_ENTRY(oldest, item, entry)->owner != *(const uint64_t *) blocked;
}

static bool has_items(const item items[HOLDS], uint64_t owner) {
        for (size_t i = 0; i < HOLDS; i++)
                if (items[i].arrival != 0 && items[i].owner == owner)
                        return true;
        return false;
}

/* The oldest item of the owner that has waited longest since it arrived or was served. */
static item *model_next(item items[HOLDS], const uint64_t since[OWNERS], uint64_t blocked) {
        item *next = NULL;
        for (item *it = items; it < items + HOLDS; it++)
                if (it->arrival != 0 && it->owner != blocked &&
                    (next == NULL || since[it->owner] < since[next->owner] ||
                     (it->owner == next->owner && it->arrival < next->arrival)))
                        next = it;
        return next;
}

static void test_random_queue(void **state) {
        rq_rng rng = rq_rng_seeded(test_seed());
        item items[HOLDS] = {0};
        uint64_t since[OWNERS] = {0};
        fair_queue q;
        (void) state;
        fair_queue_init(&q);
        for (uint64_t now = 1; now < test_rounds(20000, 1000000); now++) {
                item *it = &items[rq_rng_below(&rng, HOLDS)];
                if (rq_rng_below(&rng, 5) < 2) {
                        uint64_t blocked = rq_rng_below(&rng, 2ULL * OWNERS);
                        item *next = model_next(items, since, blocked);
                        assert_ptr_equal(fair_queue_pop(&q, is_unblocked, &blocked), next);
                        if (next != NULL) {
                                next->arrival = 0;
                                since[next->owner] = now;
                        }
                } else if (it->arrival != 0) {
                        fair_queue_remove(&q, &it->entry);
                        it->arrival = 0;
                } else {
                        it->owner = rq_rng_below(&rng, 1 + rq_rng_below(&rng, OWNERS));
                        since[it->owner] = has_items(items, it->owner) ? since[it->owner] : now;
                        it->arrival = now;
                        fair_queue_push(&q, &it->entry, it->owner);
                }
                size_t walked = 0, queued = 0;
                for (fair_entry *e = NULL; (e = fair_queue_next(&q, e)) != NULL; walked++)
                        assert_int_not_equal(RQ_LIST_ENTRY(e, item, entry)->arrival, 0);
                for (size_t i = 0; i < HOLDS; i++)
                        queued += items[i].arrival != 0;
                assert_int_equal(walked, queued);
                assert_int_equal(q.count, queued);
        }
        for (size_t i = 0; i < HOLDS; i++)
                fair_queue_remove(&q, &items[i].entry);
        fair_queue_done(&q);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_neighbors_halve_the_reserve),
                cmocka_unit_test(test_a_limit_of_one_has_a_reserve),
                cmocka_unit_test(test_an_overdraft_costs_neighbors_nothing),
                cmocka_unit_test(test_a_summary_has_the_largest_holders),
                cmocka_unit_test(test_refusals),
                cmocka_unit_test(test_random_holds),
                cmocka_unit_test(test_random_queue),
        };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
