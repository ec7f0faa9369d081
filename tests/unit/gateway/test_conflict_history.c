/* When transactions fall back to the write lock. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/rng.h"
#include "core/conflict_history.h"
#include "seed.h"

static bool takes_lock(conflict_history *h, const transaction_run *run) {
        return conflict_history_advise(h, run).takes_lock;
}

/* Waves of `clients` transactions begin together. Of those without the lock, every n-th conflicts. */
static void count_outcomes(unsigned clients, unsigned nth, unsigned total, unsigned *ret_locked,
                           unsigned *ret_conflicts) {
        conflict_history h = {0};
        *ret_locked = *ret_conflicts = 0;
        for (unsigned begun = 0, unlocked = 0; begun < total; begun += clients) {
                transaction_run run = { .shape = 7, .begun_us = begun, .is_concurrent = true };
                unsigned wave = 0;
                for (run.statement = 100 + begun; run.statement < 100 + begun + clients; run.statement++)
                        ++*(takes_lock(&h, &run) ? ret_locked : &wave);
                assert_false(takes_lock(&h, &(transaction_run) { 8, 9, begun, true, 0 }));
                for (; wave > 0; wave--, run.statement--) {
                        const bool conflicts = ++unlocked % nth == 0;
                        *ret_conflicts += conflicts;
                        run.reads = 7;
                        conflict_history_note(&h, &run, conflicts, begun + clients);
                }
        }
}

/* `victims` transactions always conflict, side by side, while many others of their shape commit. Returns the attempt
 * at which the first of them gets the lock. */
static unsigned attempts_until_locked(uint32_t victims, unsigned took_us, bool repeats_values) {
        conflict_history h = {0};
        uint64_t now_us = 1;
        for (unsigned attempt = 1; attempt < 10; attempt++) {
                transaction_run victim = { 7, repeats_values ? 50 : 50 + attempt * victims, now_us, true, 0 };
                if (takes_lock(&h, &victim))
                        return attempt;
                now_us += took_us;
                for (uint32_t i = 0; i < victims; i++, victim.statement++) {
                        victim.reads = 500 + attempt * victims + i;
                        conflict_history_note(&h, &victim, true, now_us);
                }
                for (uint32_t i = 0; i < 2 * CONFLICT_COST; i++) { /* during its pause */
                        const transaction_run other = { 7, 1000 + i, now_us, true, 0 };
                        if (!takes_lock(&h, &other))
                                conflict_history_note(&h, &other, false, now_us + 100);
                }
                now_us += 200;
        }
        return 0;
}

static void test_no_transaction_starves(void **state) {
        (void) state;
        assert_int_equal(attempts_until_locked(1, 100, true), CONFLICT_STREAK + 1);
        assert_int_equal(attempts_until_locked(1, 10000, false), CONFLICT_STREAK + 1);
        assert_int_equal(attempts_until_locked(3, 100, true), CONFLICT_CROWDED_STREAK + 1);
        assert_int_equal(attempts_until_locked(3, 10000, false), CONFLICT_CROWDED_STREAK + 1);
}

static void test_a_hot_row_takes_the_lock_and_rare_conflicts_cost_nothing(void **state) {
        unsigned locked, conflicts;
        (void) state;
        for (unsigned clients = 1; clients <= 256; clients *= 4) {
                count_outcomes(clients, 1, 50000, &locked, &conflicts);
                assert_true(conflicts < 50000 / 25);
                count_outcomes(clients, 100, 50000, &locked, &conflicts);
                assert_int_equal(locked, 0);
        }
}

static void test_a_slow_shape_is_remembered_until_it_is_given_up(void **state) {
        conflict_history h = {0};
        const transaction_run run = { 7, 8, 100, false, 0 }, later = { 7, 8, 1 + CONFLICT_SLOW_US, false, 0 };
        (void) state;
        conflict_history_note_slow(&h, run.shape, 1);
        assert_true(conflict_history_advise(&h, &run).is_slow);
        assert_false(conflict_history_advise(&h, &(transaction_run) { 6, 8, 100, false, 0 }).is_slow);
        assert_false(conflict_history_advise(&h, &later).is_slow);
        conflict_history_note(&h, &run, true, 200);
        conflict_history_give_up(&h, &run);
        conflict_history_note(&h, &(transaction_run) { 7, 8, 300, false, 0 }, true, 400);
        const conflict_advice advice = conflict_history_advise(&h, &(transaction_run) { 7, 8, 500, false, 0 });
        assert_false(advice.is_slow || advice.takes_lock);
}

/* --- a model of a shop ------------------------------------------------------------------ */

enum { CLIENTS_MAX = 12, LINES_MAX = 4, PRODUCTS_MAX = 5000, CHECKOUTS = 10000, TRIES = 10 };

/* The values in a checkout's first statement. */
typedef enum first_values { OF_A_PRODUCT, ALWAYS_THE_SAME, NEVER_THE_SAME, FIRST_VALUES } first_values;

typedef struct workload {
        unsigned clients, products, line_us;
        first_values first;
} workload;

