/* A set of images replaces all databases or none, and a repair all files of one database or none, also after a kill or
 * a power cut before any step. */
#include "filled_place.h"

#include <sys/wait.h>

#include "base/cleanup.h"
#include "core/set_format.h"
#include "crash_tree.h"
#include "disk/aside.h"
#include "disk/catalog_file.h"
#include "disk/image.h"
#include "disk/incoming.h"
#include "disk/repaired_files.h"
#include "seed.h"
#include "transfer/set_staging.h"

enum { IMAGE_BYTES_MAX = 64 * 1024, NAMED_COUNT = 2 };

/* All of its databases have one image, whose only row is `value`. */
typedef struct sample {
        int value;
        uint64_t numbers[NAMED_COUNT];
        image_facts facts;
        uint8_t bytes[IMAGE_BYTES_MAX];
} sample;

static sample old_set = { .value = 1, .numbers = { 1, 2 } }, new_set = { .value = 2, .numbers = { 2, 3 } };

static void make_image(sample *s) {
        place *p = place_new();
        image *opened;
        size_t size;
        place_open(p);
        entry(p, "CREATE TABLE t(v); INSERT INTO t VALUES(0)");
        for (int i = 0; i < 3 * s->value; i++)
                entry(p, "UPDATE t SET v = v + 1");
        entry(p, "UPDATE t SET v = v / 3");
        checkpoint_now(p);
        assert_int_equal(image_open(files_images(p->files), 1 << 20, &opened), RQ_OK);
        s->facts = *image_facts_of(opened);
        assert_int_equal(image_read(opened, 0, s->bytes, sizeof s->bytes, &size), RQ_OK);
        assert_int_equal(size, s->facts.bytes);
        (void) image_close(opened);
        place_free(p);
}

static int make_images(void **state) {
        (void) state;
        make_image(&old_set);
        make_image(&new_set);
        return 0;
}

static rq_err put_part(set_staging *staging, const set_header *header, const uint8_t *content, bool *ret_is_complete) {
        RQ_CLEANUP(rq_buf_done) rq_buf head = {0};
        rq_err r = set_header_encode(header, &head);
        if (r >= 0)
                r = set_staging_put(staging, rq_buf_bytes(&head), ret_is_complete);
        return r < 0 ? r : set_staging_put(staging, rq_bytes_of(content, header->bytes), ret_is_complete);
}

static rq_err put_catalog(set_staging *staging, const sample *s, uint64_t durable_index, bool *ret_is_complete) {
        RQ_CLEANUP(rq_buf_done) rq_buf bytes = {0};
        catalog_entry entries[NAMED_COUNT] = {
                { .number = s->numbers[0], .name = "a", .durable_index = durable_index },
                { .number = s->numbers[1], .name = "b", .durable_index = durable_index },
        };
        const database_catalog catalog = { .index = s->facts.id.index, .term = s->facts.id.term, .entries = entries,
                                           .count = NAMED_COUNT };
        const rq_err r = catalog_encode(&catalog, &bytes);
        return r < 0 ? r : put_part(staging, &(set_header) { .is_catalog = true, .bytes = bytes.size }, bytes.data,
                                    ret_is_complete);
}

/* Sends the images with these numbers, then the catalog. */
static rq_err stage(const files_io *io, int folder_fd, const sample *s, const uint64_t *numbers, size_t count,
                    uint64_t durable_index) {
        RQ_CLEANUP(rq_buf_done) rq_buf state = {0};
        const set_staging_options options = {
                .io = io, .folder_fd = folder_fd, .is_set = true, .index = s->facts.id.index, .term = s->facts.id.term,
                .state = { .position = s->facts.position },
        };
        set_staging *staging = NULL;
        bool is_complete = false;
        rq_err r = image_encode_state(&s->facts, &state);
        if (r >= 0)
                r = set_staging_new(&options, &staging);
        for (size_t i = 0; r >= 0 && i < count; i++) {
                const set_header header = { .database = numbers[i], .bytes = s->facts.bytes,
                                            .state = rq_buf_bytes(&state) };
                r = put_part(staging, &header, s->bytes, &is_complete);
        }
        if (r >= 0)
                r = put_catalog(staging, s, durable_index, &is_complete);
        (void) set_staging_free(staging);
        return r < 0 || is_complete ? r : RQ_EAGAIN;
}

/* committed_fd: gets a byte once the commit has returned; -1: none. */
static rq_err install_set(const files_io *io, int folder_fd, const sample *s, int committed_fd) {
        const uint64_t numbers[] = { DEFAULT_DATABASE, s->numbers[0], s->numbers[1] };
        rq_err r = stage(io, folder_fd, s, numbers, 1 + NAMED_COUNT, s->facts.id.index);
        if (r >= 0)
                r = incoming_commit(io, folder_fd);
        if (r >= 0 && committed_fd >= 0 && write(committed_fd, "c", 1) != 1)
                r = RQ_EIO;
        return r < 0 ? r : incoming_finish(io, folder_fd);
}

