/* What the writer, the digester and the scrub make of a damaged page. */
#include "entries.h"

#include <string.h>

#include "apply/apply_thread.h"
#include "base/cleanup.h"
#include "disk/damage.h"
#include "scrub/scrub_job.h"
#include "sqlite/connection.h"

#define BAD_WRITE "UPDATE t SET v = 'changed' WHERE id = 1500"

typedef struct bed {
        bench *bench;
        rq_loop *loop;
        rq_wake wake;
} bed;

static void on_wake(void *arg) { (void) arg; }

static int setup(void **state) {
        bed *d = *state = calloc(1, sizeof *d);
        bench *b = d->bench = bench_new();
        assert_int_equal(rq_loop_new(&d->loop), RQ_OK);
        assert_int_equal(rq_wake_init(&d->wake, d->loop, on_wake, NULL), RQ_OK);
        bench_open(b);
        entry(b, "CREATE TABLE log(n)", "CREATE TABLE t(id INTEGER PRIMARY KEY, v)", "CREATE TABLE u(name UNIQUE)",
              ("INSERT INTO t WITH RECURSIVE c(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM c LIMIT 20000) "
               "SELECT i, printf('row-%05d-%.200c', i, 'x') FROM c"),
              "INSERT INTO u VALUES('alice'), ('bob')", "CREATE VIRTUAL TABLE f USING fts5(body)",
              "INSERT INTO f VALUES('A NEEDLE')");
        assert_int_equal(run_queued(b, 0), RQ_OK);
        apply_output_done(&b->out);
        assert_int_equal(files_checkpoint(b->files, applier_state(b->applier), true), RQ_OK);
        return 0;
}

static int teardown(void **state) {
        bed *d = *state;
        bench_free(d->bench);
        rq_wake_done(&d->wake);
        (void) rq_loop_free(d->loop);
        free(d);
        return 0;
}

/* Changes the last occurrence of the text. Without checksums, the damage is older than they are. */
static void damage(bench *b, const char *text, bool keeps_sums) {
        bench_close(b);
        RQ_CLEANUP(rq_closep) int fd = openat(b->dir_fd, "db.sqlite", O_RDWR | O_CLOEXEC);
        const size_t size = (size_t) lseek(fd, 0, SEEK_END);
        RQ_CLEANUP(rq_freep) char *bytes = malloc(size);
        assert_int_equal(pread(fd, bytes, size, 0), size);
        const char *last = NULL;
        for (const char *at = bytes; (at = memmem(at, size - (size_t) (at - bytes), text, strlen(text))) != NULL; at++)
                last = at;
        assert_non_null(last);
        assert_int_equal(pwrite(fd, "#", 1, last - bytes + 1), 1);
        if (!keeps_sums)
                assert_int_equal(unlinkat(b->dir_fd, "sums", 0), 0);
        bench_open(b);
}

static int logged(const bench *b) {
        sqlite3 *db;
        assert_int_equal(files_open_reader(b->files, &db), RQ_OK);
        const int count = connection_get_number(db, "SELECT count(*) FROM log");
        (void) sqlite3_close(db);
        return count;
}

/* --- the writer ------------------------------------------------------------------------------- */

static void check_stall(bed *d, const char *before, const char *bad_write, int kept) {
        bench *b = d->bench;
        store_state start;
        apply_thread *t;
        apply_status status = {0};
        RQ_CLEANUP(rq_buf_done) rq_buf problem = {0};
        bench_close(b);
        assert_int_equal(files_open(b->dir_fd, b->dir, b->dir_fd, &b->files, &start, &problem), RQ_OK);
        const applier_options options = { .spill_dir_fd = b->dir_fd };
        assert_int_equal(apply_thread_new(b->files, &start, &options, NULL, &d->wake, &t), RQ_OK);
        entry(b, "INSERT INTO log VALUES(1)");
        entry(b, "INSERT INTO log VALUES(2)");
        entry(b, "INSERT INTO log VALUES(3)", before, bad_write);
        entry(b, "INSERT INTO log VALUES(4)");
        assert_int_equal(apply_thread_submit(t, rq_buf_bytes(&b->records), NULL, 4, UINT64_MAX / 2, &(rq_uuid) {0}),
                         RQ_OK);
        size_t results = 0, stalled = 0;
        for (int i = 0; i < 60000 && stalled == 0; i++, (void) usleep(1000))
                for (apply_output *out = apply_thread_take(t), *next; out != NULL; out = next) {
                        next = RQ_TAKE(out->next, NULL);
                        *(out->is_stalled ? &stalled : &results) += out->count;
                        apply_thread_recycle(t, out);
                }
        apply_thread_status(t, &status);
        assert_int_equal(status.condition, APPLY_DAMAGED);
        assert_int_equal(status.failed_index, start.index + 3);
        assert_int_equal(status.stuck_index, 0);
        assert_int_equal(status.queued_records, 2);
        assert_int_equal(results, 2);
        assert_int_equal(stalled, 2);
        assert_int_equal(applier_running_index(apply_thread_applier(t)), 0);
        assert_int_equal(damage_get(files_damage(b->files), NULL), DAMAGE_PAGE);
        assert_int_equal(logged(b), kept);
        (void) apply_thread_free(t);
}

