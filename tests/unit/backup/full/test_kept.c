/* Another cluster's backup is kept under a name that no retention knows. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <cmocka.h>

#include <unistd.h>

#include "base/cleanup.h"
#include "full/kept.h"
#include "full/stamped.h"

static void names(void **state) {
        static const char *const cases[][2] = {
                { "a/db.sqlite", "a/20260131120000_db.sqlite.kept" },
                { "a/20250131120000_db.sqlite", "a/20250131120000_db.sqlite.kept" },
        };
        uint64_t wall_us;
        (void) state;
        for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
                RQ_CLEANUP(rq_buf_done) rq_buf kept = {0};
                assert_int_equal(kept_name("a/db.sqlite", cases[i][0], UINT64_C(1769860800000000), &kept), RQ_OK);
                assert_string_equal((const char *) kept.data, cases[i][1]);
                assert_false(stamped_is("a/db.sqlite", (const char *) kept.data, &wall_us));
        }
}

static void put(object_store *store, const char *key, const char *text) {
        RQ_CLEANUP(rq_buf_done) rq_buf problem = {0};
        const object_meta meta = { .has_id = true, .id = 9 };
        object_put *put = NULL;
        assert_int_equal(object_put_begin(store, key, &meta, &put, &problem), RQ_OK);
        assert_int_equal(object_put_piece(put, rq_bytes_text(text), &problem), RQ_OK);
        assert_int_equal(object_put_finish(put, &problem), RQ_OK);
        assert_null(object_put_free(put));
}

static rq_err collect(void *arg, rq_bytes piece) { return rq_buf_append_bytes(arg, piece); }

static void copies(void **state) {
        char folder[] = "/tmp/rq-test-kept-XXXXXX";
        RQ_CLEANUP(rq_buf_done) rq_buf problem = {0}, got = {0};
        object_store *store = NULL, *source = NULL;
        (void) state;
        assert_non_null(mkdtemp(folder));
        const object_place place = { .kind = OBJECT_FILE, .dir = folder };
        assert_int_equal(object_store_open(&place, &store, &problem), RQ_OK);
        assert_int_equal(object_store_open(&place, &source, &problem), RQ_OK);
        assert_int_equal(kept_copy(source, store, "db", "db.kept", &problem), RQ_ENOENT);
        put(store, "db", "theirs");
        assert_int_equal(kept_copy(source, store, "db", "db.kept", &problem), RQ_OK);
        put(store, "db", "ours 1"); /* of the same size: it was copied before, and that stays */
        assert_int_equal(kept_copy(source, store, "db", "db.kept", &problem), RQ_OK);
        assert_int_equal(object_get(store, "db.kept", NULL, collect, &got, &problem), RQ_OK);
        assert_true(rq_bytes_equal(rq_buf_bytes(&got), rq_bytes_text("theirs")));
        assert_int_equal(object_delete(store, "db", &problem), RQ_OK);
        assert_int_equal(object_delete(store, "db.kept", &problem), RQ_OK);
        assert_null(object_store_free(store));
        assert_null(object_store_free(source));
        char metadata[sizeof folder + 16];
        (void) snprintf(metadata, sizeof metadata, "%s/METADATA.json", folder);
        assert_int_equal(unlink(metadata), 0);
        assert_int_equal(rmdir(folder), 0);
}

int main(void) {
        const struct CMUnitTest tests[] = { cmocka_unit_test(names), cmocka_unit_test(copies) };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