static void check_database(const place *store, uint64_t number, const sample *s) {
        char path[160];
        RQ_CLEANUP(rq_buf_done) rq_buf problem = {0};
        files *f;
        sqlite3 *reader;
        store_state at;
        (void) snprintf(path, sizeof path, number == DEFAULT_DATABASE ? "%s" : "%s/" DATABASES_DIRECTORY "/%d",
                        store->folder, (int) number);
        RQ_CLEANUP(rq_closep) int fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
        uint32_t next;
        state_file staged;
        assert_int_equal(state_file_read(&files_io_kernel, fd, &staged, &problem), RQ_OK);
        assert_true(staged.sums.id != 0);
        assert_int_equal(files_open(fd, path, -1, &f, &at, &problem), RQ_OK);
        assert_int_equal(at.index, s->facts.id.index);
        assert_int_equal(files_verify_pages(f, 1, UINT32_MAX, &next), RQ_OK);
        assert_int_equal(files_open_reader(f, &reader), RQ_OK);
        sqlite3_stmt *row;
        assert_int_equal(sqlite3_prepare_v2(reader, "SELECT v FROM t", -1, &row, NULL), SQLITE_OK);
        assert_int_equal(sqlite3_step(row), SQLITE_ROW);
        assert_int_equal(sqlite3_column_int(row, 0), s->value);
        (void) sqlite3_finalize(row);
        (void) sqlite3_close(reader);
        (void) files_free(f);
}

/* Does what a start does, and returns the set that the store has. */
static const sample *restart(const place *store) {
        RQ_CLEANUP(catalog_done) database_catalog catalog = {0};
        incoming_discard(store->folder_fd);
        assert_int_equal(incoming_finish(&files_io_kernel, store->folder_fd), RQ_OK);
        assert_int_equal(catalog_file_read(&files_io_kernel, store->folder_fd, &catalog), RQ_OK);
        const sample *s = catalog.index == new_set.facts.id.index ? &new_set : &old_set;
        check_database(store, DEFAULT_DATABASE, s);
        for (size_t i = 0; i < NAMED_COUNT; i++)
                check_database(store, s->numbers[i], s);
        assert_true(faccessat(store->folder_fd, s == &new_set ? "databases/1" : "databases/3", F_OK, 0) < 0);
        assert_true(faccessat(store->folder_fd, INSTALLING_DIRECTORY, F_OK, 0) < 0);
        return s;
}

static rq_err repair_default(const files_io *io, int folder_fd, const sample *s, int committed_fd) {
        RQ_CLEANUP(rq_closep) int staging_fd = -1;
        set_staging *staging = NULL;
        bool is_complete;
        rq_err r = repaired_files_begin(io, folder_fd, &staging_fd);
        const set_staging_options options = {
                .io = io, .folder_fd = staging_fd,
                .state = { .position = s->facts.position, .database = s->facts.database },
        };
        if (r >= 0)
                r = set_staging_new(&options, &staging);
        if (r >= 0)
                r = set_staging_put(staging, rq_bytes_of(s->bytes, s->facts.bytes), &is_complete);
        (void) set_staging_free(staging);
        if (r >= 0)
                r = repaired_files_commit(io, folder_fd, "the rows differ");
        if (r >= 0 && write(committed_fd, "c", 1) != 1)
                r = RQ_EIO;
        return r < 0 ? r : repaired_files_finish(io, folder_fd);
}

static const sample *restart_after_repair(const place *store) {
        store_state position;
        assert_int_equal(repaired_files_finish(&files_io_kernel, store->folder_fd), RQ_OK);
        assert_true(state_file_position(store->folder_fd, ".", &position));
        const sample *s = position.index == new_set.facts.id.index ? &new_set : &old_set;
        check_database(store, DEFAULT_DATABASE, s);
        for (size_t i = 0; i < NAMED_COUNT; i++)
                check_database(store, old_set.numbers[i], &old_set);
        assert_false(repaired_files_are_committed(store->folder_fd));
        return s;
}

/* aside/ is synced without the files_io, so the model of a power cut loses it. */
static const sample *restart_with_quarantine(const place *store) {
        const sample *s = restart_after_repair(store);
        assert_int_equal(aside_has_marked(store->folder_fd), s == &new_set);
        assert_int_equal(faccessat(store->folder_fd, "aside/1/" DATABASE_FILE_NAME, F_OK, 0) == 0, s == &new_set);
        return s;
}

typedef struct replacement {
        rq_err (*run)(const files_io *io, int folder_fd, const sample *s, int committed_fd);
        const sample *(*restart)(const place *store);
} replacement;