static void test_a_write_stalls_after_the_entries_before_it(void **state) {
        damage(((bed *) *state)->bench, "row-01500", true);
        check_stall(*state, "SELECT 1", BAD_WRITE, 2);
}

/* OR ROLLBACK gives each statement its own commit. Readers of the other nodes may see that state too. */
static void test_a_partly_committed_write_stalls_without_a_restart(void **state) {
        damage(((bed *) *state)->bench, "row-01500", true);
        check_stall(*state, "INSERT OR ROLLBACK INTO u VALUES('bob')", BAD_WRITE, 3);
}

static void test_a_virtual_table_cannot_make_it_an_outcome(void **state) {
        damage(((bed *) *state)->bench, "A NEEDLE", true);
        check_stall(*state, "SELECT 1", "DELETE FROM f WHERE f MATCH 'needle'", 2);
}

static void test_corruption_without_a_bad_checksum_is_a_suspicion(void **state) {
        bench *b = ((bed *) *state)->bench;
        damage(b, "alice", false);
        entry(b, "DELETE FROM u WHERE rowid = 1");
        assert_int_equal(run_queued(b, 0), RQ_OK);
        assert_int_equal(b->out.results[0].status.error, ERROR_SQLITE_CORRUPT_INDEX);
        assert_int_equal(damage_get(files_damage(b->files), NULL), DAMAGE_SUSPECTED);
}

/* --- comparisons ------------------------------------------------------------------------------ */

typedef struct comparison {
        uint64_t hash, unread;
        char damage[DAMAGE_TEXT_BYTES]; /* of the last piece */
} comparison;

static comparison compare(bed *d, uint64_t tag) {
        RQ_CLEANUP(rq_buf_done) rq_buf position = {0};
        comparison all = {0};
        digester *g;
        assert_int_equal(digester_new(d->bench->files, &d->wake, &g), RQ_OK);
        for (bool end = false; !end;) {
                RQ_CLEANUP(rq_buf_done) rq_buf body = {0};
                digest_result result;
                const digest_entry entry = { UINT32_MAX, UINT32_MAX, tag, rq_buf_bytes(&position) };
                assert_int_equal(digest_entry_encode(&entry, &body), RQ_OK);
                digester_begin(g, 1, 0, rq_buf_bytes(&body));
                while (!digester_take(g, &result))
                        (void) usleep(1000);
                all.hash += result.piece.rows > 0 ? result.piece.hash : 0;
                all.unread += result.piece.hash == 0;
                memcpy(all.damage, result.damage, sizeof all.damage);
                end = result.piece.end || tag == 0;
                rq_buf_done(&position);
                position = result.piece.next;
        }
        (void) digester_free(g);
        return all;
}

static void test_a_comparison_finds_a_damaged_index(void **state) {
        bed *d = *state;
        const comparison before = compare(d, 7);
        assert_string_equal(before.damage, "");
        damage(d->bench, "alice", false);
        const comparison after = compare(d, 7);
        assert_string_equal(after.damage, "index \"sqlite_autoindex_u_1\" doesn't match its table");
        assert_int_equal(after.hash, before.hash);
        assert_int_equal(after.unread, 0);
}

static void test_a_comparison_reads_every_page(void **state) {
        bed *d = *state;
        damage(d->bench, "alice", true);
        assert_string_equal(compare(d, 0).damage, ""); /* the rows are intact */
        assert_non_null(strstr(compare(d, 7).damage, "checksum"));
}

static void test_a_damaged_page_has_no_hash(void **state) {
        bed *d = *state;
        damage(d->bench, "row-01500", true);
        for (uint64_t tag = 0; tag < 2; tag++) {
                const comparison found = compare(d, tag);
                assert_int_equal(found.unread, 1);
                assert_non_null(strstr(found.damage, "checksum"));
        }
}

/* --- the scrub -------------------------------------------------------------------------------- */

static scrub_job *start_scrub(bed *d, uint32_t page, uint32_t rest_factor) {
        scrub_job *j;
        const scrub_job_options options = { .files = d->bench->files, .store_fd = d->bench->dir_fd, .wake = &d->wake,
                                            .rest_factor = rest_factor, .progress = { .database = 5, .page = page } };
        assert_int_equal(scrub_job_start(&options, &j), RQ_OK);
        return j;
}

