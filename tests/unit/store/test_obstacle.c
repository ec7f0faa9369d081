/* Entries that end the store: which one it was is known at the next start, twice is enough, and the others go on. */
#include "entries.h"

#include <errno.h>

#include "execute/obstacle.h"

#define NOT_DONE(why) "{\"results\":[{\"error\":\"not done: " why "\"}],\"error\":\"not done: " why "\"\n"

/* --- what a start finds ------------------------------------------------------------- */

typedef struct run {
        uint64_t notes[NOTE_COUNT];
        obstacle o;
        bench *b; /* for its folder */
} run;

static run *begin(void) {
        run *r = calloc(1, sizeof *r);
        assert_non_null(r);
        r->b = bench_new();
        return r;
}

static void end(run *r) {
        obstacle_done(&r->o);
        bench_free(r->b);
        free(r);
}

/* A start with this much applied. */
static void start(run *r, uint64_t applied) {
        obstacle_done(&r->o);
        assert_int_equal(obstacle_open(&r->o, &files_io_kernel, r->b->dir_fd, r->notes, applied, 0), RQ_OK);
}

static void killed_at(run *r, uint64_t index, uint64_t applied) {
        obstacle_try(&r->o, index);
        start(r, applied);
}

static void dies_at(run *r, uint64_t index, uint64_t applied) {
        if (r->notes[NOTE_CRASHED] == 0)
                r->notes[NOTE_CRASHED] = OBSTACLE_WRITER;
        killed_at(r, index, applied);
}

static void test_the_second_death_counts(void **state) {
        run *r = begin();
        (void) state;
        start(r, 4);
        dies_at(r, 9, 4); /* amid a transaction of entries 5 to 9 */
        assert_true(obstacle_wants_alone(&r->o, 5) && obstacle_wants_alone(&r->o, 9) &&
                    !obstacle_wants_alone(&r->o, 10));
        assert_false(obstacle_is_at(&r->o, 9));
        dies_at(r, 9, 8);
        assert_true(obstacle_is_at(&r->o, 9));
        memset(r->notes, 0, sizeof r->notes); /* also after a restart of the machine */
        start(r, 2);
        assert_true(obstacle_is_at(&r->o, 9));
        start(r, 9); /* another node's database is beyond it */
        assert_false(obstacle_is_at(&r->o, 9));
        start(r, 2);
        assert_false(obstacle_is_at(&r->o, 9));
        end(r);
}

/* What an entry left behind may end the process at the COMMIT of a later one. */
static void test_another_entry_begins_anew(void **state) {
        run *r = begin();
        (void) state;
        start(r, 4);
        dies_at(r, 9, 4);
        dies_at(r, 7, 6);
        assert_false(obstacle_is_at(&r->o, 7));
        dies_at(r, 7, 6);
        assert_true(obstacle_is_at(&r->o, 7));
        end(r);
}

/* By an operator, or since memory ran out: other entries may be to blame, or none. */
static void test_kills_count_half(void **state) {
        run *r = begin();
        (void) state;
        start(r, 4);
        for (int i = 0; i < 3; i++) {
                killed_at(r, 5, 4);
                assert_false(obstacle_is_at(&r->o, 5));
        }
        killed_at(r, 5, 4);
        assert_true(obstacle_is_at(&r->o, 5));
        end(r);
}

static void test_other_deaths_are_no_entrys_doing(void **state) {
        run *r = begin();
        (void) state;
        start(r, 4);
        for (int i = 0; i < 5; i++) {
                obstacle_rest(&r->o); /* nothing ran */
                start(r, 4);
                obstacle_forgive(r->notes);
                dies_at(r, 5, 4); /* killed while it was to stop */
                r->notes[NOTE_CRASHED] = OBSTACLE_READER;
                dies_at(r, 5, 4);
                dies_at(r, 4, 4); /* it was committed */
        }
        assert_int_equal(r->o.stuck_index, 0);
        end(r);
}

static void test_a_file_that_is_no_good_is_said(void **state) {
        run *r = begin();
        (void) state;
        start(r, 4);
        dies_at(r, 5, 4);
        dies_at(r, 5, 4);
        int fd = openat(r->b->dir_fd, OBSTACLE_FILE_NAME, O_RDWR | O_CLOEXEC);
        assert_int_equal(pwrite(fd, "x", 1, 17), 1);
        (void) close(fd);
        assert_int_equal(obstacle_open(&r->o, &files_io_kernel, r->b->dir_fd, r->notes, 4, 0), RQ_ECORRUPT);
        end(r);
}