/* False: the replacement has fewer steps. */
static bool crash_before(const replacement *what, uint64_t step, tree_crash how) {
        static crash_tree tree;
        place *store = place_new(), *after_cut = place_new();
        int committed[2], status;
        char byte;
        assert_int_equal(install_set(&files_io_kernel, store->folder_fd, &old_set, -1), RQ_OK);
        assert_int_equal(pipe(committed), 0);
        const pid_t child = fork();
        if (child == 0) {
                tree_init(&tree, step, step, how, store->folder_fd, after_cut->folder_fd);
                _exit(what->run(&tree.io, store->folder_fd, &new_set, committed[1]) < 0);
        }
        (void) close(committed[1]);
        assert_int_equal(waitpid(child, &status, 0), child);
        const bool has_crashed = WIFEXITED(status) && WEXITSTATUS(status) == TREE_CRASH_EXIT;
        assert_true(has_crashed || status == 0);
        const sample *found = what->restart(has_crashed && how != TREE_KILL ? after_cut : store);
        assert_true(read(committed[0], &byte, 1) == 0 || found == &new_set);
        (void) close(committed[0]);
        place_free(store);
        place_free(after_cut);
        return has_crashed;
}

static void test_a_crash_leaves_the_old_set_or_the_new(void **state) {
        const uint64_t stride = SHORT_OR(7, 1);
        uint64_t step = 1 + test_seed() % stride;
        (void) state;
        const replacement all = { install_set, restart };
        while (crash_before(&all, step, TREE_KILL) && crash_before(&all, step, TREE_LOSES_ALL))
                step += stride;
        assert_true(step > 40);
}

static void test_a_crash_leaves_the_old_files_or_the_repaired(void **state) {
        const replacement killed = { repair_default, restart_with_quarantine },
                          cut_off = { repair_default, restart_after_repair };
        const uint64_t stride = SHORT_OR(3, 1);
        uint64_t step = 1 + test_seed() % stride;
        (void) state;
        while (crash_before(&killed, step, TREE_KILL) && crash_before(&cut_off, step, TREE_LOSES_ALL))
                step += stride;
        assert_true(step > 20);
}

static void test_an_incomplete_set_is_refused(void **state) {
        const place *p = *state;
        const uint64_t index = new_set.facts.id.index;
        static const struct { uint64_t numbers[4]; size_t count; } wrong[] = {
                { {0}, 0 }, { { 0, 2 }, 2 }, { { 0, 3 }, 2 }, { { 2, 3 }, 2 }, { { 0, 3, 2 }, 3 },
                { { 0, 2, 2, 3 }, 4 },
        };
        static const uint64_t with_late_fork[] = { 0, 2, 3, 99 };
        for (size_t i = 0; i < sizeof wrong / sizeof wrong[0]; i++)
                assert_int_equal(stage(&files_io_kernel, p->folder_fd, &new_set, wrong[i].numbers, wrong[i].count,
                                       index), RQ_EPROTO);
        assert_int_equal(stage(&files_io_kernel, p->folder_fd, &new_set, with_late_fork, 4, index + 1), RQ_EPROTO);
        assert_int_equal(stage(&files_io_kernel, p->folder_fd, &new_set, with_late_fork, 4, index), RQ_OK);
}

static void test_an_installed_database_reopens_after_each_checkpoint(void **state) {
        place *p = place_new();
        (void) state;
        assert_int_equal(install_set(&files_io_kernel, p->folder_fd, &old_set, -1), RQ_OK);
        for (int i = 0; i < 3; i++) {
                place_open(p);
                entry(p, "UPDATE t SET v = v + 1");
                checkpoint_now(p);
                place_close(p);
        }
        place_open(p);
        place_free(p);
}

/* Its sender had no catalog yet. */
static void test_a_single_image_removes_the_catalog(void **state) {
        const place *p = *state;
        const set_staging_options options = {
                .io = &files_io_kernel, .folder_fd = p->folder_fd,
                .state = { .position = new_set.facts.position, .database = new_set.facts.database },
        };
        set_staging *staging;
        bool is_complete;
        assert_int_equal(install_set(&files_io_kernel, p->folder_fd, &old_set, -1), RQ_OK);
        assert_int_equal(set_staging_new(&options, &staging), RQ_OK);
        assert_int_equal(set_staging_put(staging, rq_bytes_of(new_set.bytes, new_set.facts.bytes), &is_complete),
                         RQ_OK);
        assert_true(is_complete);
        (void) set_staging_free(staging);
        assert_int_equal(incoming_commit(&files_io_kernel, p->folder_fd), RQ_OK);
        assert_int_equal(incoming_finish(&files_io_kernel, p->folder_fd), RQ_OK);
        check_database(p, DEFAULT_DATABASE, &new_set);
        assert_true(faccessat(p->folder_fd, CATALOG_FILE_NAME, F_OK, 0) < 0);
        assert_false(database_directories_exist(p->folder_fd));
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_a_crash_leaves_the_old_set_or_the_new),
                cmocka_unit_test(test_a_crash_leaves_the_old_files_or_the_repaired),
                cmocka_unit_test(test_an_installed_database_reopens_after_each_checkpoint),
                cmocka_unit_test_setup_teardown(test_an_incomplete_set_is_refused, setup, teardown),
                cmocka_unit_test_setup_teardown(test_a_single_image_removes_the_catalog, setup, teardown),
        };
        files_prepare_process();
        return cmocka_run_group_tests(tests, make_images, NULL);
}
