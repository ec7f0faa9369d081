/* The swap of the database for a staged file, also killed before each of its steps. */
#include "filled_place.h"

#include <errno.h>
#include <limits.h>
#include <string.h>
#include <sys/wait.h>

#include "base/cleanup.h"
#include "disk/swap.h"
#include "load/load_swap.h"

static void stage(place *p, const char *statements) {
        char path[128];
        sqlite3 *db;
        (void) snprintf(path, sizeof path, "%s/" SWAP_FILE_NAME, p->folder);
        (void) unlink(path);
        assert_int_equal(sqlite3_open(path, &db), SQLITE_OK);
        sql(db, "PRAGMA journal_mode = OFF; PRAGMA page_size = 8192");
        sql(db, statements);
        (void) sqlite3_close(db);
}

static void test_swap(void **state) {
        place *p = *state;
        rq_buf problem = {0};
        sqlite3 *reader;
        fill(p);
        entry(p, "INSERT INTO t VALUES(5000, 1, NULL)"); /* in the WAL alone */
        stage(p, "CREATE TABLE u(a); INSERT INTO u VALUES(42)");
        store_state to = p->at;
        to.index = 77;
        to.term = 5;
        assert_int_equal(files_open_reader(p->files, &reader), RQ_OK);
        assert_int_equal(files_swap(p->files, &to, FILES_SWAP_ANY, &problem), RQ_OK);
        assert_int_equal(number(reader, "SELECT count(*) FROM t"), 401); /* the old one is still read */
        (void) sqlite3_close(reader);
        assert_int_equal(files_checkpoint(p->files, &p->at, true), RQ_OK); /* does nothing */
        place_close(p);
        place_open(p);
        assert_int_equal(p->at.index, 77);
        assert_int_equal(p->at.term, 5);
        assert_int_equal(number(p->writer, "SELECT a FROM u"), 42);
        entry(p, "INSERT INTO u VALUES(43)");
        place_close(p);
        place_open(p);
        assert_int_equal(p->at.index, 78);
        assert_int_equal(number(p->writer, "SELECT sum(a) FROM u"), 85);
        rq_buf_done(&problem);
}

static void test_swap_refuses_what_is_no_database(void **state) {
        place *p = *state;
        rq_buf problem = {0};
        fill(p);
        assert_int_equal(files_swap(p->files, &p->at, FILES_SWAP_ANY, &problem), RQ_ENOENT);
        stage(p, "CREATE TABLE u(a)");
        int fd = openat(p->folder_fd, SWAP_FILE_NAME, O_RDWR);
        assert_int_equal(ftruncate(fd, 8192), 0);
        rq_buf_done(&problem);
        assert_int_equal(files_swap(p->files, &p->at, FILES_SWAP_ANY, &problem), RQ_ECORRUPT);
        assert_true(problem.size > 0);
        assert_int_equal(pwrite(fd, "not SQLite", 10, 0), 10);
        rq_buf_done(&problem);
        assert_int_equal(files_swap(p->files, &p->at, FILES_SWAP_ANY, &problem), RQ_ECORRUPT);
        (void) close(fd);
        rq_buf_done(&problem);
        /* Nothing has changed, and a start takes it away. */
        entry(p, "INSERT INTO t VALUES(5000, 1, NULL)");
        place_close(p);
        place_open(p);
        assert_int_equal(number(p->writer, "SELECT count(*) FROM t"), 401);
        assert_int_equal(faccessat(p->folder_fd, SWAP_FILE_NAME, F_OK, 0), -1);
}

/* What was applied is given up for nothing that is older, or the same. */
static void test_swap_never_goes_back(void **state) {
        place *p = *state;
        rq_buf problem = {0};
        fill(p);
        stage(p, "CREATE TABLE u(a); INSERT INTO u VALUES(42)");
        store_state to = p->at;
        for (uint64_t behind = 0; behind < 3; behind++) {
                to.index = p->at.index - behind;
                rq_buf_done(&problem);
                assert_int_equal(files_swap(p->files, &to, p->at.index, &problem), RQ_EEXIST);
                assert_true(problem.size > 0);
        }
        /* A checkpoint that is further than what the caller says counts, too. */
        assert_int_equal(files_checkpoint(p->files, &p->at, true), RQ_OK);
        to.index = p->at.index - 1;
        rq_buf_done(&problem);
        assert_int_equal(files_swap(p->files, &to, 0, &problem), RQ_EEXIST);
        assert_false(files_swapped(p->files));
        entry(p, "INSERT INTO t VALUES(5000, 1, NULL)");
        assert_int_equal(number(p->writer, "SELECT count(*) FROM t"), 401);
        to.index = p->at.index + 1;
        rq_buf_done(&problem);
        assert_int_equal(files_swap(p->files, &to, p->at.index, &problem), RQ_OK);
        place_close(p);
        place_open(p);
        assert_int_equal(p->at.index, to.index);
        assert_int_equal(number(p->writer, "SELECT a FROM u"), 42);
        rq_buf_done(&problem);
}

/* --- killed before each step ------------------------------------------------ */

typedef struct killer { int left, syncs; /* the one after so many fails */ } killer;

static void count_down(void *context) {
        killer *k = context;
        if (k->left-- == 0)
                _exit(9);
}

