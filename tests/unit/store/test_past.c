/* Past states are what the database was: beside commits and checkpoints, after starts, within the limits, and when the
 * disk fails. test_files_crash.c has kills and power cuts. */
#include "storage/past_db.h"
#include "store_test.h"

#include <errno.h>
#include <pthread.h>
#include <sys/stat.h>

#include "base/checksum.h"
#include "base/cleanup.h"
#include "disk/compressor.h"
#include "history/page_steps.h"
#include "log/log.h"
#include "seed.h"

enum { ENTRIES_MAX = 2000, SECOND_US = 1000 * 1000 };

static uint32_t digests[ENTRIES_MAX + 1];

static int digest_row(void *context, int count, char **values, char **names) {
        (void) names;
        for (int i = 0; i < count; i++)
                *(uint32_t *) context = rq_crc32c(*(uint32_t *) context, values[i], strlen(values[i]) + 1);
        return 0;
}

/* 0: it can't be read. */
static uint32_t digest(sqlite3 *db) {
        uint32_t crc = 1;
        const char *all = "SELECT id, n, b FROM t; SELECT n FROM t INDEXED BY by_n ORDER BY n";
        return sqlite3_exec(db, all, digest_row, &crc, NULL) == SQLITE_OK ? crc : 0;
}

/* One entry a second. */
static void write_one(place *p, const char *text) {
        sql(p->writer, text);
        p->at.clock_us = ++p->at.index * SECOND_US;
        digests[p->at.index] = digest(p->writer);
        files_committed(p->files, &p->at);
}

static void write_any(place *p, rq_rng *rng) {
        const unsigned kind = (unsigned) rq_rng_below(rng, 16), a = (unsigned) rq_rng_below(rng, 1000);
        char text[300];
        if (kind < 8)
                (void) snprintf(text, sizeof text, "INSERT INTO t(n, b) VALUES(%u, hex(randomblob(%u)))", a,
                                kind == 0 ? 5000 : a / 4);
        else if (kind < 12)
                (void) snprintf(text, sizeof text, "UPDATE t SET n = n + %u WHERE id %% 9 = %u", a, a % 9);
        else if (kind < 14)
                (void) snprintf(text, sizeof text, "DELETE FROM t WHERE id %% 11 = %u", a % 11);
        else
                (void) snprintf(text, sizeof text, "%s", kind == 14 && a < 300 ? "VACUUM" : "SELECT 1");
        write_one(p, text);
}

static void open_place(place *p) {
        place_open(p);
        (void) sqlite3_limit(p->writer, SQLITE_LIMIT_ATTACHED, 1); /* VACUUM attaches */
}

static void begin(place *p) {
        open_place(p);
        p->at.history = true;
        write_one(p, "CREATE TABLE t(id INTEGER PRIMARY KEY, n, b); CREATE INDEX by_n ON t(n)");
}

static void write_some(place *p, rq_rng *rng, int count) {
        for (int i = 0; i < count; i++) {
                write_any(p, rng);
                assert_int_equal(files_checkpoint(p->files, &p->at, i % 8 == 7), RQ_OK);
        }
}

static rq_err open_at(const place *p, uint64_t index, past_db **ret_db) {
        return past_db_open(p->files, &(history_moment) { .index = index }, 0, ret_db);
}

static bool is_right(past_db *d, uint64_t index) {
        const history_commit *commit = past_commit(past_db_past(d));
        sqlite3 *db = NULL;
        const bool same = past_db_open_reader(d, &db) == RQ_OK && digest(db) == digests[index];
        (void) sqlite3_close(db);
        return same && commit->index <= index && index <= commit->last_index;
}

/* All from the oldest one on, which is returned; and no earlier one. */
static uint64_t assert_all_states(const place *p) {
        const uint64_t oldest = history_span_get(files_history(p->files)).oldest.index;
        past_db *d;
        for (uint64_t index = 1; index <= p->at.index; index++) {
                assert_int_equal(open_at(p, index, &d), index < oldest ? RQ_ECANCELED : RQ_OK);
                if (index < oldest)
                        continue;
                if (!is_right(d, index))
                        fail_msg("the state of index %llu is wrong", (unsigned long long) index);
                (void) past_db_close(d);
        }
        return oldest;
}

