/* The page table against hashes of all pages, as SQLite reads them: whatever the WAL, its checkpoints and restarts do,
 * the digest is right, and no changed page is missing. */
#include "store_test.h"

#include <string.h>

#include "base/cleanup.h"
#include "base/rng.h"
#include "database/page_stream.h"
#include "disk/page_table.h"
#include "disk/vfs.h"
#include "seed.h"

enum { PAGES = 4000, ROUNDS = 600, COPIES = 8 };

typedef struct copy {
        uint64_t index, digest;
        bool precedes_wipe;
        uint32_t count;
        uint64_t hashes[PAGES + 1];
} copy;

static const rq_hash_key key = { 3, 5 };

static void take_copy(place *p, copy *c) {
        sqlite3 *reader;
        sqlite3_stmt *stmt;
        assert_int_equal(files_open_reader(p->files, &reader), RQ_OK);
        assert_int_equal(sqlite3_prepare_v2(reader, "SELECT data FROM sqlite_dbpage ORDER BY pgno", -1, &stmt, NULL),
                         SQLITE_OK);
        *c = (copy) { .index = p->at.index };
        while (sqlite3_step(stmt) == SQLITE_ROW) {
                assert_true(++c->count <= PAGES);
                c->hashes[c->count] = page_hash(c->count, sqlite3_column_blob(stmt, 0),
                                                (uint32_t) sqlite3_column_bytes(stmt, 0));
                c->digest += c->hashes[c->count];
        }
        (void) sqlite3_finalize(stmt);
        (void) sqlite3_close(reader);
}

static void take_pin(place *p, pin *held) { assert_int_equal(pin_take(vfs_pins(files_vfs(p->files)), held), RQ_OK); }

static rq_err advance(place *p, uint32_t reads_max) {
        pin held = {0};
        take_pin(p, &held);
        const rq_err r = page_table_advance(files_page_table(p->files), &held, p->at.index, reads_max);
        pin_release(&held);
        return r;
}

/* Returns how many pages are listed. */
static size_t assert_complete(const page_table *t, const copy *from, const copy *now) {
        size_t count = 0;
        uint32_t listed = page_table_next_changed(t, from->index, 0);
        for (uint32_t page = 1; page <= now->count; page++) {
                assert_true(page == listed || from->hashes[page] == now->hashes[page]);
                count += page == listed;
                listed = page == listed ? page_table_next_changed(t, from->index, page) : listed;
        }
        assert_int_equal(listed, 0);
        return count;
}

static void assert_is(const page_table *t, const copy *now) {
        assert_int_equal(page_table_digest(t), now->digest);
        assert_int_equal(page_table_sum(t, (page_range) { 1, PAGES }), now->digest);
        for (uint32_t page = 1; page <= now->count; page++)
                assert_int_equal(page_table_sum(t, (page_range) { page, 1 }), now->hashes[page]);
}

static void write_at_random(place *p, rq_rng *rng) {
        char text[256];
        const unsigned id = (unsigned) rq_rng_below(rng, 3000);
        switch (rq_rng_below(rng, 40)) {
        case 0: (void) snprintf(text, sizeof text, "DELETE FROM t WHERE id %% 7 = %u", id % 7); break;
        case 1: (void) snprintf(text, sizeof text, "DROP TABLE IF EXISTS u; CREATE TABLE u AS SELECT * FROM t"); break;
        case 2: (void) snprintf(text, sizeof text, "UPDATE t SET v = v || 'x' WHERE id < %u", id); break;
        case 3: (void) snprintf(text, sizeof text, "DELETE FROM t WHERE id > %u; PRAGMA incremental_vacuum", id); break;
        default:
                (void) snprintf(text, sizeof text, "INSERT OR REPLACE INTO t VALUES(%u, hex(zeroblob(%u)))", id,
                                id / 4);
        }
        entry(p, text);
}

static void checkpoint(place *p) { assert_int_equal(files_checkpoint(p->files, &p->at, true), RQ_OK); }

/* Some pins are overtaken by writes and a checkpoint before the table looks at them. */
static void advance_to_copy(place *p, rq_rng *rng, copy *now) {
        pin held = {0};
        take_copy(p, now);
        take_pin(p, &held);
        const uint64_t choice = rq_rng_below(rng, 6);
        if (choice == 0) {
                write_at_random(p, rng);
        } else if (choice == 1) { /* as a wipe, which has no entry of its own */
                sql(p->writer, "UPDATE t SET v = 'wiped' || v WHERE id % 50 = 0");
                files_committed(p->files, &p->at);
                now->precedes_wipe = true;
        }
        if (choice <= 1)
                checkpoint(p);
        assert_int_equal(page_table_advance(files_page_table(p->files), &held, now->index, UINT32_MAX), RQ_OK);
        pin_release(&held);
}

