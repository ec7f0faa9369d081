/* Which parts of a continuous backup go: by the times of its copies, and in a folder of objects. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <cmocka.h>

#include "base/cleanup.h"
#include "continuous/retention.h"

#define DAY (24 * 3600 * UINT64_C(1000000))
#define NOW (UINT64_C(1767225600) * 1000000)

enum { COPIES = 5 };

static const rq_uuid cluster = { .bytes = "cluster id 0123" }, other = { .bytes = "another cluster" };

static retention_time at(uint64_t now_us, const stamped_rule *rule) {
        return (retention_time) { now_us, now_us > rule->keep_age_us ? now_us - rule->keep_age_us : 0 };
}

/* Copies of 4, 3, 2, 1 and 0 days ago. */
static void which_copies_go(void **state) {
        static const struct { stamped_rule rule; size_t first; } cases[] = {
                { { 0 }, 0 },
                { { .keep_count = 2 }, 3 },
                { { .keep_count = 9 }, 0 },
                { { .keep_age_us = 2 * DAY }, 2 },           /* the one of that very moment */
                { { .keep_age_us = 2 * DAY + 1 }, 1 },       /* a moment earlier takes the one before it */
                { { .keep_age_us = 1 }, 3 },
                { { .keep_age_us = 100 * DAY }, 0 },
                { { .keep_count = 1, .keep_age_us = 3 * DAY }, 1 },
                { { .keep_count = 3, .keep_age_us = DAY / 2 }, 2 },
        };
        uint64_t times[COPIES];
        (void) state;
        for (size_t i = 0; i < COPIES; i++)
                times[i] = NOW - (COPIES - 1 - i) * DAY;
        for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++)
                assert_int_equal(retention_first_kept(&cases[i].rule, times, COPIES, at(NOW, &cases[i].rule)),
                                 cases[i].first);
        assert_int_equal(retention_first_kept(&cases[1].rule, times, 1, at(NOW, &cases[1].rule)), 0);
        assert_int_equal(retention_first_kept(&cases[1].rule, times, 0, at(NOW, &cases[1].rule)), 0);
}

static void put(object_store *store, const char *key) {
        RQ_CLEANUP(rq_buf_done) rq_buf problem = {0};
        object_put *upload;
        assert_int_equal(object_put_begin(store, key, NULL, &upload, &problem), RQ_OK);
        assert_int_equal(object_put_piece(upload, rq_bytes_text("x"), &problem), RQ_OK);
        assert_int_equal(object_put_finish(upload, &problem), RQ_OK);
        (void) object_put_free(upload);
}

/* A copy each day at 100, 200, …, and the log of each half of it; the first two days with another key.
 * ahead_us: the error of the clock on the third day. */
static void fill(object_store *store, const rq_uuid *of, uint64_t ahead_us) {
        char uuid[RQ_UUID_TEXT_BYTES];
        for (uint64_t i = 0; i < COPIES; i++) {
                RQ_CLEANUP(rq_buf_done) rq_buf key = {0};
                const uint64_t day_us = NOW - (COPIES - 1 - i) * DAY + (i == 2 ? ahead_us : 0);
                chain_name name = { .last = 100 * (i + 1), .term = 1 };
                (void) snprintf(name.chain, sizeof name.chain, "%s%s", rq_uuid_text(of, uuid),
                                i < 2 ? ".00112233445566" : "");
                (void) chain_time(day_us, name.time);
                assert_int_equal(chain_base_key("db", &name, &key), RQ_OK);
                put(store, (const char *) key.data);
                for (uint64_t half = 0; half < 2; half++) {
                        key.size = 0;
                        name.first = 100 * (i + 1) + 50 * half + 1;
                        name.last = name.first + 49;
                        (void) chain_time(day_us + half * DAY / 2, name.time);
                        assert_int_equal(chain_segment_key("db", &name, &key), RQ_OK);
                        put(store, (const char *) key.data);
                }
        }
}

typedef struct counts {
        char cluster[RQ_UUID_TEXT_BYTES];
        size_t own_copies, own_segments, others;
        uint64_t lowest; /* entry of the own ones */
} counts;

static rq_err count(void *arg, const char *key, const object_meta *meta) {
        counts *c = arg;
        chain_name name;
        (void) meta;
        if (strstr(key, c->cluster) == NULL) {
                c->others++;
                return RQ_OK;
        }
        const bool is_copy = chain_parse_base(key, &name);
        assert_true(is_copy || chain_parse_segment(key, &name));
        c->own_copies += is_copy;
        c->own_segments += !is_copy;
        c->lowest = name.last < c->lowest ? name.last : c->lowest;
        return RQ_OK;
}

static void check_old_objects_go(uint64_t ahead_us) {
        RQ_CLEANUP(rq_buf_done) rq_buf problem = {0};
        char dir[] = "/tmp/rq-retention-XXXXXX", command[64];
        const stamped_rule rule = { .keep_age_us = DAY };
        object_store *store;
        size_t deleted = 0, all = 0;
        assert_non_null(mkdtemp(dir));
        const object_place place = { .kind = OBJECT_FILE, .dir = dir };
        assert_int_equal(object_store_open(&place, &store, &problem), RQ_OK);
        fill(store, &cluster, ahead_us);
        fill(store, &other, 0);
        /* The copies behind the second aren't known to be good: they don't count, and take the place of none. */
        const stamped_rule two = { .keep_count = 2 };
        chain_name good = { .last = 200 };
        (void) rq_uuid_text(&cluster, good.chain);
        (void) strcpy(good.chain + RQ_UUID_TEXT_BYTES - 1, ".00112233445566");
        (void) chain_time(NOW - 3 * DAY, good.time);
        assert_int_equal(retention_run(store, "db", &good, &two, at(NOW, &two), 4, &deleted, &problem), RQ_OK);
        assert_int_equal(deleted, 0);
        (void) chain_time(NOW, good.time);
        good.last = 500;
        (void) rq_uuid_text(&cluster, good.chain);
        /* This machine's clock is two hundred years ahead, the store's isn't. */
        const stamped_rule century = { .keep_age_us = 36500 * DAY };
        assert_int_equal(retention_run(store, "db", &good, &century, at(NOW + 73000 * DAY, &century), 4, &deleted,
                                       &problem), RQ_OK);
        assert_int_equal(deleted, 0);
        do { /* a few at a time */
                assert_int_equal(retention_run(store, "db", &good, &rule, at(NOW, &rule), 4, &deleted, &problem),
                                 RQ_OK);
                assert_true(deleted <= 4);
                all += deleted;
        } while (deleted == 4);
        /* The copy at 400 is a day old: the three before it go, with their log. */
        counts c = { .lowest = UINT64_MAX };
        (void) rq_uuid_text(&cluster, c.cluster);
        assert_int_equal(object_list(store, "db", count, &c, &problem), RQ_OK);
        assert_int_equal(all, 9);
        assert_int_equal(c.own_copies, 2);
        assert_int_equal(c.own_segments, 4);
        assert_int_equal(c.lowest, 400);
        assert_int_equal(c.others, 3 * COPIES);
        (void) object_store_free(store);
        (void) snprintf(command, sizeof command, "rm -r %s", dir);
        assert_int_equal(system(command), 0);
}

static void old_objects_go(void **state) {
        (void) state;
        check_old_objects_go(0);
        check_old_objects_go(365 * DAY);
        check_old_objects_go(0 - 365 * DAY);
}

int main(void) {
        const struct CMUnitTest tests[] = { cmocka_unit_test(which_copies_go), cmocka_unit_test(old_objects_go) };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