static int setup(void **state) {
        rq_log_open("test", RQ_LOG_PLAIN, LOG_CRIT);
        *state = place_new();
        return 0;
}

static int teardown(void **state) {
        place_free(*state);
        return 0;
}

static void test_steps(void **state) {
        enum { PAGE = 1024 };
        uint8_t older[PAGE] = {0}, newer[PAGE], page[PAGE], step[PAGE + PAGE_STEP_MORE_BYTES];
        rq_rng rng = rq_rng_seeded(test_seed());
        (void) state;
        for (int round = 0; round < 500; round++) {
                memcpy(newer, older, PAGE);
                for (uint64_t i = rq_rng_below(&rng, round % 2 ? 4 : 400); i > 0; i--)
                        memset(newer + rq_rng_below(&rng, PAGE - 15), (int) rq_rng_below(&rng, 2) * round, 16);
                const size_t size = page_step_make(7, older, round % 50 == 0 ? NULL : newer, PAGE, step);
                assert_true(size <= sizeof step);
                memcpy(page, newer, PAGE);
                assert_true(page_steps_take(rq_bytes_of(step, size), 7, page, PAGE));
                assert_memory_equal(page, newer, PAGE);
                assert_true(page_steps_take(rq_bytes_of(step, size), 6, page, PAGE));
                assert_memory_equal(page, older, PAGE);
                assert_false(page_steps_take(rq_bytes_of(step, size - 1), 6, page, PAGE));
                memcpy(older, newer, PAGE);
        }
}

static void test_each_commit_by_index_and_by_time(void **state) {
        place *p = *state;
        rq_rng rng = rq_rng_seeded(test_seed());
        past_db *d;
        begin(p);
        write_some(p, &rng, 60);
        place_close(p);
        open_place(p);
        write_some(p, &rng, 29); /* the last ones are in the WAL only */
        assert_int_equal(assert_all_states(p), 1);
        assert_int_equal(past_db_open(p->files, &(history_moment) { .clock_us = 31 * SECOND_US - 1 }, 0, &d), RQ_OK);
        assert_true(is_right(d, 30));
        (void) past_db_close(d);
        assert_int_equal(past_db_open(p->files, &(history_moment) { .clock_us = SECOND_US - 1 }, 0, &d), RQ_ECANCELED);
}

typedef struct watcher {
        const place *p;
        _Atomic uint64_t newest; /* 0: it is over */
        uint64_t seed, compared, wrong;
} watcher;

/* Keeps some states open while the database moves on. */
static void *watch(void *arg) {
        enum { OPEN = 4 };
        watcher *w = arg;
        rq_rng rng = rq_rng_seeded(w->seed);
        past_db *open[OPEN] = {0};
        uint64_t index[OPEN] = {0};
        for (uint64_t newest; (newest = atomic_load(&w->newest)) != 0; w->compared++) {
                const size_t i = rq_rng_below(&rng, OPEN);
                if (open[i] == NULL || rq_rng_below(&rng, 4) == 0) {
                        open[i] = past_db_close(open[i]);
                        index[i] = newest - rq_rng_below(&rng, newest > 4 && i > 0 ? 4 : newest);
                        w->wrong += open_at(w->p, index[i], &open[i]) < 0;
                }
                w->wrong += open[i] != NULL && !is_right(open[i], index[i]);
        }
        for (size_t i = 0; i < OPEN; i++)
                (void) past_db_close(open[i]);
        return NULL;
}

static void test_beside_commits_and_checkpoints(void **state) {
        place *p = *state;
        rq_rng rng = rq_rng_seeded(test_seed());
        watcher w = { .p = p, .newest = 1, .seed = test_seed() + 1 };
        pthread_t thread;
        p->options.checkpoint_wal_bytes = 10 * 4120;
        p->options.wal_bytes_max = 60 * 4120;
        begin(p);
        assert_int_equal(pthread_create(&thread, NULL, watch, &w), 0);
        for (uint64_t i = 0; i < test_rounds(150, ENTRIES_MAX - 1); i++) {
                write_any(p, &rng);
                atomic_store(&w.newest, p->at.index);
                assert_int_equal(files_checkpoint(p->files, &p->at, false), RQ_OK);
        }
        atomic_store(&w.newest, 0);
        assert_int_equal(pthread_join(thread, NULL), 0);
        print_message("%llu states\n", (unsigned long long) w.compared);
        assert_int_equal(w.wrong, 0);
}