static scrub_job_result scrub_from(bed *d, uint32_t page) {
        scrub_job *j = start_scrub(d, page, 0);
        while (!scrub_job_is_done(j))
                (void) usleep(1000);
        const scrub_job_result result = scrub_job_end(j);
        assert_int_equal(result.progress.database, 6);
        assert_int_equal(scrub_file_read(d->bench->dir_fd).database, 6);
        return result;
}

static void test_the_scrub_finds_a_page(void **state) {
        bed *d = *state;
        files_stats sizes;
        files_stats_get(d->bench->files, &sizes);
        const scrub_job_result sound = scrub_from(d, 1);
        assert_int_equal(sound.error, RQ_OK);
        assert_int_equal(sound.progress.pages, sizes.database_bytes / 4096);
        assert_int_equal(scrub_from(d, 101).progress.pages, sound.progress.pages - 100);
        damage(d->bench, "row-19000", true);
        assert_int_equal(scrub_from(d, 1).error, RQ_ECORRUPT);
        assert_int_equal(damage_get(files_damage(d->bench->files), NULL), DAMAGE_PAGE);
}

static void test_the_scrub_adds_checksums_and_finds_older_damage(void **state) {
        bed *d = *state;
        damage(d->bench, "alice", false);
        assert_true(files_lack_sums(d->bench->files));
        assert_int_equal(scrub_from(d, 1).error, RQ_ECORRUPT);
        assert_false(files_lack_sums(d->bench->files));
        assert_int_equal(damage_get(files_damage(d->bench->files), NULL), DAMAGE_STRUCTURE);
}

/* The job may have finished first. Otherwise the next run must not skip what it has left. */
static void test_a_stopped_scrub_keeps_its_position(void **state) {
        bed *d = *state;
        const scrub_job_result result = scrub_job_end(start_scrub(d, 0, 1000));
        assert_true(result.error == RQ_ECANCELED || result.error == RQ_OK);
        assert_int_equal(scrub_file_read(d->bench->dir_fd).database, result.error == RQ_OK ? 6 : 5);
}

static void test_the_file_of_the_scrub(void **state) {
        const int dir_fd = ((bed *) *state)->bench->dir_fd;
        const scrub_progress sample = { .began_us = UINT64_C(1700000000123456),
                                        .completed_us = UINT64_C(1699990000654321), .pages = 123456789012,
                                        .database = 4711, .page = 513, .is_running = true, .skipped_count = 2,
                                        .completed_skipped_count = 3 };
        uint8_t bytes[SCRUB_FILE_BYTES + 1], golden[SCRUB_FILE_BYTES + 1];
        assert_int_equal(scrub_file_read(dir_fd).began_us, 0);
        assert_int_equal(scrub_file_write(dir_fd, &sample), RQ_OK);
        RQ_CLEANUP(rq_closep) int fd = openat(dir_fd, SCRUB_FILE_NAME, O_RDWR | O_CLOEXEC);
        RQ_CLEANUP(rq_closep) int golden_fd = open(RQ_GOLDEN_DIR "/scrub-v1.bin", O_RDONLY | O_CLOEXEC);
        assert_int_equal(read(fd, bytes, sizeof bytes), SCRUB_FILE_BYTES);
        assert_int_equal(read(golden_fd, golden, sizeof golden), SCRUB_FILE_BYTES);
        assert_memory_equal(bytes, golden, SCRUB_FILE_BYTES);

        const scrub_progress found = scrub_file_read(dir_fd);
        assert_true(found.began_us == sample.began_us && found.completed_us == sample.completed_us &&
                    found.pages == sample.pages && found.database == 4711 && found.page == 513 && found.is_running &&
                    found.skipped_count == 2 && found.completed_skipped_count == 3);
        for (off_t at = 0; at < SCRUB_FILE_BYTES; at++) {
                assert_int_equal(pwrite(fd, &(uint8_t) { bytes[at] ^ 1 }, 1, at), 1);
                assert_int_equal(scrub_file_read(dir_fd).began_us, 0);
                assert_int_equal(pwrite(fd, &bytes[at], 1, at), 1);
        }
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void) {
        const struct CMUnitTest tests[] = {
                TEST(test_a_write_stalls_after_the_entries_before_it),
                TEST(test_a_partly_committed_write_stalls_without_a_restart),
                TEST(test_a_virtual_table_cannot_make_it_an_outcome),
                TEST(test_corruption_without_a_bad_checksum_is_a_suspicion),
                TEST(test_a_comparison_finds_a_damaged_index),
                TEST(test_a_comparison_reads_every_page),
                TEST(test_a_damaged_page_has_no_hash),
                TEST(test_the_scrub_finds_a_page),
                TEST(test_the_scrub_adds_checksums_and_finds_older_damage),
                TEST(test_a_stopped_scrub_keeps_its_position),
                TEST(test_the_file_of_the_scrub),
        };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
