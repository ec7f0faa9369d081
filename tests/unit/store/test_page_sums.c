/* Page checksums: damage is reported on every path that reads a page, and nothing else is. */
#include <errno.h>
#include <inttypes.h>
#include <pthread.h>
#include <stdatomic.h>
#include <string.h>

#include "base/cleanup.h"
#include "disk/damage.h"
#include "disk/image.h"
#include "disk/state_file.h"
#include "disk/swap.h"
#include "seed.h"
#include "storage/past_db.h"
#include "storage/view.h"

#include "filled_place.h"

enum { PAGE = 4096, FRAME = PAGE + WAL_FRAME_HEADER_BYTES, LEAF = 50 /* has rows of fill() */ };

#define SCAN "SELECT sum(n), sum(length(CAST(b AS TEXT))) FROM t"

static void flip(const place *p, const char *name, uint64_t offset) {
        RQ_CLEANUP(rq_closep) int fd = openat(p->folder_fd, name, O_RDWR);
        uint8_t byte;
        assert_int_equal(pread(fd, &byte, 1, (off_t) offset), 1);
        byte ^= 0x10;
        assert_int_equal(pwrite(fd, &byte, 1, (off_t) offset), 1);
}

static void flip_page(const place *p, uint32_t page) { flip(p, DATABASE_FILE_NAME, (uint64_t) page * PAGE - 100); }

static void reopen(place *p) {
        place_close(p);
        place_open(p);
        (void) damage_was_met(true);
}

static void assert_no_damage(place *p) {
        char text[DAMAGE_TEXT_BYTES];
        if (damage_get(files_damage(p->files), text) != DAMAGE_NONE)
                fail_msg("false alarm: %s", text);
}

static void assert_damage(place *p, uint32_t page) {
        char text[DAMAGE_TEXT_BYTES], start[32];
        assert_int_equal(damage_get(files_damage(p->files), text), DAMAGE_PAGE);
        assert_memory_equal(text, start, (size_t) snprintf(start, sizeof start, "page %" PRIu32, page));
        assert_false(files_broken(p->files));
}

static rq_err verify_all(place *p) {
        uint32_t next;
        return files_verify_pages(p->files, 1, UINT32_MAX, &next);
}

static int run(sqlite3 *db, const char *text) {
        return sqlite3_exec(db, text, NULL, NULL, NULL) == SQLITE_OK ? SQLITE_OK : sqlite3_extended_errcode(db);
}

static int run_on_reader(place *p, const char *text) {
        sqlite3 *reader;
        assert_int_equal(files_open_reader(p->files, &reader), RQ_OK);
        const int code = run(reader, text);
        (void) sqlite3_close(reader);
        return code;
}

/* In chunks that are no whole pages. */
static rq_err read_image(image *i) {
        static uint8_t data[3 * PAGE + 100];
        rq_err r = RQ_OK;
        size_t size = 0;
        for (uint64_t at = 0; r >= 0 && at < image_facts_of(i)->bytes; at += size)
                r = image_read(i, at, data, sizeof data, &size);
        return r;
}

static rq_err read_new_image(place *p) {
        image *i;
        assert_int_equal(image_open(files_images(p->files), IMAGE_SIDE_BYTES_DEFAULT, &i), RQ_OK);
        const rq_err r = read_image(i);
        (void) image_close(i);
        return r;
}

