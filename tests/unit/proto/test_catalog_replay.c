/* A long random log of feature level 6 has the outcomes, and leaves the file, that it had in release 0.5.0. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#include "access_changes.h"
#include "base/checksum.h"
#include "base/cleanup.h"

/* This program computes it when it is linked with proto/ of that release. */
#define DIGEST_OF_0_5 UINT64_C(0x717a453eff4562d0)

enum { ENTRIES = 20000, STEPS_MAX = 4 };

static unsigned below(unsigned bound) {
        static uint64_t draws;
        return (unsigned) (rq_hash_mix(0, ++draws) % bound);
}

static const char *any_name(void) {
        static const char *const names[] = { "a", "b", "c", "d", "e" };
        return names[below(sizeof names / sizeof *names)];
}

/* One statement for each draw, because C doesn't order initializers. */
static access_step any_step(void) {
        access_step step = { .kind = (Rq__AccessOperation__Kind) (1 + below(RQ__ACCESS_OPERATION__KIND__REVOKE_JWT)) };
        step.name = any_name();
        step.user = step.jti = any_name();
        step.password = any_name();
        step.database = any_name();
        step.table = below(2) == 0 ? any_name() : NULL;
        step.roles[0] = any_name();
        step.roles[1] = below(3) == 0 ? any_name() : NULL;
        step.privileges = below(16);
        step.permissions = below(4);
        step.lifetime_s = below(3) * UINT64_C(1000);
        return step;
}

static rq_buf any_body(void) {
        Rq__CatalogChange change = RQ__CATALOG_CHANGE__INIT;
        Rq__AccessChange access = RQ__ACCESS_CHANGE__INIT;
        access_step steps[STEPS_MAX];
        rq_buf body = {0};
        const unsigned most = 1 + below(STEPS_MAX), count = 1 + below(most);
        for (unsigned i = 0; i < count; i++)
                steps[i] = any_step();
        access.key = below(ENTRIES);
        if (below(2) == 0)
                return access_body(&change, &access, steps, count);
        change.operation = (Rq__CatalogChange__Operation) (1 + below(RQ__CATALOG_CHANGE__OPERATION__PUBLISH));
        change.name = TEXT(steps[0].database);
        change.source = TEXT(steps[0].user);
        change.staged = below(5) == 0;
        change.keep_s = below(20000);
        change.key = below(2) == 0 ? below(10) : 0;
        if (below(3) == 0)
                return access_body(&change, &access, steps, count);
        assert_int_equal(rq_buf_reserve(&body, rq__catalog_change__get_packed_size(&change)), RQ_OK);
        body.size = rq__catalog_change__pack(&change, body.data);
        return body;
}

static void test_outcomes_are_those_of_0_5(void **state) {
        RQ_CLEANUP(catalog_done) database_catalog c = {0};
        record_header header = { .kind = RECORD_CATALOG, .feature_level = 6, .clock_us = 1 };
        uint64_t digest = 0, done = 0;
        (void) state;
        while (c.index < ENTRIES) {
                RQ_CLEANUP(rq_buf_done) rq_buf body = any_body(), file = {0};
                catalog_outcome outcome;
                bool has_expired;
                header.index = ++c.index;
                header.clock_us += below(20) == 0 ? UINT64_C(1000000000) : 0; /* so some drops have equal clocks */
                assert_int_equal(catalog_advance(&c, &header, &has_expired), RQ_OK);
                assert_int_equal(catalog_apply(&c, &header, rq_buf_bytes(&body), &outcome), RQ_OK);
                digest = rq_hash_mix(rq_hash_mix(digest, outcome.hash), outcome.repeated);
                done += outcome.error == ERROR_NONE;
                if (c.index % 200 != 0)
                        continue;
                assert_int_equal(catalog_encode(&c, &file), RQ_OK);
                digest = rq_hash_mix(digest, rq_crc32c(0, file.data, file.size));
                catalog_done(&c);
                assert_int_equal(catalog_decode(rq_buf_bytes(&file), &c), RQ_OK);
        }
        assert_in_range(done, ENTRIES / 4, ENTRIES * 3 / 4);
        assert_int_equal(digest, DIGEST_OF_0_5);
}

int main(void) {
        const struct CMUnitTest tests[] = { cmocka_unit_test(test_outcomes_are_those_of_0_5) };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
