/* The parts of access control: Basic credentials, the cache, and what slows guessing. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <cmocka.h>

#include "api/endpoints.h"
#include "core/access_cache.h"
#include "core/attempts.h"
#include "core/basic_auth.h"

static void expect_credentials(const char *header, const char *user, const char *password) {
        basic_auth auth;
        bool parsed = basic_auth_parse(rq_bytes_text(header), &auth);
        if (user == NULL) {
                assert_false(parsed);
                return;
        }
        assert_true(parsed);
        assert_true(rq_bytes_equal(auth.user, rq_bytes_text(user)));
        assert_true(rq_bytes_equal(auth.password, rq_bytes_text(password)));
}

static void test_credentials(void **state) {
        (void) state;
        expect_credentials("Basic Ym9iOnMzY3JldA==", "bob", "s3cret");
        expect_credentials("basic  Ym9iOnMzY3JldA== ", "bob", "s3cret");
        expect_credentials("BASIC Ym9iOnMzY3JldA", "bob", "s3cret");
        expect_credentials("Basic Ym9iOg==", "bob", "");
        expect_credentials("Basic OnA=", "", "p");
        expect_credentials("Basic Ym9iOmE6Yg==", "bob", "a:b");
        expect_credentials("Basic Ym9i", NULL, NULL); /* no colon */
        expect_credentials("Basic ", NULL, NULL);
        expect_credentials("Basic", NULL, NULL);
        expect_credentials("", NULL, NULL);
        expect_credentials("Bearer Ym9iOnMzY3JldA==", "bob", "s3cret");
        expect_credentials("bearer Ym9iOnMzY3JldA", "bob", "s3cret");
        expect_credentials("Basic Ym9iOv/+Pz5+", "bob", "\xff\xfe?>~"); /* both alphabets */
        expect_credentials("Bearer Ym9iOv_-Pz5-", "bob", "\xff\xfe?>~");
        expect_credentials("Bearer eyJhbGciOiJFZERTQSJ9.e30.c2ln", NULL, NULL);
        expect_credentials("Basic Ym9iOnMzY3JldA===", NULL, NULL);
        expect_credentials("Basic Ym9i!nMzY3JldA==", NULL, NULL);
        expect_credentials("Basic Y", NULL, NULL);
}

static void test_long_credentials(void **state) {
        char header[2048] = "Basic ";
        (void) state;
        memset(header + 6, 'O', 1024); /* "9" "8" ... no colon needed: too long comes first */
        expect_credentials(header, NULL, NULL);
        memset(header + 6, 'O', 1400);
        expect_credentials(header, NULL, NULL);
}

static void test_cache(void **state) {
        access_cache *cache = calloc(1, sizeof *cache);
        uint32_t may = 0;
        (void) state;
        assert_false(access_cache_find(cache, (rq_hash128) {0}, &may)); /* an empty place is nobody's */
        access_cache_put(cache, (rq_hash128) { 7, 8 }, (access_owner) { 1, 3, "ann" });
        assert_true(access_cache_find(cache, (rq_hash128) { 7, 8 }, &may));
        assert_int_equal(may, 3);
        assert_false(access_cache_find(cache, (rq_hash128) { 7, 9 }, &may));
        access_cache_put(cache, (rq_hash128) { 7, 8 }, (access_owner) { 1, 4, "ann" });
        assert_true(access_cache_find(cache, (rq_hash128) { 7, 8 }, &may));
        assert_int_equal(may, 4);

        /* Strangers push out the longest unused, not who comes all the time. */
        for (uint64_t i = 1; i < 20; i++) {
                access_cache_put(cache, (rq_hash128) { 7 + i * ACCESS_CACHE_SETS, 1 },
                                 (access_owner) { 1, 1, "ann" });
                assert_true(access_cache_find(cache, (rq_hash128) { 7, 8 }, &may));
        }
        assert_false(access_cache_find(cache, (rq_hash128) { 7 + ACCESS_CACHE_SETS, 1 }, &may));
        access_cache_clear(cache);
        assert_false(access_cache_find(cache, (rq_hash128) { 7, 8 }, &may));
        free(cache);
}