/* The frozen file is read, and what is written now is the same. */
static void test_the_file_is_that_of_version_1(void **state) {
        uint8_t golden[OBSTACLE_FILE_BYTES + 1], now[OBSTACLE_FILE_BYTES + 1];
        const uint64_t index = 0x1122334455667788;
        run *r = begin();
        (void) state;
        int from = open(RQ_GOLDEN_DIR "/stuck-v1.bin", O_RDONLY | O_CLOEXEC);
        assert_int_equal(read(from, golden, sizeof golden), OBSTACLE_FILE_BYTES);
        (void) close(from);
        start(r, 4);
        dies_at(r, index, 4);
        dies_at(r, index, 4);
        int fd = openat(r->b->dir_fd, OBSTACLE_FILE_NAME, O_RDWR | O_CLOEXEC);
        assert_int_equal(read(fd, now, sizeof now), OBSTACLE_FILE_BYTES);
        assert_memory_equal(now, golden, OBSTACLE_FILE_BYTES);
        (void) close(fd);
        end(r);
}

static void test_left_out_in_any_order(void **state) {
        run *r = begin();
        static const uint64_t some[] = { 9, 3, 7, 3, 12, 1, 5, 11, 2, 10, 9 };
        (void) state;
        start(r, 0);
        for (size_t i = 0; i < sizeof some / sizeof some[0]; i++)
                assert_int_equal(obstacle_leave_out(&r->o, some[i], false), RQ_OK);
        for (uint64_t index = 0; index < 14; index++) {
                bool wanted = false;
                for (size_t i = 0; i < sizeof some / sizeof some[0]; i++)
                        wanted |= some[i] == index;
                assert_int_equal(obstacle_is_left_out(&r->o, index), wanted);
        }
        end(r);
}

/* --- the applier ---------------------------------------------------------------------- */

static void four_entries(bench *b) {
        b->next_index = 1;
        b->clock_us = 1767225600000000u;
        entry(b, "CREATE TABLE t(v)");
        entry(b, "INSERT INTO t VALUES(1)");
        entry(b, "INSERT INTO t VALUES(2)");
        entry(b, "INSERT INTO t VALUES(3)");
}

static void reopen_after_death_at(bench *b, uint64_t index) {
        files_notes(b->files)[NOTE_TRYING] = index;
        files_notes(b->files)[NOTE_CRASHED] = OBSTACLE_WRITER;
        bench_close(b);
        bench_open(b);
}

static void test_the_store_stops_before_it_and_goes_on_without_it(void **state) {
        bench *b = bench_new();
        size_t applied, bytes;
        (void) state;
        bench_open(b);
        reopen_after_death_at(b, 3);
        reopen_after_death_at(b, 3);
        assert_int_equal(applier_stuck_index(b->applier), 3);
        four_entries(b);
        assert_int_equal(applier_run(b->applier, rq_buf_bytes(&b->records), NULL, NULL, &b->out, &applied, &bytes),
                         RQ_OK);
        assert_int_equal(applied, 1); /* one by one, up to there */
        rq_buf_consume(&b->records, bytes);
        assert_int_equal(run_queued(b, 0), RQ_EBUSY);
        assert_int_equal(applier_state(b->applier)->index, 2);
        free(answers(b));

        assert_int_equal(applier_leave_out(b->applier, 3, false), RQ_OK);
        assert_int_equal(applier_stuck_index(b->applier), 0);
        b->next_index = 3;
        entry(b, "INSERT INTO t VALUES(2)");
        entry(b, "INSERT INTO t VALUES(3)");
        request(b, "SELECT group_concat(v) AS v FROM t");
        assert_answers(b, NOT_DONE("this write ends the database service on every node, "
                                   "and was left out on all of them")
                          "{\"results\":[{\"last_insert_id\":2,\"rows_affected\":1}]\n"
                          "{\"results\":[{\"columns\":[\"v\"],\"types\":[\"text\"],\"values\":[[\"1,3\"]]}]\n");
        bench_free(b);
}