static void test_every_path_reports_a_damaged_page(void **state) {
        place *p = *state;
        past_db *d;
        view *v;
        uint8_t byte;
        place_open(p);
        p->at.history = true;
        entry(p, "CREATE TABLE t(id INTEGER PRIMARY KEY, n INT, b BLOB); CREATE TABLE other(a)");
        entry(p, "WITH c(i) AS (VALUES(1) UNION ALL SELECT i + 1 FROM c WHERE i < 400) "
                 "INSERT INTO t SELECT i, i, zeroblob(2000) FROM c");
        reopen(p);
        assert_pages_sound(p);
        flip_page(p, LEAF);

        assert_int_equal(run_on_reader(p, SCAN), SQLITE_IOERR_DATA);
        assert_true(damage_was_met(true));
        assert_damage(p, LEAF);
        assert_int_equal(files_failure(p->files, false), RQ_OK);
        assert_int_equal(run_on_reader(p, "SELECT * FROM t WHERE id = 400"), SQLITE_OK);
        assert_false(damage_was_met(true));

        assert_int_equal(run(p->writer, "UPDATE t SET n = n + 1"), SQLITE_IOERR_DATA);
        assert_int_equal(files_failure(p->files, true), RQ_ECORRUPT);
        assert_int_equal(view_new(p->files, &v), RQ_OK);
        assert_int_equal(run(view_connection(v), SCAN), SQLITE_IOERR_DATA);
        assert_int_equal(view_failure(v), RQ_ECORRUPT);
        (void) view_free(v);
        assert_int_equal(read_new_image(p), RQ_ECORRUPT);
        assert_int_equal(past_db_open(p->files, &(history_moment) { .index = p->at.index }, 0, &d), RQ_OK);
        assert_int_equal(past_db_read(d, (LEAF - 1) * PAGE, &byte, 1), RQ_ECORRUPT);
        (void) past_db_close(d);
        assert_int_equal(verify_all(p), RQ_ECORRUPT);

        entry(p, "INSERT INTO other VALUES(1)");
        checkpoint_now(p);
        reopen(p);
        assert_int_equal(verify_all(p), RQ_ECORRUPT); /* no checkpoint has sealed it */
        flip_page(p, LEAF);
        assert_pages_sound(p);
}

/* Every sector of the page is as the disk once had it. */
static void test_a_lost_write_is_damage(void **state) {
        place *p = *state;
        uint8_t old[PAGE];
        fill(p);
        RQ_CLEANUP(rq_closep) int fd = openat(p->folder_fd, DATABASE_FILE_NAME, O_RDWR);
        assert_int_equal(pread(fd, old, PAGE, (LEAF - 1) * PAGE), PAGE);
        entry(p, "UPDATE t SET n = -n WHERE id < 150");
        reopen(p);
        assert_int_equal(pwrite(fd, old, PAGE, (LEAF - 1) * PAGE), PAGE);
        assert_int_equal(run_on_reader(p, SCAN), SQLITE_IOERR_DATA);
        assert_damage(p, LEAF);
}

static void test_a_damaged_first_page_is_never_confirmed(void **state) {
        place *p = *state;
        sqlite3 *reader;
        fill(p);
        place_close(p);
        flip_page(p, 1);
        assert_int_equal(place_try_open(p), RQ_EDIVERGED);
        flip_page(p, 1);
        place_open(p);
        entry(p, "INSERT INTO t VALUES(5000, 1, NULL)");
        flip_page(p, 1);
        assert_int_equal(files_checkpoint(p->files, &p->at, true), RQ_ECORRUPT);
        assert_damage(p, 1);
        (void) damage_was_met(true);
        assert_true(files_open_reader(p->files, &reader) < 0);
        assert_true(damage_was_met(true));
        flip_page(p, 1);
        checkpoint_now(p);
}

static void test_a_damaged_schema_refuses_the_open(void **state) {
        place *p = *state;
        char text[3 * PAGE];
        place_open(p);
        (void) snprintf(text, sizeof text, "CREATE TABLE t(c%0*d)", 2 * PAGE, 0); /* it overflows into page 3 */
        entry(p, text);
        place_close(p);
        flip_page(p, 3);
        assert_int_equal(place_try_open(p), RQ_ECORRUPT);
        assert_non_null(memmem(p->problem.data, p->problem.size, "page 3 ", 7));
}