static void test_no_changed_page_is_missing(void **state) {
        place *p = place_new();
        rq_rng rng = rq_rng_seeded(11);
        copy *copies = calloc(COPIES + 1, sizeof *copies), *now = copies + COPIES;
        size_t restarts = 0, listed = 0, unfinished = 0, shrinks = 0;
        (void) state;
        assert_non_null(copies);
        p->options.recent_sums_max = 20;
        place_open(p);
        (void) sqlite3_limit(p->writer, SQLITE_LIMIT_ATTACHED, 1);
        entry(p, "PRAGMA auto_vacuum=INCREMENTAL; VACUUM");
        entry(p, "CREATE TABLE t(id INTEGER PRIMARY KEY, v); CREATE INDEX i ON t(v)");
        assert_int_equal(advance(p, UINT32_MAX), RQ_OK);
        for (size_t i = 0; i < COPIES; i++)
                take_copy(p, &copies[i]);
        for (size_t round = 0; round < SHORT_OR(ROUNDS / 3, ROUNDS); round++) {
                const wal_position before = files_wal_position(p->files);
                write_at_random(p, &rng);
                restarts += files_wal_position(p->files).frames < before.frames;
                shrinks += files_wal_position(p->files).pages < before.pages;
                if (rq_rng_below(&rng, 5) == 0)
                        checkpoint(p);
                if (rq_rng_below(&rng, 6) == 0)
                        unfinished += advance(p, 1) == RQ_EAGAIN;
                if (rq_rng_below(&rng, 4) > 0)
                        continue;
                if (rq_rng_below(&rng, 5) == 0) {
                        place_close(p);
                        place_open(p);
                        for (size_t i = 0; i < COPIES; i++) /* only the table knew that the wipe was later */
                                copies[i].index -= RQ_TAKE(copies[i].precedes_wipe, false);
                }
                advance_to_copy(p, &rng, now);
                assert_is(files_page_table(p->files), now);
                for (size_t i = 0; i < COPIES; i++)
                        listed += assert_complete(files_page_table(p->files), &copies[i], now);
                copies[rq_rng_below(&rng, COPIES)] = *now;
        }
        assert_true(restarts > 10 && listed > 100 && unfinished > 0 && shrinks > 0);
        free(copies);
        place_free(p);
}

static void fill(place *p) {
        entry(p, "CREATE TABLE t(id INTEGER PRIMARY KEY, v); WITH RECURSIVE r(n) AS (SELECT 1 UNION ALL SELECT n + 1 "
                 "FROM r LIMIT 600) INSERT INTO t SELECT n, randomblob(3000) FROM r");
        checkpoint(p);
}

static void test_a_restart_reads_and_lists_only_what_has_changed(void **state) {
        place *p = place_new();
        copy *then = calloc(2, sizeof *then), *now = then + 1;
        (void) state;
        assert_non_null(then);
        place_open(p);
        fill(p);
        take_copy(p, then);
        entry(p, "UPDATE t SET v = randomblob(3000) WHERE id IN (7, 300)");
        place_close(p);
        place_open(p);
        entry(p, "UPDATE t SET v = randomblob(3000) WHERE id = 500");
        assert_int_equal(advance(p, 1), RQ_OK);
        take_copy(p, now);
        assert_is(files_page_table(p->files), now);
        assert_int_equal(assert_complete(files_page_table(p->files), then, now), 3);
        assert_int_equal(page_table_next_changed(files_page_table(p->files), now->index, 0), 0);
        free(then);
        place_free(p);
}

static void test_without_sums_all_pages_are_hashed_in_steps(void **state) {
        place *p = place_new();
        copy *now = calloc(1, sizeof *now);
        size_t steps = 0;
        (void) state;
        assert_non_null(now);
        place_open(p);
        fill(p);
        place_close(p);
        assert_int_equal(unlinkat(p->folder_fd, SUMS_FILE_NAME, 0), 0);
        place_open(p);
        for (; advance(p, 100) == RQ_EAGAIN; steps++)
                entry(p, "UPDATE t SET v = randomblob(3000) WHERE id = 2");
        take_copy(p, now);
        assert_is(files_page_table(p->files), now);
        assert_true(steps >= 6);
        free(now);
        place_free(p);
}