/* Who was stuck and who heard of it before come to the same. */
static void test_an_entry_left_out_has_one_outcome(void **state) {
        uint64_t hashes[2];
        (void) state;
        for (int stuck = 0; stuck < 2; stuck++) {
                bench *b = bench_new();
                bench_open(b);
                for (int i = 0; i < 2 * stuck; i++)
                        reopen_after_death_at(b, 3);
                four_entries(b);
                assert_int_equal(applier_leave_out(b->applier, 3, false), RQ_OK);
                assert_int_equal(run_queued(b, 0), RQ_OK);
                hashes[stuck] = applier_state(b->applier)->outcome_hash;
                bench_free(b);
        }
        assert_true(hashes[0] == hashes[1]);
}

/* --- entries that need more disk than there is ----------------------------------------- */

enum { FILE_BYTES_MAX = 300 * 1000 };

static ssize_t small_pwrite(void *context, int fd, const void *data, size_t size, off_t offset) {
        uint64_t *writes = context;
        (*writes)++;
        if (offset + (off_t) size <= FILE_BYTES_MAX)
                return files_io_kernel.pwrite(NULL, fd, data, size, offset);
        errno = ENOSPC;
        return -1;
}

static void test_what_needs_more_disk_than_there_is(void **state) {
        uint64_t writes = 0;
        files_io io = files_io_kernel;
        bench *b = bench_new();
        size_t applied, bytes;
        (void) state;
        io.context = &writes;
        io.pwrite = small_pwrite;
        b->io = &io;
        bench_open(b);
        entry(b, "CREATE TABLE t(v)");
        assert_answers(b, "{\"results\":[{}]\n");
        entry(b, "INSERT INTO t WITH RECURSIVE r(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM r LIMIT 200) "
                 "SELECT randomblob(3000) FROM r");
        const rq_bytes records = rq_buf_bytes(&b->records);
        for (int i = 0; i < 3; i++) {
                assert_int_equal(applier_large_index(b->applier), 0);
                applier_hold(b->applier, 2); /* it doesn't yet lack room */
                assert_int_equal(applier_run(b->applier, records, NULL, NULL, &b->out, &applied, &bytes), RQ_ENOSPC);
        }
        assert_int_equal(applier_large_index(b->applier), 2);
        /* There is no more room than before, unless another program frees some of this disk just now. */
        for (int i = 0; i < 20 && writes > 0; i++) {
                writes = 0;
                assert_int_equal(applier_run(b->applier, records, NULL, NULL, &b->out, &applied, &bytes), RQ_ENOSPC);
        }
        assert_int_equal(writes, 0);
        assert_int_equal(applier_stuck_index(b->applier), 0);
        applier_hold(b->applier, 2);
        assert_int_equal(applier_stuck_index(b->applier), 2);
        const uint64_t next_index = b->next_index;
        bench_close(b); /* the promise holds after a restart */
        b->io = NULL;
        bench_open(b);
        b->next_index = next_index;
        assert_true(applier_is_held(b->applier));
        assert_int_equal(applier_run(b->applier, records, NULL, NULL, &b->out, &applied, &bytes), RQ_EBUSY);
        assert_int_equal(applier_leave_out(b->applier, 2, true), RQ_OK);
        entry(b, "INSERT INTO t VALUES(1)");
        assert_answers(b, NOT_DONE("no node has enough free disk for this write, and it was left out on all of them")
                          "{\"results\":[{\"last_insert_id\":1,\"rows_affected\":1}]\n");
        bench_close(b); /* the next obstacle is of another kind */
        bench_open(b);
        assert_int_equal(applier_stuck_index(b->applier), 0);
        assert_false(applier_is_held(b->applier));
        bench_free(b);
}

/* The WAL is as large as it can be, and all in it is in the database file after a checkpoint. */
static void test_the_wal_gives_its_room_back(void **state) {
        uint64_t writes = 0;
        files_io io = files_io_kernel;
        bench *b = bench_new();
        (void) state;
        io.context = &writes;
        io.pwrite = small_pwrite;
        b->io = &io;
        bench_open(b);
        entry(b, "CREATE TABLE t(v)", "INSERT INTO t VALUES(0)");
        for (int i = 0; i < 100; i++)
                entry(b, "UPDATE t SET v = randomblob(20000)");
        assert_int_equal(run_queued(b, 1), RQ_OK);
        assert_int_equal(applier_state(b->applier)->index, 101);
        assert_int_equal(applier_large_index(b->applier), 0);
        bench_free(b);
}