/* The log still has the entries, so a start drops the WAL. */
static void test_a_damaged_frame_never_reaches_the_file(void **state) {
        place *p = *state;
        fill(p);
        for (p->options.intent_pages_max = 0; p->options.intent_pages_max <= 1; p->options.intent_pages_max++) {
                reopen(p);
                const uint64_t index = p->at.index;
                entry(p, "UPDATE t SET n = 0 WHERE id < 10");
                flip(p, DATABASE_WAL_NAME, WAL_HEADER_BYTES + 2 * FRAME - 100);
                assert_int_equal(run_on_reader(p, SCAN), SQLITE_IOERR_DATA);
                assert_int_equal(files_checkpoint(p->files, &p->at, true), RQ_ECORRUPT);
                assert_false(files_broken(p->files));
                reopen(p);
                assert_int_equal(p->at.index, index);
                assert_int_equal(number(p->writer, "SELECT sum(n) FROM t"), 400 * 401 / 2);
                assert_pages_sound(p);
        }
}

static void test_a_swap_replaces_a_database_whose_checkpoint_fails(void **state) {
        place *p = *state;
        RQ_CLEANUP(rq_buf_done) rq_buf problem = {0};
        char path[128];
        sqlite3 *db;
        fill(p);
        reopen(p);
        entry(p, "UPDATE t SET n = 0 WHERE id = 1");
        flip(p, DATABASE_WAL_NAME, WAL_HEADER_BYTES + FRAME - 100);
        assert_int_equal(files_checkpoint(p->files, &p->at, true), RQ_ECORRUPT);
        (void) snprintf(path, sizeof path, "%s/" SWAP_FILE_NAME, p->folder);
        assert_int_equal(sqlite3_open(path, &db), SQLITE_OK);
        sql(db, "CREATE TABLE u AS SELECT 42 AS a");
        (void) sqlite3_close(db);
        assert_int_equal(files_swap(p->files, &p->at, FILES_SWAP_ANY, &problem), RQ_OK);
        reopen(p);
        assert_int_equal(number(p->writer, "SELECT a FROM u"), 42);
        assert_pages_sound(p);
}

/* The writer has the page in its cache. Only those who need the old version fail. */
static void test_a_damaged_page_is_overwritten(void **state) {
        place *p = *state;
        sqlite3 *reader;
        image *i;
        fill(p);
        p->at.history = true;
        entry(p, "UPDATE t SET n = n + 1");
        checkpoint_now(p);
        assert_int_equal(files_open_snapshot(p->files, &reader), RQ_OK);
        assert_int_equal(image_open(files_images(p->files), IMAGE_SIDE_BYTES_DEFAULT, &i), RQ_OK);
        flip_page(p, LEAF);
        entry(p, "UPDATE t SET n = n + 1");
        checkpoint_now(p);
        assert_int_equal(history_span_get(files_history(p->files)).oldest.index, p->at.index);
        assert_int_equal(run(reader, SCAN), SQLITE_IOERR_DATA);
        assert_int_equal(read_image(i), RQ_ECORRUPT);
        (void) sqlite3_close(reader);
        (void) image_close(i);
        assert_damage(p, LEAF);
        assert_int_equal(run_on_reader(p, SCAN), SQLITE_OK);
        assert_pages_sound(p);
}

/* --- a disk that misbehaves ---------------------------------------------------------------------- */

static struct {
        files_io io;
        int failures, flips; /* of the next reads that include LEAF */
        int sums_fd, sums_syncs;
        bool is_full;        /* for *sums* */
} disk;

static int d_open(void *context, int folder_fd, const char *name, int flags) {
        const int fd = files_io_kernel.open(context, folder_fd, name, flags);
        if (strcmp(name, SUMS_FILE_NAME) == 0)
                disk.sums_fd = fd;
        return fd;
}

