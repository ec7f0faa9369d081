/* What a copy gets that follows: no page that has changed since is missing, whatever the WAL and its checkpoints do. */
#include "store_test.h"

#include <string.h>

#include "base/rng.h"
#include "database/page_stream.h"
#include "disk/page_notes.h"
#include "seed.h"
#include "transfer/page_filter.h"

enum { PAGES = 4000, ROUNDS = 400, COPIES = 8 };

typedef struct copy {
        uint64_t index;
        uint32_t count;
        uint64_t sums[PAGES + 1];
} copy;

static const rq_hash_key key = { 3, 5 };

/* The database as it is now, by the sums of its pages. */
static void take_copy(place *p, copy *c) {
        sqlite3 *reader;
        sqlite3_stmt *stmt;
        assert_int_equal(files_open_reader(p->files, &reader), RQ_OK);
        assert_int_equal(sqlite3_prepare_v2(reader, "SELECT data FROM sqlite_dbpage ORDER BY pgno", -1, &stmt, NULL),
                         SQLITE_OK);
        for (c->count = 0; sqlite3_step(stmt) == SQLITE_ROW;) {
                assert_true(++c->count <= PAGES);
                c->sums[c->count] = rq_keyed_hash(&key, rq_bytes_of(sqlite3_column_blob(stmt, 0),
                                                                    (size_t) sqlite3_column_bytes(stmt, 0))).low;
        }
        (void) sqlite3_finalize(stmt);
        (void) sqlite3_close(reader);
        c->index = p->at.index;
}

static bool is_listed(const rq_buf *pages, uint32_t number) {
        const uint32_t *v = (const uint32_t *) (const void *) pages->data;
        for (size_t i = 0; i < pages->size / sizeof *v; i++)
                if (v[i] == number)
                        return true;
        return false;
}

/* Returns how many pages are listed. */
static size_t assert_complete(place *p, const copy *from, const copy *now) {
        rq_buf pages = {0};
        assert_int_equal(page_notes_since(files_page_notes(p->files), from->index, &pages), RQ_OK);
        for (uint32_t i = 1; i <= now->count; i++)
                if (i > from->count || from->sums[i] != now->sums[i])
                        assert_true(is_listed(&pages, i));
        const size_t count = pages.size / sizeof(uint32_t);
        rq_buf_done(&pages);
        return count;
}

static void write_at_random(place *p, rq_rng *rng) {
        char text[256];
        const unsigned id = (unsigned) rq_rng_below(rng, 3000);
        switch (rq_rng_below(rng, 40)) {
        case 0: (void) snprintf(text, sizeof text, "DELETE FROM t WHERE id %% 7 = %u", id % 7); break;
        case 1: (void) snprintf(text, sizeof text, "CREATE TABLE t%u AS SELECT * FROM t", id); break;
        case 2: (void) snprintf(text, sizeof text, "UPDATE t SET v = v || 'x' WHERE id < %u", id); break;
        default:
                (void) snprintf(text, sizeof text, "INSERT OR REPLACE INTO t VALUES(%u, hex(zeroblob(%u)))", id,
                                id / 4);
        }
        entry(p, text);
}

static void test_no_changed_page_is_missing(void **state) {
        place *p = place_new();
        rq_rng rng = rq_rng_seeded(11);
        copy *copies = calloc(COPIES + 1, sizeof *copies), *now = copies + COPIES;
        size_t restarts = 0, listed = 0;
        (void) state;
        assert_non_null(copies);
        place_open(p);
        page_notes_want(files_page_notes(p->files));
        entry(p, "CREATE TABLE t(id INTEGER PRIMARY KEY, v); CREATE INDEX i ON t(v)");
        for (size_t i = 0; i < COPIES; i++)
                take_copy(p, &copies[i]);
        for (size_t round = 0; round < SHORT_OR(ROUNDS / 4, ROUNDS); round++) {
                const uint32_t before = files_wal_position(p->files).frames;
                write_at_random(p, &rng);
                restarts += files_wal_position(p->files).frames < before;
                if (rq_rng_below(&rng, 5) == 0)
                        assert_int_equal(files_checkpoint(p->files, &p->at, true), RQ_OK);
                if (rq_rng_below(&rng, 4) > 0)
                        continue;
                take_copy(p, now);
                for (size_t i = 0; i < COPIES; i++)
                        listed += assert_complete(p, &copies[i], now);
                copies[rq_rng_below(&rng, COPIES)] = *now;
        }
        assert_true(restarts > 10 && listed > 100);
        free(copies);
        place_free(p);
}

static void test_what_was_not_noted_is_said(void **state) {
        place *p = place_new();
        rq_buf pages = {0};
        (void) state;
        place_open(p);
        entry(p, "CREATE TABLE t(v)");
        page_notes *notes = files_page_notes(p->files);
        assert_int_equal(page_notes_since(notes, p->at.index, &pages), RQ_ENOENT); /* nobody has wanted any */
        page_notes_want(notes);
        const uint64_t from = p->at.index;
        assert_int_equal(page_notes_since(notes, from, &pages), RQ_OK);
        assert_int_equal(pages.size, 0);
        assert_int_equal(page_notes_since(notes, from - 1, &pages), RQ_ENOENT);
        assert_int_equal(page_notes_since(notes, from + 1, &pages), RQ_ENOENT);
        entry(p, "INSERT INTO t VALUES(1)");
        assert_int_equal(page_notes_since(notes, from, &pages), RQ_OK);
        assert_int_equal(pages.size, sizeof(uint32_t));
        rq_buf_done(&pages);
        place_free(p);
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
                cmocka_unit_test(test_what_was_not_noted_is_said),
                cmocka_unit_test(test_questions),
        };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