/* The users have changed: who is as he was is served on, with what he may now. */
static void test_cache_keeps_whose_entry_stays(void **state) {
        access_cache *cache = calloc(1, sizeof *cache);
        const access_owner owners[] = { { .owner = 5, .may = 6, .name = "renewed" }, { .owner = 9, .may = 1 } };
        uint32_t may = 0;
        (void) state;
        access_cache_put(cache, (rq_hash128) { 7, 8 }, (access_owner) { 5, 3, "ann" });
        access_cache_put(cache, (rq_hash128) { 1, 1 }, (access_owner) { 4, 3, "ann" });
        access_cache_keep(cache, owners, 2);
        assert_true(access_cache_find(cache, (rq_hash128) { 7, 8 }, &may) && may == 6);
        assert_string_equal(access_cache_name(cache, (rq_hash128) { 7, 8 }), "renewed");
        assert_null(access_cache_name(cache, (rq_hash128) { 1, 1 }));
        assert_false(access_cache_find(cache, (rq_hash128) { 1, 1 }, &may));
        access_cache_keep(cache, NULL, 0);
        assert_false(access_cache_find(cache, (rq_hash128) { 7, 8 }, &may));
        free(cache);
}

static void test_attempts(void **state) {
        const attempts_rate rate = { .burst = 3, .interval_ms = 1000 };
        attempts *a = calloc(1, sizeof *a);
        uint64_t now_us = 1000000000;
        (void) state;
        for (int i = 0; i < 3; i++)
                assert_int_equal(attempts_take(a, 5, rate, now_us), 0);
        assert_int_equal(attempts_take(a, 5, rate, now_us), 1000);
        assert_int_equal(attempts_take(a, 6, rate, now_us), 0); /* another one is free */
        assert_int_equal(attempts_take(a, 5, rate, now_us + 400000), 600);
        assert_int_equal(attempts_take(a, 5, rate, now_us + 1000000), 0);
        assert_int_equal(attempts_take(a, 5, rate, now_us + 1000000), 1000);
        attempts_give_back(a, 5, rate);
        assert_int_equal(attempts_take(a, 5, rate, now_us + 1000000), 0);
        now_us += 60000000; /* and all is forgotten */
        for (int i = 0; i < 3; i++)
                assert_int_equal(attempts_take(a, 5, rate, now_us), 0);
        assert_true(attempts_take(a, 5, rate, now_us) > 0);
        free(a);
}

/* Strangers that share its place don't free one that is slowed. */
static void test_attempts_are_bounded(void **state) {
        const attempts_rate rate = { .burst = 3, .interval_ms = 1000 };
        attempts *a = calloc(1, sizeof *a);
        uint64_t now_us = 1000000000;
        (void) state;
        for (int i = 0; i < 3; i++)
                assert_int_equal(attempts_take(a, 5, rate, now_us), 0);
        for (uint64_t i = 1; i < 1000; i++)
                assert_int_equal(attempts_take(a, 5 + i * ATTEMPTS_SETS, rate, now_us), 0);
        assert_true(attempts_take(a, 5, rate, now_us) > 0);
        free(a);
}

/* Giving back what was not taken makes no more room than there is. */
static void test_attempts_given_back_too_often(void **state) {
        const attempts_rate rate = { .burst = 3, .interval_ms = 1000 };
        attempts *a = calloc(1, sizeof *a);
        uint64_t now_us = 1000000000;
        (void) state;
        assert_int_equal(attempts_take(a, 5, rate, now_us), 0);
        for (int i = 0; i < 10; i++)
                attempts_give_back(a, 5, rate);
        attempts_give_back(a, 6, rate); /* never seen */
        for (int i = 0; i < 3; i++)
                assert_int_equal(attempts_take(a, 5, rate, now_us), 0);
        assert_true(attempts_take(a, 5, rate, now_us) > 0);
        free(a);
}