static void test_what_is_written_to_a_past_is_its_own(void **state) {
        place *p = *state;
        rq_rng rng = rq_rng_seeded(test_seed());
        past_db *d;
        begin(p);
        write_some(p, &rng, 20);
        assert_int_equal(past_db_open(p->files, &(history_moment) { .index = 15 }, 1024 * 1024, &d), RQ_OK);
        sqlite3 *db = past_db_connection(d);
        sql(db, "PRAGMA cache_size=5; BEGIN; DELETE FROM t; INSERT INTO t(b) VALUES(zeroblob(99999)); ROLLBACK");
        assert_true(is_right(d, 15));
        sql(db, "UPDATE t SET n = 1; CREATE TABLE u AS SELECT zeroblob(99999)");
        const uint32_t own = digest(db);
        write_some(p, &rng, 20);
        (void) sqlite3_db_release_memory(db);
        assert_int_equal(digest(db), own);
        assert_int_equal(number(db, "SELECT integrity_check = 'ok' FROM pragma_integrity_check"), 1);
        assert_int_not_equal(sqlite3_exec(db, "INSERT INTO u VALUES(zeroblob(2000000))", NULL, NULL, NULL), SQLITE_OK);
        assert_int_equal(past_db_failure(d), RQ_ETOOBIG);
        (void) past_db_close(d);
        assert_int_equal(assert_all_states(p), 1);
}

static void test_the_oldest_goes_for_size_and_age(void **state) {
        place *p = *state;
        rq_rng rng = rq_rng_seeded(test_seed());
        past_db *first, *last;
        p->options.history_bytes_max = 400 * 1024;
        p->options.history_us = 48 * SECOND_US;
        begin(p);
        history *h = files_history(p->files);
        assert_int_equal(open_at(p, 1, &first), RQ_OK);
        write_one(p, "INSERT INTO t(n, b) VALUES(1, hex(randomblob(20000)))");
        for (int i = 0; i < 40; i++) {
                write_one(p, "UPDATE t SET b = hex(randomblob(20000))");
                assert_int_equal(files_checkpoint(p->files, &p->at, true), RQ_OK);
        }
        assert_in_range(assert_all_states(p), 30, 40);
        assert_true(history_span_get(h).bytes <= 400 * 1024);
        assert_int_equal(past_check(past_db_past(first)), RQ_ECANCELED);
        (void) past_db_close(first);

        assert_int_equal(open_at(p, p->at.index, &last), RQ_OK);
        history_trim(h, 40 * SECOND_US + 1);
        assert_int_equal(assert_all_states(p), 40); /* what was there 48 s ago */
        history_trim(h, UINT64_MAX);
        assert_int_equal(history_span_get(h).bytes, 0);
        write_some(p, &rng, 9);
        assert_int_equal(assert_all_states(p), 42);
        assert_true(is_right(last, 42));
        (void) past_db_close(last);
}

/* Entries 21 to 30 are dated a year ahead, and then the clock is set back. */
static void test_a_clock_that_was_set_back(void **state) {
        const uint64_t year_us = UINT64_C(365) * 86400 * SECOND_US;
        place *p = *state;
        p->options.history_us = 48 * 12 * SECOND_US;
        begin(p);
        while (p->at.index < 60) {
                sql(p->writer, "INSERT INTO t(n, b) VALUES(random(), 'x')");
                p->at.index++;
                p->at.clock_us = p->at.index * SECOND_US + (p->at.index > 20 && p->at.index <= 30 ? year_us : 0);
                digests[p->at.index] = digest(p->writer);
                files_committed(p->files, &p->at);
                if (p->at.index % 7 == 0)
                        assert_int_equal(files_checkpoint(p->files, &p->at, true), RQ_OK);
        }
        for (uint64_t second = 1; second <= 60; second++) {
                past_db *db;
                const history_moment moment = { .clock_us = second * SECOND_US };
                assert_int_equal(past_db_open(p->files, &moment, 0, &db), RQ_OK);
                assert_true(is_right(db, second > 20 && second <= 30 ? 20 : second));
                (void) past_db_close(db);
        }
        history_trim(files_history(p->files), 50 * SECOND_US);
        assert_in_range(assert_all_states(p), 31, 49);
}