static void test_requests(void **state) {
        rq_buf ranges = {0}, bytes = {0};
        mirror_request read;
        (void) state;
        assert_int_equal(page_ranges_add(&ranges, (page_range) { 3, 2 }), RQ_OK);
        assert_int_equal(page_ranges_add(&ranges, (page_range) { 5, 1 }), RQ_OK);
        assert_int_equal(page_ranges_add(&ranges, (page_range) { 9, MIRROR_GROUPS_MAX - 3 }), RQ_OK);
        const mirror_request sums = { .kind = MIRROR_SUMS, .waits = true, .index = 7, .since = 6, .source = 5,
                                      .first = 4, .end = 3, .size = 1, .ranges = rq_buf_bytes(&ranges) };
        assert_int_equal(mirror_request_encode(&sums, &bytes), RQ_OK);
        assert_true(mirror_request_decode(rq_buf_bytes(&bytes), &read));
        assert_true(read.kind == MIRROR_SUMS && read.waits && !read.takes_deltas && read.index == 7 &&
                    read.since == 6 && read.source == 5 && read.first == 4 && read.end == 3);
        assert_true(page_ranges_count(read.ranges) == 2 && page_ranges_at(read.ranges, 0).count == 3);
        for (size_t size = 0; size < bytes.size; size++) /* cut off anywhere */
                assert_int_equal(mirror_request_decode(rq_bytes_of(bytes.data, size), &read),
                                 size >= MIRROR_REQUEST_BYTES && (size - MIRROR_REQUEST_BYTES) % 8 == 0);
        static const struct { size_t at; uint32_t value; } faults[] = {
                { 4, MIRROR_KINDS }, { 40, 0 }, { 44, 0 }, { 48, 0 }, { 52, 5 }, { 52, UINT32_MAX },
                { 56, MIRROR_GROUPS_MAX },
        };
        for (size_t i = 0; i < sizeof faults / sizeof faults[0]; i++) {
                const uint32_t before = rq_get_u32(bytes.data + faults[i].at);
                rq_put_u32(bytes.data + faults[i].at, faults[i].value);
                assert_false(mirror_request_decode(rq_buf_bytes(&bytes), &read));
                rq_put_u32(bytes.data + faults[i].at, before);
        }
        rq_buf_done(&ranges);
        rq_buf_done(&bytes);
}

static void test_questions(void **state) {
        uint8_t bytes[PAGE_FOLLOW_BYTES + 8] = {0};
        page_question q = { .page_size = 4096, .key = key }, read;
        (void) state;
        assert_true(page_question_decode((rq_bytes) {0}, &read) && read.page_size == 0);
        assert_int_equal(page_question_encode(bytes, &q), PAGE_QUESTION_BYTES);
        assert_true(page_question_decode(rq_bytes_of(bytes, PAGE_QUESTION_BYTES + 8), &read));
        assert_true(read.sums.size == 8 && read.key.high == key.high && !read.follows);
        for (size_t size = 1; size < sizeof bytes; size++) /* cut off anywhere */
                assert_int_equal(page_question_decode(rq_bytes_of(bytes, size), &read),
                                 size >= PAGE_QUESTION_BYTES && (size - PAGE_QUESTION_BYTES) % PAGE_SUM_BYTES == 0);
        q = (page_question) { .page_size = 512, .follows = true, .index = 7, .notes = rq_uuid_random() };
        assert_int_equal(page_question_encode(bytes, &q), PAGE_FOLLOW_BYTES);
        assert_true(page_question_decode(rq_bytes_of(bytes, PAGE_FOLLOW_BYTES), &read));
        assert_true(read.follows && read.index == 7 && rq_uuid_equal(&read.notes, &q.notes));
        rq_put_u32(bytes + 4, 513);
        assert_false(page_question_decode(rq_bytes_of(bytes, PAGE_FOLLOW_BYTES), &read));
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_no_changed_page_is_missing),
                cmocka_unit_test(test_a_restart_reads_and_lists_only_what_has_changed),
                cmocka_unit_test(test_without_sums_all_pages_are_hashed_in_steps),
                cmocka_unit_test(test_requests),
                cmocka_unit_test(test_questions),
        };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