/* The clock of uses comes round: nothing is lost or found by it. */
static void test_cache_for_ever(void **state) {
        access_cache *cache = calloc(1, sizeof *cache);
        uint32_t may = 0;
        (void) state;
        cache->clock = UINT32_MAX - 1;
        access_cache_put(cache, (rq_hash128) { 7, 8 }, (access_owner) { 1, 3, "ann" });
        access_cache_put(cache, (rq_hash128) { 7 + ACCESS_CACHE_SETS, 8 }, (access_owner) { 1, 4, "ann" });
        assert_true(access_cache_find(cache, (rq_hash128) { 7, 8 }, &may) && may == 3);
        assert_true(access_cache_find(cache, (rq_hash128) { 7 + ACCESS_CACHE_SETS, 8 }, &may) && may == 4);
        assert_false(access_cache_find(cache, (rq_hash128) {0}, &may));
        free(cache);
}

/* Whatever bytes a header holds, nothing is read or written outside. */
static void test_any_header(void **state) {
        uint32_t seed = 12345;
        (void) state;
        for (int round = 0; round < 20000; round++) {
                uint8_t *header = malloc(1200);
                basic_auth auth;
                size_t size = (seed = seed * 1664525 + 1013904223) >> 16;
                size %= round % 2 == 0 ? 40 : 1200;
                for (size_t i = 0; i < size; i++) {
                        seed = seed * 1664525 + 1013904223;
                        header[i] = round % 3 == 0 ? (uint8_t) (seed >> 24)
                                                   : (uint8_t) "ABab01+/=: "[(seed >> 24) % 11];
                }
                if (size >= 6 && round % 4 != 0)
                        memcpy(header, "Basic ", 6);
                uint8_t *exact = malloc(size + 1);
                memcpy(exact, header, size);
                exact[size] = '\0';
                if (basic_auth_parse(rq_bytes_of(exact, size), &auth)) {
                        assert_true(auth.user.data == auth.text &&
                                    auth.user.size + auth.password.size < sizeof auth.text);
                        assert_null(memchr(auth.user.data, ':', auth.user.size));
                }
                free(exact);
                free(header);
        }
}

/* Nothing is open by being forgotten. For routes that are not listed here, tests/lint/lint.py compares the permission
 * with docs/openapi.yaml. */