static bool always(void *arg) { return arg == NULL; }

static int compress_all(const place *p) {
        int count = 0;
        compressor_set(files_compressor(p->files), COMPRESSOR_HISTORY, NULL, NULL);
        while (history_compress(files_history(p->files), UINT64_MAX, &(compress_control) { always, NULL }) == RQ_OK)
                count++;
        return count;
}

static void test_compressed_states_are_the_same(void **state) {
        place *p = *state;
        rq_rng rng = rq_rng_seeded(test_seed());
        past_db *open_before;
        p->options.history_us = 48 * 12 * SECOND_US; /* a segment for each 12 entries */
        begin(p);
        write_some(p, &rng, 80);
        assert_int_equal(files_checkpoint(p->files, &p->at, true), RQ_OK);
        assert_int_equal(open_at(p, 20, &open_before), RQ_OK);
        const history_span before = history_span_get(files_history(p->files));
        assert_true(compress_all(p) > 3);
        assert_true(is_right(open_before, 20));
        (void) past_db_close(open_before);
        assert_int_equal(assert_all_states(p), 1);
        place_close(p);
        open_place(p);
        const history_span after = history_span_get(files_history(p->files));
        assert_true(after.bytes == before.bytes && after.disk_bytes < before.disk_bytes);
        assert_true(after.first_expiry_us == before.first_expiry_us && after.last_expiry_us > after.first_expiry_us);
        write_some(p, &rng, 9);
        assert_int_equal(assert_all_states(p), 1);
        history_trim(files_history(p->files), after.first_expiry_us - p->options.history_us);
        assert_int_equal(history_span_get(files_history(p->files)).oldest.index, 1);
        history_trim(files_history(p->files), after.first_expiry_us - p->options.history_us + 1);
        assert_true(assert_all_states(p) > 1);
}

/* The last segment is compressed once it is full. A larger limit does not make it take further pieces. */
static void test_a_compressed_segment_is_never_continued(void **state) {
        place *p = *state;
        p->options.history_bytes_max = 1024 * 1024;
        begin(p);
        write_one(p, "INSERT INTO t(n, b) VALUES(1, hex(randomblob(30000)))");
        assert_int_equal(files_checkpoint(p->files, &p->at, true), RQ_OK);
        write_one(p, "UPDATE t SET b = hex(randomblob(30000))");
        assert_int_equal(files_checkpoint(p->files, &p->at, true), RQ_OK);
        assert_int_equal(compress_all(p), 1);
        place_close(p);
        p->options.history_bytes_max = 0;
        open_place(p);
        write_one(p, "DELETE FROM t");
        assert_int_equal(files_checkpoint(p->files, &p->at, true), RQ_OK);
        assert_int_equal(assert_all_states(p), 1);
}

static int forget_at_sync(void *context, int fd) {
        history **h = context;
        if (*h != NULL)
                history_forget(RQ_TAKE(*h, NULL));
        return files_io_kernel.sync(NULL, fd);
}

static void test_forgetting_during_compression(void **state) {
        static history *h;
        static files_io io;
        place *p = *state;
        rq_rng rng = rq_rng_seeded(test_seed());
        io = files_io_kernel;
        io.context = &h;
        io.sync = forget_at_sync;
        p->options = (files_options) { .io = &io, .history_us = 48 * SECOND_US };
        begin(p);
        write_some(p, &rng, 24);
        h = files_history(p->files);
        assert_int_equal(compress_all(p), 0);
        assert_null(h);
        assert_int_equal(unlinkat(p->folder_fd, "history", AT_REMOVEDIR), 0); /* it is empty */
}