static ssize_t d_pread(void *context, int fd, void *data, size_t size, off_t offset) {
        const off_t at = LEAF * PAGE - 100;
        const ssize_t n = files_io_kernel.pread(context, fd, data, size, offset);
        if (offset > at || offset + n <= at)
                return n;
        if (disk.failures > 0) {
                disk.failures--;
                errno = EIO;
                return -1;
        }
        if (disk.flips > 0) {
                disk.flips--;
                ((uint8_t *) data)[at - offset] ^= 1;
        }
        return n;
}

static ssize_t d_pwrite(void *context, int fd, const void *data, size_t size, off_t offset) {
        errno = ENOSPC;
        return disk.is_full && fd == disk.sums_fd ? -1 : files_io_kernel.pwrite(context, fd, data, size, offset);
}

static int d_sync(void *context, int fd) {
        disk.sums_syncs += fd == disk.sums_fd;
        return files_io_kernel.sync(context, fd);
}

static void fill_on_disk(place *p) {
        fill(p);
        memset(&disk, 0, sizeof disk);
        disk.io = files_io_kernel;
        disk.io.open = d_open;
        disk.io.pread = d_pread;
        disk.io.pwrite = d_pwrite;
        disk.io.sync = d_sync;
        p->options.io = &disk.io;
        reopen(p);
}

static void test_only_a_second_failure_is_damage(void **state) {
        place *p = *state;
        int *const faults[] = { &disk.failures, &disk.flips };
        fill_on_disk(p);
        for (size_t i = 0; i < 2; i++) {
                reopen(p);
                *faults[i] = 1;
                assert_int_equal(run_on_reader(p, SCAN), SQLITE_OK);
                *faults[i] = 1;
                assert_int_equal(read_new_image(p), RQ_OK);
                *faults[i] = 1;
                assert_pages_sound(p);
                assert_no_damage(p);
                *faults[i] = 1000;
                assert_int_equal(verify_all(p), RQ_ECORRUPT);
                assert_damage(p, LEAF);
                assert_int_equal(run_on_reader(p, SCAN), SQLITE_IOERR_DATA);
                assert_int_equal(read_new_image(p), RQ_ECORRUPT);
                *faults[i] = 0;
        }
}

static void test_small_checkpoints_dont_sync_the_sums(void **state) {
        place *p = *state;
        fill_on_disk(p);
        for (int i = 0; i < 5; i++) {
                entry(p, "UPDATE t SET n = n + 1 WHERE id < 150");
                checkpoint_now(p);
        }
        assert_int_equal(disk.sums_syncs, 0);
        entry(p, "UPDATE t SET n = n + 1");
        checkpoint_now(p);
        assert_int_equal(disk.sums_syncs, 1);
}

static void test_a_full_disk_loses_sums_and_no_checkpoint(void **state) {
        place *p = *state;
        fill_on_disk(p);
        disk.is_full = true;
        entry(p, "UPDATE t SET n = n + 1");
        checkpoint_now(p);
        reopen(p);
        assert_true(files_lack_sums(p->files));
        assert_int_equal(run_on_reader(p, SCAN), SQLITE_OK);
        disk.is_full = false;
        assert_int_equal(verify_all(p), RQ_OK);
        reopen(p);
        assert_pages_sound(p);
}

/* --- missing sums ---------------------------------------------------------------------------------- */

/* Adds them in steps, with a restart after each. Afterwards they must detect damage. */
static void rebuild(place *p) {
        place_open(p);
        assert_int_equal(run_on_reader(p, SCAN), SQLITE_OK);
        assert_true(files_lack_sums(p->files));
        for (uint32_t next = 1; next != 0; reopen(p)) {
                assert_int_equal(files_verify_pages(p->files, next, 70, &next), RQ_OK);
                assert_no_damage(p);
        }
        assert_false(files_lack_sums(p->files));
        flip_page(p, LEAF);
        assert_int_equal(run_on_reader(p, SCAN), SQLITE_IOERR_DATA);
        flip_page(p, LEAF);
        place_close(p);
}

