/* moment.h: what is said if no copy reaches back to the moment that is wanted. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <cmocka.h>

#include <unistd.h>

#include "base/cleanup.h"
#include "point_in_time/moment.h"

static void storep(object_store **store) { *store = object_store_free(*store); }

/* Of an old cluster and a newer one, whose entries are counted anew. */
static const chain_name copies[] = {
        { .time = "20260101T000000.000000", .last = 5000, .term = 1, .chain = "11111111-1111-4111-8111-111111111111" },
        { .time = "20260201T000000.000000", .last = 10, .term = 1, .chain = "22222222-2222-4222-8222-222222222222" },
        { .time = "20260202T000000.000000", .last = 90, .term = 1, .chain = "22222222-2222-4222-8222-222222222222" },
};
enum { COPIES = sizeof copies / sizeof copies[0] };

static void expect_first(object_store *store, const moment_target *target, const char *first) {
        RQ_CLEANUP(rq_buf_done) rq_buf problem = {0};
        moment_found found;
        assert_int_equal(moment_restore(store, "db", NULL, target, "/nowhere/at/all", &found, &problem), RQ_ENOENT);
        if (strstr((const char *) problem.data, first) == NULL)
                fail_msg("\"%s\" isn't in: %s", first, (const char *) problem.data);
}

static void test_first_moment(void **state) {
        RQ_CLEANUP(rq_buf_done) rq_buf problem = {0};
        RQ_CLEANUP(storep) object_store *store = NULL;
        rq_buf keys[COPIES] = {0};
        char folder[] = "/tmp/rq-test-moment-XXXXXX";
        const object_place place = { .kind = OBJECT_FILE, .dir = folder };
        (void) state;
        assert_non_null(mkdtemp(folder));
        assert_int_equal(object_store_open(&place, &store, &problem), RQ_OK);
        for (size_t i = 0; i < COPIES; i++) {
                const object_meta meta = {0};
                object_put *put = NULL;
                assert_int_equal(chain_base_key("db", &copies[i], &keys[i]), RQ_OK);
                assert_int_equal(object_put_begin(store, (const char *) keys[i].data, &meta, &put, &problem), RQ_OK);
                assert_int_equal(object_put_finish(put, &problem), RQ_OK);
                assert_null(object_put_free(put));
        }
        expect_first(store, &(moment_target) { .kind = MOMENT_INDEX, .index = 7 },
                     "the earliest restore point is entry 10, at 2026-02-01T00:00:00.000000Z");
        expect_first(store, &(moment_target) { .kind = MOMENT_TIME, .time_us = 7 },
                     "the earliest restore point is entry 5000, at 2026-01-01T00:00:00.000000Z");
        for (size_t i = 0; i < COPIES; i++) {
                assert_int_equal(object_delete(store, (const char *) keys[i].data, &problem), RQ_OK);
                rq_buf_done(&keys[i]);
        }
        (void) rmdir(folder);
}

int main(void) {
        const struct CMUnitTest tests[] = { cmocka_unit_test(test_first_moment) };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