/* A reader does not keep the WAL from giving its space back. But while its old pages take space, an entry that does not
 * fit only waits. */
static void test_old_pages_of_readers_make_no_entry_too_large(void **state) {
        uint64_t writes = 0;
        files_io io = files_io_kernel;
        bench *b = bench_new();
        size_t applied, bytes;
        sqlite3 *reader;
        (void) state;
        io.context = &writes;
        io.pwrite = small_pwrite;
        b->io = &io;
        bench_open(b);
        entry(b, "CREATE TABLE t(v)", "INSERT INTO t VALUES(randomblob(100000))");
        assert_int_equal(run_queued(b, 1), RQ_OK);
        assert_int_equal(files_open_reader(b->files, &reader), RQ_OK);
        assert_int_equal(sqlite3_exec(reader, "BEGIN; SELECT count(*) FROM t", NULL, NULL, NULL), SQLITE_OK);
        for (int i = 0; i < 4; i++) { /* more than the WAL has space for */
                entry(b, "UPDATE t SET v = randomblob(100000)");
                assert_int_equal(run_queued(b, 1), RQ_OK);
        }
        entry(b, "UPDATE t SET v = randomblob(2000000)");
        const rq_bytes records = rq_buf_bytes(&b->records);
        for (int i = 0; i < 5; i++) {
                assert_int_equal(applier_run(b->applier, records, NULL, NULL, &b->out, &applied, &bytes), RQ_ENOSPC);
                assert_int_equal(applier_large_index(b->applier), 0);
        }
        assert_int_equal(sqlite3_close(reader), SQLITE_OK);
        for (int i = 0; i < 60000 && files_have_old_pages(b->files); i++)
                (void) usleep(1000);
        for (int i = 0; i < 5 && applier_large_index(b->applier) == 0; i++)
                assert_int_equal(applier_run(b->applier, records, NULL, NULL, &b->out, &applied, &bytes), RQ_ENOSPC);
        assert_int_equal(applier_large_index(b->applier), 6);
        bench_free(b);
}

/* The disk may have room later, and the client's next try has the same key. */
static void test_the_key_of_a_write_without_room_is_free(void **state) {
        (void) state;
        for (int for_room = 0; for_room < 2; for_room++) {
                bench *b = bench_new();
                const request keyed = { .sql = { "INSERT INTO t VALUES(1)" }, .key = "order" };
                bench_open(b);
                entry(b, "CREATE TABLE t(v)");
                assert_int_equal(applier_leave_out(b->applier, 2, for_room == 1), RQ_OK);
                for (int i = 0; i < 3; i++)
                        entry_of(b, &keyed);
                request(b, "SELECT count(*) AS n FROM t");
                assert_int_equal(run_queued(b, 0), RQ_OK);
                char *got = answers(b);
                const char *done = strstr(got, "{\"results\":[{\"last_insert_id\":1,\"rows_affected\":1}]\n"
                                               "{\"results\":[{\"last_insert_id\":1,\"rows_affected\":1}]\n");
                assert_int_equal(done != NULL, for_room);
                assert_non_null(strstr(got, for_room == 1 ? "\"values\":[[1]]" : "\"values\":[[0]]"));
                free(got);
                bench_free(b);
        }
}

int main(void) {
        files_prepare_process();
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_what_needs_more_disk_than_there_is),
                cmocka_unit_test(test_the_wal_gives_its_room_back),
                cmocka_unit_test(test_old_pages_of_readers_make_no_entry_too_large),
                cmocka_unit_test(test_the_key_of_a_write_without_room_is_free),
                cmocka_unit_test(test_the_second_death_counts),
                cmocka_unit_test(test_another_entry_begins_anew),
                cmocka_unit_test(test_kills_count_half), cmocka_unit_test(test_other_deaths_are_no_entrys_doing),
                cmocka_unit_test(test_a_file_that_is_no_good_is_said),
                cmocka_unit_test(test_the_file_is_that_of_version_1),
                cmocka_unit_test(test_left_out_in_any_order),
                cmocka_unit_test(test_the_store_stops_before_it_and_goes_on_without_it),
                cmocka_unit_test(test_an_entry_left_out_has_one_outcome),
        };
        return cmocka_run_group_tests_name("obstacle", tests, NULL, NULL);
}