static void test_damaged_sums_are_rebuilt(void **state) {
        place *p = *state;
        fill(p);
        place_close(p);
        assert_int_equal(unlinkat(p->folder_fd, SUMS_FILE_NAME, 0), 0);
        rebuild(p);
        flip(p, SUMS_FILE_NAME, 2 * 512 + 12 + 24 * 20); /* the sum of LEAF */
        rebuild(p);
        flip(p, SUMS_FILE_NAME, 16);
        rebuild(p);
}

/* An earlier release changes pages, leaves *sums* as it is, and drops that section of *state*. */
static void test_sums_are_stale_after_a_downgrade(void **state) {
        place *p = *state;
        state_file on_disk;
        fill(p);
        place_close(p);
        flip_page(p, LEAF);
        assert_int_equal(state_file_read(&files_io_kernel, p->folder_fd, &on_disk, &p->problem), RQ_OK);
        on_disk.sums = (sums_state) {0};
        assert_int_equal(state_file_write(&files_io_kernel, p->folder_fd, &on_disk), RQ_OK);
        rebuild(p);
}

/* --- random worlds --------------------------------------------------------------------------------- */

static void change_at_random(place *p, rq_rng *rng) {
        char text[200];
        const int a = (int) rq_rng_below(rng, 5), bytes = (int) rq_rng_below(rng, 20000);
        if (rq_rng_below(rng, 3) == 0)
                (void) snprintf(text, sizeof text, "DELETE FROM t WHERE id %% 5 = %d", a);
        else if (rq_rng_below(rng, 2) == 0)
                (void) snprintf(text, sizeof text, "UPDATE t SET n = n + 1 WHERE id %% 5 = %d", a);
        else
                (void) snprintf(text, sizeof text, "WITH c(i) AS (VALUES(1) UNION ALL SELECT i + 1 FROM c WHERE i < 9) "
                                "INSERT INTO t SELECT NULL, i, printf('%%.*c', %d, 'x') FROM c", bytes);
        entry(p, text);
}

typedef struct scrubber { files *files; atomic_bool stop; } scrubber;

static void *scrub(void *arg) {
        scrubber *s = arg;
        for (uint32_t next = 1; !atomic_load(&s->stop) && files_verify_pages(s->files, next, 64, &next) >= 0;) {
                next += next == 0;
                (void) usleep(200);
        }
        return NULL;
}

static void write_during_a_scrub(place *p, rq_rng *rng) {
        scrubber s = { .files = p->files };
        pthread_t thread;
        assert_int_equal(pthread_create(&thread, NULL, scrub, &s), 0);
        for (int i = 0; i < 25; i++) {
                change_at_random(p, rng);
                assert_int_equal(files_checkpoint(p->files, &p->at, rq_rng_below(rng, 4) == 0), RQ_OK);
        }
        atomic_store(&s.stop, true);
        assert_int_equal(pthread_join(thread, NULL), 0);
        assert_no_damage(p);
}

static int append_row(void *rows, int count, char **values, char **names) {
        (void) names;
        for (int i = 0; i < count; i++)
                assert_int_equal(rq_buf_printf(rows, "%s,", values[i]), RQ_OK);
        return 0;
}

static int read_rows(place *p, rq_buf *rows) {
        sqlite3 *reader;
        assert_int_equal(files_open_reader(p->files, &reader), RQ_OK);
        rows->size = 0;
        const int code = sqlite3_exec(reader, "SELECT id, n, b FROM t", append_row, rows, NULL) == SQLITE_OK
                                 ? SQLITE_OK : sqlite3_extended_errcode(reader);
        (void) sqlite3_close(reader);
        return code;
}