static int k_open(void *c, int folder, const char *name, int flags) {
        return files_io_kernel.open(c, folder, name, flags);
}
static ssize_t k_pread(void *c, int fd, void *data, size_t size, off_t at) {
        return files_io_kernel.pread(c, fd, data, size, at);
}
static ssize_t k_pwrite(void *c, int fd, const void *data, size_t size, off_t at) {
        count_down(c);
        return files_io_kernel.pwrite(NULL, fd, data, size, at);
}
static int k_truncate(void *c, int fd, off_t size) {
        count_down(c);
        return files_io_kernel.truncate(NULL, fd, size);
}
static int k_sync(void *c, int fd) {
        count_down(c);
        return files_io_kernel.sync(NULL, fd);
}
static int k_sync_folder(void *c, int fd) {
        count_down(c);
        return files_io_kernel.sync_folder(NULL, fd);
}
static int k_rename(void *c, int folder, const char *from, const char *to) {
        count_down(c);
        return files_io_kernel.rename(NULL, folder, from, to);
}

/* Exit code: 0 if it got to the end. */
static int swap_in_child(place *p, int steps) {
        pid_t pid = fork();
        if (pid == 0) {
                killer k = { .left = 1 << 30 };
                const files_io io = { .context = &k,
                                      .open = k_open,
                                      .pread = k_pread,
                                      .pwrite = k_pwrite,
                                      .truncate = k_truncate,
                                      .sync = k_sync,
                                      .sync_folder = k_sync_folder,
                                      .rename = k_rename };
                rq_buf problem = {0};
                p->options.io = &io;
                if (place_try_open(p) != RQ_OK)
                        _exit(3);
                sql(p->writer, "INSERT INTO t VALUES(NULL, 1, NULL)");
                p->at.index++;
                files_committed(p->files, &p->at);
                store_state to = p->at;
                to.index = 1000;
                stage(p, "CREATE TABLE u(a); INSERT INTO u VALUES(42)"); /* a start before would have deleted it */
                k.left = steps;
                if (files_swap(p->files, &to, FILES_SWAP_ANY, &problem) != RQ_OK)
                        _exit(4);
                p->files = files_free(p->files);
                if (place_try_open(p) != RQ_OK || p->at.index != 1000)
                        _exit(5);
                _exit(0);
        }
        int status;
        assert_int_equal(waitpid(pid, &status, 0), pid);
        assert_true(WIFEXITED(status));
        return WEXITSTATUS(status);
}

static void test_swap_killed_before_each_step(void **state) {
        place *p = *state;
        int code = 9, old = 0, new = 0;
        fill(p);
        place_close(p);
        for (int steps = 0; code != 0; steps++) {
                code = swap_in_child(p, steps);
                assert_true(code == 0 || code == 9);
                place_open(p);
                assert_pages_sound(p);
                if (p->at.index == 1000) {
                        assert_int_equal(number(p->writer, "SELECT a FROM u"), 42);
                        new++;
                        /* Back to where the next round begins. */
                        rq_buf problem = {0};
                        stage(p, "CREATE TABLE t(id INTEGER PRIMARY KEY, n INT, b BLOB)");
                        store_state to = p->at;
                        to.index = 10;
                        assert_int_equal(files_swap(p->files, &to, FILES_SWAP_ANY, &problem), RQ_OK);
                        place_close(p);
                        place_open(p);
                        assert_int_equal(p->at.index, 10);
                } else {
                        assert_true(number(p->writer, "SELECT count(*) FROM t") > 0);
                        old++;
                }
                assert_int_equal(faccessat(p->folder_fd, SWAP_FILE_NAME, F_OK, 0), -1);
                assert_int_equal(faccessat(p->folder_fd, SUMS_SWAP_NAME, F_OK, 0), -1);
                place_close(p);
        }
        assert_true(old >= 2 && new >= 5);
}

static int f_sync(void *c, int fd) {
        killer *k = c;
        if (files_io_kernel.sync(NULL, fd) < 0 || k->syncs-- != 0)
                return 0;
        errno = EIO;
        return -1;
}

/* The disk has the intent, though it says that it failed. */
static void test_a_load_whose_intent_fails(void **state) {
        place *p = *state;
        killer k = { .left = INT_MAX, .syncs = INT_MAX };
        const files_io io = { .context = &k,
                              .open = k_open,
                              .pread = k_pread,
                              .pwrite = k_pwrite,
                              .truncate = k_truncate,
                              .sync = f_sync,
                              .sync_folder = k_sync_folder,
                              .rename = k_rename };
        char path[128];
        sqlite3 *db;
        fill(p);
        place_close(p);
        p->options.io = &io;
        place_open(p);
        (void) snprintf(path, sizeof path, "%s/db.sqlite.load", p->folder);
        assert_int_equal(sqlite3_open(path, &db), SQLITE_OK);
        sql(db, "CREATE TABLE u(a, b); INSERT INTO u VALUES(42, zeroblob(5000000))");
        (void) sqlite3_close(db);
        const int fd = open(path, O_RDWR | O_CLOEXEC);
        store_state to = p->at;
        to.index = 1000;
        assert_true(load_swap_stage(p->files, p->writer, fd, path));
        k.syncs = 2; /* those of the file and of its sums are good */
        assert_false(load_swap_commit(p->files, &to, path));
        assert_true(files_broken(p->files));
        (void) close(fd);
        place_close(p);
        p->options.io = NULL;
        place_open(p);
        assert_int_equal(p->at.index, 1000);
        assert_int_equal(number(p->writer, "SELECT a FROM u"), 42);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test_setup_teardown(test_swap, setup, teardown),
                cmocka_unit_test_setup_teardown(test_swap_never_goes_back, setup, teardown),
                cmocka_unit_test_setup_teardown(test_swap_refuses_what_is_no_database, setup, teardown),
                cmocka_unit_test_setup_teardown(test_swap_killed_before_each_step, setup, teardown),
                cmocka_unit_test_setup_teardown(test_a_load_whose_intent_fails, setup, teardown),
        };
        files_prepare_process();
        return cmocka_run_group_tests(tests, NULL, NULL);
}
