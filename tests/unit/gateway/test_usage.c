/* Counts by database and user, and the choice of the databases that have metrics of their own. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "core/usage.h"

enum { DATABASES = 10000, SECOND_US = 1000 * 1000 };

static void add_databases(usage_table *t, uint64_t count) {
        usage_init(t);
        for (uint64_t number = 1; number <= count; number++) {
                database_name name;
                (void) snprintf(name.text, sizeof name.text, "d%u", (unsigned) number);
                usage_add_database(t, number, &name);
        }
}

static void request(usage_table *t, uint64_t number, uint64_t ms) {
        usage_add(usage_of(t, number), (rq_bytes) {0}, &(usage_counts) { .requests = 1, .ns = ms * 1000 * 1000 });
}

static bool lists(const database_usage *const *listed, uint64_t number) {
        for (size_t i = 0; i < USAGE_LISTED_MAX; i++)
                if (listed[i]->number == number)
                        return true;
        return false;
}

/* A monitoring system adds up the increases of the series that two consecutive scrapes have. */
static void the_series_are_bounded_and_lose_nothing(void **state) {
        static uint64_t before[DATABASES + 1], scrape_of[DATABASES + 1];
        const database_usage *listed[USAGE_LISTED_MAX];
        uint64_t sent = 0, increases = 0;
        usage_table t;
        (void) state;
        add_databases(&t, DATABASES);
        for (uint64_t scrape = 2; scrape < 12; scrape++) {
                const uint64_t busiest = 900 * scrape % DATABASES;
                for (uint64_t number = scrape; number <= DATABASES; number += 7, sent++)
                        request(&t, number, number % 5);
                request(&t, busiest, 60000);
                sent++;
                assert_int_equal(usage_rank(&t, scrape * 600 * SECOND_US, listed), USAGE_LISTED_MAX);
                assert_int_equal(listed[0]->number, busiest);
                for (size_t i = 0; i < USAGE_LISTED_MAX; i++) {
                        const uint64_t number = listed[i]->number;
                        increases += scrape_of[number] == scrape - 1 ? listed[i]->counts.requests - before[number] : 0;
                        before[number] = listed[i]->counts.requests;
                        scrape_of[number] = scrape;
                }
        }
        assert_int_equal(increases + t.unlisted.requests, sent);
        usage_done(&t);
}

static void a_slightly_busier_database_displaces_none(void **state) {
        const database_usage *listed[USAGE_LISTED_MAX];
        const uint64_t newcomer = USAGE_LISTED_MAX + 1;
        usage_table t;
        (void) state;
        add_databases(&t, newcomer);
        for (uint64_t number = 1; number < newcomer; number++)
                request(&t, number, 100);
        (void) usage_rank(&t, SECOND_US, listed);
        request(&t, newcomer, 150);
        (void) usage_rank(&t, 2 * SECOND_US, listed);
        assert_false(lists(listed, newcomer));
        request(&t, newcomer, 150);
        (void) usage_rank(&t, 3 * SECOND_US, listed);
        assert_true(lists(listed, newcomer));
        usage_done(&t);
}

static void a_name_has_one_series(void **state) {
        const database_usage *listed[USAGE_LISTED_MAX];
        usage_table t;
        (void) state;
        add_databases(&t, 2);
        usage_add_database(&t, 9, &(database_name) { "d1" });
        assert_null(usage_of(&t, 1));
        usage_remove_database(&t, 2);
        assert_int_equal(usage_rank(&t, SECOND_US, listed), 2);
        usage_done(&t);
}

static void further_users_count_together(void **state) {
        char name[16];
        usage_table t;
        (void) state;
        usage_init(&t);
        database_usage *d = usage_of(&t, DEFAULT_DATABASE);
        for (unsigned i = 0; i < 2 * (USAGE_USERS_MAX + 3); i++) {
                (void) snprintf(name, sizeof name, "u%u", i / 2);
                usage_add(d, rq_bytes_text(name), &(usage_counts) { .requests = 1 });
        }
        for (const user_usage *u = d->users; u != NULL; u = u->next)
                assert_int_equal(u->counts.requests, 2);
        assert_int_equal(d->other_users.requests, 6);
        usage_forget_users(d);
        assert_null(d->users);
        assert_int_equal(d->counts.requests, 2 * (USAGE_USERS_MAX + 3));
        usage_done(&t);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(the_series_are_bounded_and_lose_nothing),
                cmocka_unit_test(a_slightly_busier_database_displaces_none),
                cmocka_unit_test(a_name_has_one_series),
                cmocka_unit_test(further_users_count_together),
        };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