/* Whatever byte is damaged, a query returns a prefix of the right rows, and fails unless that is all of them. */
static void run_world(uint64_t seed) {
        RQ_CLEANUP(rq_buf_done) rq_buf wanted = {0}, found = {0};
        rq_rng rng = rq_rng_seeded(seed);
        const uint32_t page_size = 512u << rq_rng_below(&rng, 8);
        place *p = place_new();
        char text[200];
        sqlite3 *db;
        p->options = (files_options) { .checkpoint_wal_bytes = 20 * FRAME,
                                       .recent_sums_max = (uint32_t) rq_rng_below(&rng, 40),
                                       .writer_cache_pages = (uint32_t) rq_rng_below(&rng, 20) };
        place_open(p);
        (void) snprintf(text, sizeof text, "%s/" SWAP_FILE_NAME, p->folder);
        assert_int_equal(sqlite3_open(text, &db), SQLITE_OK);
        (void) snprintf(text, sizeof text, "PRAGMA page_size = %" PRIu32 "; PRAGMA auto_vacuum = %d; "
                        "CREATE TABLE t(id INTEGER PRIMARY KEY, n INT, b)", page_size, (int) rq_rng_below(&rng, 2));
        sql(db, text);
        (void) sqlite3_close(db);
        assert_int_equal(files_swap(p->files, &p->at, FILES_SWAP_ANY, &p->problem), RQ_OK);
        reopen(p);
        write_during_a_scrub(p, &rng);
        reopen(p);
        assert_pages_sound(p);
        assert_int_equal(read_rows(p, &wanted), SQLITE_OK);
        const uint64_t pages = (uint64_t) number(p->writer, "PRAGMA page_count");
        for (int i = 0; i < 8; i++) {
                const uint64_t offset = page_size + rq_rng_below(&rng, (pages - 1) * page_size);
                flip(p, DATABASE_FILE_NAME, offset);
                const int code = read_rows(p, &found);
                assert_true(code == SQLITE_OK ? found.size == wanted.size : code == SQLITE_IOERR_DATA);
                assert_true(found.size <= wanted.size);
                assert_true(found.size == 0 || memcmp(found.data, wanted.data, found.size) == 0);
                assert_int_equal(read_new_image(p), RQ_ECORRUPT);
                assert_int_equal(verify_all(p), RQ_ECORRUPT);
                assert_damage(p, (uint32_t) (offset / page_size + 1));
                flip(p, DATABASE_FILE_NAME, offset);
                reopen(p);
        }
        place_free(p);
}

static void test_random_damage_yields_no_wrong_row(void **state) {
        (void) state;
        for (uint64_t i = 0; i < SHORT_OR(1, test_rounds(4, 100)); i++)
                run_world(test_seed() + i);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test_setup_teardown(test_every_path_reports_a_damaged_page, setup, teardown),
                cmocka_unit_test_setup_teardown(test_a_lost_write_is_damage, setup, teardown),
                cmocka_unit_test_setup_teardown(test_a_damaged_first_page_is_never_confirmed, setup, teardown),
                cmocka_unit_test_setup_teardown(test_a_damaged_schema_refuses_the_open, setup, teardown),
                cmocka_unit_test_setup_teardown(test_a_damaged_frame_never_reaches_the_file, setup, teardown),
                cmocka_unit_test_setup_teardown(test_a_swap_replaces_a_database_whose_checkpoint_fails, setup,
                                                teardown),
                cmocka_unit_test_setup_teardown(test_a_damaged_page_is_overwritten, setup, teardown),
                cmocka_unit_test_setup_teardown(test_only_a_second_failure_is_damage, setup, teardown),
                cmocka_unit_test_setup_teardown(test_small_checkpoints_dont_sync_the_sums, setup, teardown),
                cmocka_unit_test_setup_teardown(test_a_full_disk_loses_sums_and_no_checkpoint, setup, teardown),
                cmocka_unit_test_setup_teardown(test_damaged_sums_are_rebuilt, setup, teardown),
                cmocka_unit_test_setup_teardown(test_sums_are_stale_after_a_downgrade, setup, teardown),
                cmocka_unit_test_setup_teardown(test_random_damage_yields_no_wrong_row, NULL, NULL),
        };
        files_prepare_process();
        return cmocka_run_group_tests_name("page_sums", tests, NULL, NULL);
}