typedef struct client {
        bool is_running, has_lock;
        uint64_t until_us; /* of its pause or run */
        uint64_t snapshot_us;
        unsigned attempt, line_count, products[LINES_MAX];
        transaction_run run;
} client;

typedef struct shop {
        workload load;
        bool falls_back;
        rq_rng random;
        conflict_history history;
        unsigned commits, most_attempts;
        uint64_t now_us, unlocked_us, sold_us[PRODUCTS_MAX];
        client clients[CLIENTS_MAX];
} shop;

static unsigned below(shop *s, unsigned limit) { return (unsigned) rq_rng_below(&s->random, limit); }

/* The lock's holder starts when all earlier runs have ended, and all later ones wait for it. */
static void begin(shop *s, client *c) {
        if (c->attempt++ == 0) {
                c->line_count = 1 + below(s, LINES_MAX);
                for (unsigned i = 0; i < c->line_count; i++)
                        c->products[i] = below(s, s->load.products);
        }
        const uint32_t values[FIRST_VALUES] = { c->products[0], 0, below(s, UINT32_MAX / 2) };
        c->run = (transaction_run) { 7, 100 + values[s->load.first], s->now_us, true, 7 };
        for (unsigned i = 0; i < c->line_count; i++)
                c->run.reads = c->run.reads * 40503 + c->products[i];
        c->has_lock = s->falls_back && takes_lock(&s->history, &c->run);
        c->snapshot_us = s->now_us > s->unlocked_us ? s->now_us : s->unlocked_us;
        for (const client *other = s->clients; c->has_lock && other < s->clients + s->load.clients; other++)
                if (other->is_running && other->until_us > c->snapshot_us)
                        c->snapshot_us = other->until_us;
        c->is_running = true;
        c->until_us = c->snapshot_us + (uint64_t) c->line_count * s->load.line_us + below(s, s->load.line_us / 10);
        s->unlocked_us = c->has_lock ? c->until_us : s->unlocked_us;
}

static void commit(shop *s, client *c) {
        bool conflicts = false;
        for (unsigned i = 0; i < c->line_count; i++)
                conflicts |= s->sold_us[c->products[i]] > c->snapshot_us;
        assert_false(conflicts && c->has_lock);
        if (s->falls_back && !c->has_lock)
                conflict_history_note(&s->history, &c->run, conflicts, s->now_us);
        c->is_running = false;
        c->until_us = s->now_us + (conflicts ? below(s, 5000U << (c->attempt < TRIES ? c->attempt : TRIES)) : 0);
        if (conflicts)
                return;
        for (unsigned i = 0; i < c->line_count; i++)
                s->sold_us[c->products[i]] = s->now_us;
        s->most_attempts = c->attempt > s->most_attempts ? c->attempt : s->most_attempts;
        s->commits++;
        c->attempt = 0;
}

/* Returns the checkouts per second. */
static double run_shop(workload load, bool falls_back, unsigned *ret_most_attempts) {
        static shop s;
        s = (shop) { .load = load, .falls_back = falls_back, .random = rq_rng_seeded(test_seed()) };
        while (s.commits < CHECKOUTS) {
                client *next = s.clients;
                for (client *c = s.clients; c < s.clients + load.clients; c++)
                        next = c->until_us < next->until_us ? c : next;
                s.now_us = next->until_us;
                (next->is_running ? commit : begin)(&s, next);
        }
        *ret_most_attempts = s.most_attempts;
        return CHECKOUTS * 1e6 / (double) s.now_us;
}

/* Without the fallback, some checkouts need hundreds of attempts. */
static void check_shop(workload load) {
        unsigned attempts, attempts_without;
        const double share = run_shop(load, true, &attempts) / run_shop(load, false, &attempts_without);
        const bool is_usual = load.products >= 1000 || (load.products == 200 && load.first == OF_A_PRODUCT);
        if (attempts > TRIES || share < (is_usual ? 0.85 : 0.5))
                fail_msg("%u clients, %u products, %u us per line, first values %d: %u attempts, %.2f of the rate",
                         load.clients, load.products, load.line_us, load.first, attempts, share);
}

static void test_a_shop_keeps_its_rate_and_needs_at_most_ten_tries(void **state) {
        static const unsigned products[] = { 1, 3, 10, 30, 60, 100, 200, 1000, PRODUCTS_MAX };
        rq_rng random = rq_rng_seeded(test_seed());
        (void) state;
        for (uint64_t round = 0; round < test_rounds(3, 30); round++)
                for (size_t i = 0; i < sizeof products / sizeof products[0]; i++)
                        check_shop((workload) { 2 + (unsigned) rq_rng_below(&random, CLIENTS_MAX - 1), products[i],
                                                2000 + (unsigned) rq_rng_below(&random, 30000),
                                                (first_values) rq_rng_below(&random, FIRST_VALUES) });
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_no_transaction_starves),
                cmocka_unit_test(test_a_hot_row_takes_the_lock_and_rare_conflicts_cost_nothing),
                cmocka_unit_test(test_a_slow_shape_is_remembered_until_it_is_given_up),
                cmocka_unit_test(test_a_shop_keeps_its_rate_and_needs_at_most_ten_tries),
        };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