static void test_forgetting_and_switching(void **state) {
        place *p = *state;
        rq_rng rng = rq_rng_seeded(test_seed());
        past_db *d;
        begin(p);
        write_some(p, &rng, 19);
        write_one(p, "INSERT INTO t VALUES(9999, 1, 1)");
        assert_int_equal(open_at(p, 21, &d), RQ_OK);
        files_forget(p->files, &p->at);
        assert_int_equal(past_check(past_db_past(d)), RQ_ECANCELED);
        (void) past_db_close(d);
        write_some(p, &rng, 20);
        assert_int_equal(assert_all_states(p), 21);

        p->at.history = false;
        write_some(p, &rng, 11);
        assert_int_equal(open_at(p, 30, &d), RQ_ENOENT);
        assert_int_equal(faccessat(p->folder_fd, "history", F_OK, 0), -1);
        p->at.history = true;
        write_some(p, &rng, 20);
        assert_int_equal(assert_all_states(p), 53);
}

/* As an older version does, which doesn't know the folder. */
static void test_file_that_was_changed_without_it(void **state) {
        place *p = *state;
        rq_rng rng = rq_rng_seeded(test_seed());
        begin(p);
        write_some(p, &rng, 20);
        place_close(p);
        assert_int_equal(renameat(p->folder_fd, "history", p->run_fd, "history"), 0);
        open_place(p);
        p->at.history = false;
        write_one(p, "DELETE FROM t");
        p->at.history = true;
        write_one(p, "SELECT 1");
        place_close(p);
        assert_int_equal(renameat(p->run_fd, "history", p->folder_fd, "history"), 0);
        open_place(p);
        assert_int_equal(assert_all_states(p), 23);
}

static void test_damage_is_never_a_state(void **state) {
        place *p = *state;
        rq_rng rng = rq_rng_seeded(test_seed());
        uint64_t refused = 0;
        struct stat st;
        begin(p);
        write_some(p, &rng, 32);
        const int fd = openat(p->folder_fd, "history/00000001", O_RDWR);
        assert_int_equal(fstat(fd, &st), 0);
        for (int round = 0; round < 60; round++) {
                const off_t at = (off_t) rq_rng_below(&rng, round % 2 ? 400 : (uint64_t) st.st_size);
                const uint64_t index = 1 + rq_rng_below(&rng, 32);
                uint8_t byte, other;
                past_db *d = NULL;
                assert_int_equal(pread(fd, &byte, 1, at), 1);
                other = byte ^ 0x10;
                assert_int_equal(pwrite(fd, &other, 1, at), 1);
                rq_err r = open_at(p, index, &d);
                if (r >= 0 && !is_right(d, index))
                        assert_int_equal(r = past_db_failure(d), RQ_ECORRUPT);
                refused += r < 0;
                (void) past_db_close(d);
                assert_int_equal(pwrite(fd, &byte, 1, at), 1);
        }
        assert_true(refused > 0);
        (void) close(fd);
}

static struct { int countdown, error; } trouble;

static bool fails(int fd) {
        char link[32], path[256] = "";
        (void) snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
        if (readlink(link, path, sizeof path - 1) < 0 || strstr(path, "/history/0") == NULL || trouble.countdown-- != 0)
                return false;
        errno = trouble.error;
        return true;
}

static ssize_t failing_write(void *context, int fd, const void *data, size_t size, off_t offset) {
        return fails(fd) ? -1 : files_io_kernel.pwrite(context, fd, data, size, offset);
}

static int failing_sync(void *context, int fd) {
        (void) context;
        return fails(fd) ? -1 : 0;
}

static void test_no_write_fails_with_it(void **state) {
        static files_io io;
        place *p = *state;
        io = files_io_kernel;
        io.pwrite = failing_write;
        io.sync = failing_sync;
        p->options.io = &io;
        trouble.countdown = -1;
        begin(p);
        for (int call = 0; call < 6; call++) { /* three for each piece */
                const uint64_t before = p->at.index;
                trouble.countdown = call;
                trouble.error = call % 2 ? EIO : ENOSPC;
                for (int i = 0; i < 4; i++) {
                        write_one(p, "INSERT INTO t(n, b) VALUES(1, hex(randomblob(500)))");
                        assert_int_equal(files_checkpoint(p->files, &p->at, true), RQ_OK);
                }
                place_close(p);
                open_place(p);
                assert_int_equal(assert_all_states(p), before + 1 + (uint64_t) call / 3);
        }
}