static void test_every_route_has_a_permission(void **state) {
        static const struct { const char *path; rq_permissions needs; } rows[] = {
                { "/db/execute", RQ_MAY_EXECUTE }, { "/db/query", RQ_MAY_QUERY },
                { "/db/request", RQ_MAY_QUERY | RQ_MAY_EXECUTE },
                { "/db/tx", RQ_MAY_QUERY }, { "/v2/pipeline", RQ_MAY_QUERY },
                { "/session", RQ_MAY_QUERY }, { "/session/x", RQ_MAY_QUERY },
                { "/v1/execute", RQ_MAY_QUERY }, { "/v1/batch", RQ_MAY_QUERY },
                { "/v3/pipeline", RQ_MAY_QUERY }, { "/v3/cursor", RQ_MAY_QUERY },
                { "/v3-protobuf/pipeline", RQ_MAY_QUERY },
                { "/v3-protobuf/cursor", RQ_MAY_QUERY }, { "/v3-protobuf", ROUTE_OPEN },
                { "/v3/socket", ROUTE_OPEN }, { "/v2", ROUTE_OPEN }, { "/v3", ROUTE_OPEN },
                { "/db/sql", RQ_MAY_QUERY }, { "/db/undo", RQ_MAY_QUERY | RQ_MAY_PAST },
                { "/db/backup", RQ_MAY_BACKUP }, { "/db/pages", RQ_MAY_BACKUP }, { "/backup", RQ_MAY_BACKUP },
                { "/db/load", RQ_MAY_LOAD },
                { "/boot", RQ_MAY_LOAD }, { "/db/changes", RQ_MAY_QUERY }, { "/changes", RQ_MAY_QUERY | RQ_MAY_PAST },
                { "/db/foreign-keys", RQ_MAY_QUERY }, { "/db/foreign-keys/check", RQ_MAY_QUERY },
                { "/db/history", RQ_MAY_ALL }, { "/db/history/forget", RQ_MAY_ALL }, { "/db/concurrent", RQ_MAY_ALL },
                { "/db/transactions", RQ_MAY_ALL }, { "/db/read-only", RQ_MAY_ALL },
                { "/db/restore", RQ_MAY_LOAD | RQ_MAY_PAST },
                { "/usage", RQ_MAY_QUERY | RQ_MAY_STATUS }, { "/mirrors", RQ_MAY_QUERY | RQ_MAY_STATUS },
                { "/db/branches", RQ_MAY_BRANCH }, { "/db/branches/x", RQ_MAY_BRANCH },
                { "/clock/reset", RQ_MAY_ALL }, { "/clock/confirm", RQ_MAY_ALL }, { "/log/jump", RQ_MAY_ALL },
                { "/remove", RQ_MAY_REMOVE }, { "/snapshot", RQ_MAY_SNAPSHOT }, { "/reap", RQ_MAY_SNAPSHOT },
                { "/leader", RQ_MAY_LEADER_OPS }, { "/drain", RQ_MAY_LEADER_OPS }, { "/promote", RQ_MAY_PROMOTE },
                { "/demote", RQ_MAY_DEMOTE },
                { "/consistency", RQ_MAY_STATUS }, { "/requests", RQ_MAY_ALL },
                { "/status", RQ_MAY_STATUS }, { "/nodes", RQ_MAY_STATUS }, { "/debug/vars", RQ_MAY_STATUS },
                { "/db/stats", RQ_MAY_STATUS }, { "/metrics", RQ_MAY_STATUS }, { "/licenses", RQ_MAY_STATUS },
                { "/readyz", RQ_MAY_READY }, { "/console/", RQ_MAY_UI }, { "/console", ROUTE_OPEN },
                { "/", ROUTE_OPEN }, { "", ROUTE_OPEN }, { "/version", ROUTE_OPEN },
                { "/health", ROUTE_OPEN }, { "/dump", RQ_MAY_BACKUP },
                { "/info", RQ_MAY_QUERY }, { "/export/1", RQ_MAY_QUERY },
                { "/databases", RQ_MAY_QUERY }, { "/databases/x", RQ_MAY_QUERY }, { "/v1/namespaces/x", RQ_MAY_ALL },
                { "/access", RQ_MAY_ACCESS }, { "/access/check", RQ_MAY_ACCESS }, { "/access/import", RQ_MAY_ACCESS },
                { "/access/restore", RQ_MAY_ACCESS },
                { "/access/diff", RQ_MAY_ACCESS },
                { "/access/users", RQ_MAY_ACCESS }, { "/access/me", ROUTE_ANY_USER },
                { "/console/rights", RQ_MAY_UI },
        };
        const endpoint *e;
        (void) state;
        for (size_t i = 0; (e = endpoint_at(i)) != NULL; i++) {
                const route *r = &e->route;
                if (r->needs == ROUTE_OPEN) /* pages that only lead elsewhere, or say that a protocol is spoken */
                        assert_true(strlen(r->path) <= 1 || strncmp(r->path, "/v", 2) == 0 ||
                                    strcmp(r->path, "/health") == 0 ||
                                    (strcmp(r->path, "/console") == 0 && r->match == MATCH_EXACT));
                else
                        assert_true(r->needs != 0 && ((r->needs & RQ_MAY_ALL) == 0 || r->needs == RQ_MAY_ALL));
        }
        for (size_t k = 0; k < sizeof rows / sizeof rows[0]; k++)
                assert_int_equal(endpoint_find(rq_bytes_text(rows[k].path), METHOD_ANY)->route.needs, rows[k].needs);
        assert_int_equal(endpoint_find(rq_bytes_text("/databases/x"), METHOD_PUT)->route.needs, RQ_MAY_ALL);
        assert_int_equal(endpoint_find(rq_bytes_text("/databases/x"), METHOD_POST)->route.needs, RQ_MAY_ALL);
        assert_int_equal(endpoint_find(rq_bytes_text("/databases/x"), METHOD_DELETE)->route.needs, RQ_MAY_ALL);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_credentials),
                cmocka_unit_test(test_long_credentials),
                cmocka_unit_test(test_cache),
                cmocka_unit_test(test_cache_keeps_whose_entry_stays),
                cmocka_unit_test(test_attempts),
                cmocka_unit_test(test_attempts_are_bounded),
                cmocka_unit_test(test_attempts_given_back_too_often),
                cmocka_unit_test(test_cache_for_ever),
                cmocka_unit_test(test_any_header),
                cmocka_unit_test(test_every_route_has_a_permission),
        };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