/* The sample has one piece, from a database of three pages to one of two. */
static void test_golden_piece(void **state) {
        enum { PAGE = 512, FRAME = WAL_FRAME_HEADER_BYTES + PAGE };
        static const uint32_t pages[] = { 2, 1, 2 };
        static const history_commit commits[] = { { 7, 7000000, 8, 0, 3 }, { 9, 9000000, 9, 2, 3 } };
        place *p = *state;
        uint8_t database[3 * PAGE], wal[WAL_HEADER_BYTES + 3 * FRAME] = {0}, made[4096], sample[4096];
        for (size_t i = 0; i < sizeof database; i++)
                database[i] = (uint8_t) (i / PAGE + 1);
        memcpy(wal + WAL_HEADER_BYTES + WAL_FRAME_HEADER_BYTES + 16, "the first version", 17);
        memcpy(wal + WAL_HEADER_BYTES + 2 * FRAME + WAL_FRAME_HEADER_BYTES + 64, "the second", 10);
        int fds[3];
        for (int i = 0; i < 3; i++)
                fds[i] = files_io_open_unnamed(&files_io_kernel, p->folder_fd);
        assert_int_equal(pwrite(fds[0], database, sizeof database, 0), sizeof database);
        assert_int_equal(pwrite(fds[1], wal, sizeof wal, 0), sizeof wal);
        piece_source from = { .files = { &files_io_kernel, fds[0], fds[1], PAGE, NULL, NULL, NULL },
                              .commits = commits, .bytes_max = sizeof made };
        piece_head head = { .disk_id = { { 1, 2, 3 } }, .generation = 5, .previous = 4,
                            .salts = { 's', 'a', 'l', 't', 's', 'a', 'l', 't' },
                            .page_size = PAGE, .commit_count = 2, .first = commits[0],
                            .last = { 10, 10000000, 10, 3, 2 } };
        assert_int_equal(page_sums_create(&files_io_kernel, p->folder_fd, "golden", 3, &from.files.sums), RQ_OK);
        assert_int_equal(frame_sums_new(&from.files.frames), RQ_OK);
        for (uint32_t i = 0; i < 3; i++) {
                const uint8_t *frame = wal + WAL_HEADER_BYTES + i * FRAME;
                assert_int_equal(frame_sums_note_header(from.files.frames, i + 1, frame), RQ_OK);
                frame_sums_note_page(from.files.frames, i + 1, frame + WAL_FRAME_HEADER_BYTES, PAGE);
        }
        assert_int_equal(frame_list_make(pages, 3, 0, &from.frames), RQ_OK);
        assert_int_equal(piece_write(&from, &head, fds[2], 0), RQ_OK);
        frame_list_done(&from.frames);
        (void) frame_sums_free(from.files.frames);
        (void) page_sums_free(from.files.sums);
        assert_int_equal(pread(fds[2], made, sizeof made, 0), head.bytes);
        const int fd = open(RQ_GOLDEN_DIR "/history-v1.bin", O_RDONLY);
        assert_int_equal(read(fd, sample, sizeof sample), head.bytes);
        assert_memory_equal(made, sample, head.bytes);
        piece_head found;
        assert_int_equal(piece_read_head(&(piece_place) { .io = &files_io_kernel, .fd = fd }, &found), RQ_OK);
        assert_true(found.generation == 5 && found.page_count == 3 && found.last.index == 10);
        for (int i = 0; i < 3; i++)
                (void) close(fds[i]);
        (void) close(fd);
}

int main(void) {
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
        files_prepare_process();
        const struct CMUnitTest tests[] = {
                TEST(test_steps),
                TEST(test_each_commit_by_index_and_by_time),
                TEST(test_beside_commits_and_checkpoints),
                TEST(test_what_is_written_to_a_past_is_its_own),
                TEST(test_the_oldest_goes_for_size_and_age),
                TEST(test_a_clock_that_was_set_back),
                TEST(test_compressed_states_are_the_same),
                TEST(test_a_compressed_segment_is_never_continued),
                TEST(test_forgetting_during_compression),
                TEST(test_forgetting_and_switching),
                TEST(test_file_that_was_changed_without_it),
                TEST(test_damage_is_never_a_state),
                TEST(test_no_write_fails_with_it),
                TEST(test_golden_piece),
        };
        return cmocka_run_group_tests_name("past", tests, NULL, NULL);
}
