/* Objects in a folder: whole or not there, with the id where rqlite keeps it. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <cmocka.h>

#include <dirent.h>
#include <fcntl.h>
#include <ftw.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "objects/object_store.h"

static char folder[64];
static rq_buf problem;

static int remove_one(const char *path, const struct stat *st, int type, struct FTW *at) {
        (void) st;
        (void) type;
        (void) at;
        return remove(path);
}

static int make_folder(void **state) {
        (void) strcpy(folder, "/tmp/rq-test-objects-XXXXXX");
        *state = mkdtemp(folder);
        return *state == NULL;
}

static int remove_folder(void **state) {
        (void) state;
        rq_buf_done(&problem);
        return nftw(folder, remove_one, 16, FTW_DEPTH | FTW_PHYS);
}

static object_store *open_folder(void) {
        const object_place place = { .kind = OBJECT_FILE, .dir = folder };
        object_store *store = NULL;
        assert_int_equal(object_store_open(&place, &store, &problem), RQ_OK);
        return store;
}

static const char *said(void) { return problem.size > 0 ? (const char *) problem.data : ""; }

static void put(object_store *store, const char *key, const char *text, const object_meta *meta) {
        object_put *put = NULL;
        assert_int_equal(object_put_begin(store, key, meta, &put, &problem), RQ_OK);
        for (const char *c = text; *c != '\0'; c++)
                assert_int_equal(object_put_piece(put, rq_bytes_of(c, 1), &problem), RQ_OK);
        assert_int_equal(object_put_finish(put, &problem), RQ_OK);
        assert_null(object_put_free(put));
}

static rq_err collect(void *arg, rq_bytes piece) { return rq_buf_append_bytes(arg, piece); }

static void expect(object_store *store, const char *key, const char *text) {
        RQ_CLEANUP(rq_buf_done) rq_buf got = {0};
        object_meta meta;
        assert_int_equal(object_get(store, key, &meta, collect, &got, &problem), RQ_OK);
        assert_int_equal(meta.size, strlen(text));
        assert_true(rq_bytes_equal(rq_buf_bytes(&got), rq_bytes_text(text)));
}

static size_t file_count(const char *path) {
        size_t count = 0;
        DIR *dir = opendir(path);
        assert_non_null(dir);
        while (readdir(dir) != NULL)
                count++;
        (void) closedir(dir);
        return count - 2;
}

static char *path_in(const char *name) {
        static char path[256];
        (void) snprintf(path, sizeof path, "%s/%s", folder, name);
        return path;
}

static void write_file(const char *name, const char *text) {
        FILE *f = fopen(path_in(name), "w");
        assert_non_null(f);
        assert_true(fputs(text, f) >= 0);
        assert_int_equal(fclose(f), 0);
}

static void test_put_and_get(void **state) {
        object_store *store = open_folder();
        object_meta meta = { .has_id = true, .id = 23 };
        struct stat st;
        (void) state;
        put(store, "db.sqlite", "hello", &meta);
        expect(store, "db.sqlite", "hello");
        assert_int_equal(stat(path_in("db.sqlite"), &st), 0);
        assert_int_equal(st.st_mode & 0777, 0600);
        assert_int_equal(file_count(folder), 3); /* with METADATA.json, and what is noted of this one */

        meta = (object_meta) {0};
        assert_int_equal(object_head(store, "db.sqlite", &meta, &problem), RQ_OK);
        assert_true(meta.has_id);
        assert_int_equal(meta.id, 23);
        assert_int_equal(meta.size, 5);
        assert_true(meta.modified_ms > INT64_C(1600000000000));

        put(store, "db.sqlite", "", NULL); /* the old id isn't the new object's */
        assert_int_equal(object_head(store, "db.sqlite", &meta, &problem), RQ_OK);
        assert_false(meta.has_id);
        assert_int_equal(meta.size, 0);
        assert_int_equal(object_delete(store, "db.sqlite", &problem), RQ_OK);
        assert_int_equal(object_delete(store, "db.sqlite", &problem), RQ_OK);
        assert_int_equal(object_head(store, "db.sqlite", &meta, &problem), RQ_ENOENT);
        assert_non_null(strstr(said(), "db.sqlite"));
        assert_null(object_store_free(store));
}

/* METADATA.json as rqlite writes and reads it. */
static void test_metadata_of_rqlite(void **state) {
        object_store *store = open_folder();
        object_meta meta = { .has_id = true, .id = 7 };
        char text[512] = "", expected[256];
        (void) state;
        write_file("theirs.sqlite", "x");
        (void) snprintf(expected, sizeof expected, "{\"id\":\"42\",\"timestamp\":1795411834299,\"name\":\"%s\"}",
                        path_in("theirs.sqlite"));
        write_file("METADATA.json", expected);
        assert_int_equal(object_head(store, "theirs.sqlite", &meta, &problem), RQ_OK);
        assert_true(meta.has_id);
        assert_int_equal(meta.id, 42);

        write_file("METADATA.json", "{\"id\":\"-1\",\"name\":\"/a/theirs.sqlite\"}");
        assert_int_equal(object_head(store, "theirs.sqlite", &meta, &problem), RQ_OK);
        assert_false(meta.has_id);
        write_file("METADATA.json", "{\"id\":");
        assert_int_equal(object_head(store, "theirs.sqlite", &meta, &problem), RQ_OK);
        assert_false(meta.has_id);

        meta = (object_meta) { .has_id = true, .id = UINT64_MAX };
        put(store, "ours", "y", &meta);
        FILE *f = fopen(path_in("METADATA.json"), "r");
        assert_non_null(f);
        assert_true(fread(text, 1, sizeof text - 1, f) > 0);
        (void) fclose(f);
        (void) snprintf(expected, sizeof expected, ",\"name\":\"%s\"}", path_in("ours"));
        assert_ptr_equal(strstr(text, "{\"id\":\"18446744073709551615\",\"timestamp\":1"), text);
        assert_string_equal(strstr(text, ",\"name\""), expected);
        assert_null(object_store_free(store));
}

static void expect_owner(object_store *store, const char *key, uint64_t id, const char *owner) {
        object_meta meta;
        assert_int_equal(object_head(store, key, &meta, &problem), RQ_OK);
        assert_int_equal(meta.has_id, id != 0);
        if (id != 0)
                assert_int_equal(meta.id, id);
        assert_string_equal(meta.owner, owner);
}

static void make_old(const char *name, time_t when) {
        const struct timespec times[2] = { { .tv_sec = when }, { .tv_sec = when } };
        assert_int_equal(utimensat(AT_FDCWD, path_in(name), times, 0), 0);
}

/* METADATA.json has the latest only; whose the others are is known nevertheless. */
static void test_objects_of_two_clusters(void **state) {
        object_store *store = open_folder();
        (void) state;
        put(store, "orders", "1", &(object_meta) { .has_id = true, .id = 7, .owner = "a" });
        put(store, "users", "22", &(object_meta) { .has_id = true, .id = 5, .owner = "b" });
        expect_owner(store, "orders", 7, "a");
        expect_owner(store, "users", 5, "b");
        write_file("users", "by hand"); /* in the place of the one that METADATA.json is about */
        write_file("orders", "by hand");
        expect_owner(store, "users", 0, "");
        expect_owner(store, "orders", 0, "");
        put(store, "orders", "1", &(object_meta) { .has_id = true, .id = 8, .owner = "a" });
        put(store, "orders", "2", NULL); /* of the same size as the one before: it doesn't get its id */
        expect_owner(store, "orders", 0, "");
        assert_int_equal(unlink(path_in("orders")), 0);
        put(store, "more", "1", &(object_meta) { .has_id = true, .id = 9, .owner = "a" });
        assert_int_equal(unlink(path_in("more")), 0);
        make_old(".METADATA-more", 1600000000); /* a new one may be that of an object that is about to come */
        put(store, "users", "1", NULL);
        assert_int_equal(file_count(folder), 2); /* "users" and METADATA.json: nothing stays of what was deleted */
        assert_null(object_store_free(store));
}

/* As on a share of Windows, which sets the time when the file is closed. */
static void test_time_set_by_a_server(void **state) {
        object_store *store = open_folder();
        struct stat st;
        (void) state;
        put(store, "orders", "1", &(object_meta) { .has_id = true, .id = 7, .owner = "a" });
        put(store, "users", "22", &(object_meta) { .has_id = true, .id = 5, .owner = "b" });
        assert_int_equal(stat(path_in("orders"), &st), 0);
        const struct timespec times[] = { st.st_mtim, { .tv_sec = st.st_mtim.tv_sec + 1, .tv_nsec = 1 } };
        assert_int_equal(utimensat(AT_FDCWD, path_in("orders"), times, 0), 0);
        expect_owner(store, "orders", 7, "a");
        make_old("orders", st.st_mtim.tv_sec + 3); /* another one of the same size */
        expect_owner(store, "orders", 0, "");
        assert_null(object_store_free(store));
}

/* Before the object gets its name, and behind that: both the old and the new one are known to be ours. */
static void test_killed_between_object_and_metadata(void **state) {
        object_store *store = open_folder();
        (void) state;
        put(store, "orders", "old", &(object_meta) { .has_id = true, .id = 7, .owner = "a" });
        make_old("orders", 1600000000);
        write_file(".METADATA-orders", "{\"id\":\"7\",\"timestamp\":1600000000000,\"size\":3,\"name\":\"/x/orders\","
                                       "\"cluster\":\"a\"}");
        put(store, "users", "22", &(object_meta) { .has_id = true, .id = 5, .owner = "b" });
        char old[256];
        (void) snprintf(old, sizeof old, "%s", path_in("old"));
        assert_int_equal(link(path_in("orders"), old), 0);
        put(store, "orders", "new", &(object_meta) { .has_id = true, .id = 8, .owner = "a" });
        assert_int_equal(unlink(path_in("METADATA.json")), 0); /* the last one to be written */
        expect_owner(store, "orders", 8, "a");
        assert_int_equal(rename(old, path_in("orders")), 0);
        expect_owner(store, "orders", 7, "a");
        assert_null(object_store_free(store));
}

static void check_golden(const char *path, uint32_t timeline, object_keys keys) {
        RQ_CLEANUP(rq_buf_done) rq_buf why = {0};
        object_store *store = open_folder();
        object_meta meta;
        char text[512] = "";
        FILE *f = fopen(path, "r");
        assert_non_null(f);
        assert_true(fread(text, 1, sizeof text - 1, f) > 0);
        (void) fclose(f);
        write_file(".METADATA-orders.sqlite", text);
        write_file("orders.sqlite", "hello");
        make_old("orders.sqlite", 1795411834);
        expect_owner(store, "orders.sqlite", 42, "0192f3a1-7c5e-7d10-8a2b-3c4d5e6f7081");
        assert_int_equal(object_head(store, "orders.sqlite", &meta, &why), RQ_OK);
        assert_int_equal(meta.timeline, timeline);
        assert_int_equal(meta.keys, keys);
        write_file("orders.sqlite", "old"); /* which was there when it was written */
        make_old("orders.sqlite", 1795411800);
        expect_owner(store, "orders.sqlite", 41, "0192f3a1-7c5e-7d10-8a2b-3c4d5e6f7081");
        assert_null(object_store_free(store));
}

static void test_golden(void **state) {
        (void) state;
        check_golden(RQ_GOLDEN_DIR "/metadata.v1.json", 0, OBJECT_KEYS_UNKNOWN);
        check_golden(RQ_GOLDEN_DIR "/metadata-timeline.v1.json", 2, OBJECT_KEYS_UNKNOWN);
        check_golden(RQ_GOLDEN_DIR "/metadata-keys.v1.json", 2, OBJECT_KEYS_ON);
}

static void test_given_up(void **state) {
        object_store *store = open_folder();
        object_put *given_up = NULL;
        (void) state;
        put(store, "a", "old", NULL);
        assert_int_equal(object_put_begin(store, "a", NULL, &given_up, &problem), RQ_OK);
        assert_int_equal(object_put_piece(given_up, rq_bytes_text("new"), &problem), RQ_OK);
        assert_int_equal(file_count(folder), 2);
        expect(store, "a", "old");
        assert_null(object_put_free(given_up));
        assert_int_equal(file_count(folder), 1);
        expect(store, "a", "old");
        assert_null(object_store_free(store));
}

/* A killed upload's file goes with a later upload, but not while its writer may live. */
static void test_abandoned(void **state) {
        object_store *store = open_folder();
        const struct timespec old[2] = { { .tv_sec = 1600000000 }, { .tv_sec = 1600000000 } };
        (void) state;
        write_file(".upload-dead", "x");
        write_file(".upload-lives", "x");
        assert_int_equal(utimensat(AT_FDCWD, path_in(".upload-dead"), old, 0), 0);
        put(store, "a", "1", NULL);
        assert_int_equal(access(path_in(".upload-dead"), F_OK), -1);
        assert_int_equal(access(path_in(".upload-lives"), F_OK), 0);
        assert_null(object_store_free(store));
}

static rq_err note_key(void *arg, const char *key, const object_meta *meta) {
        return rq_buf_printf(arg, "%s:%d ", key, (int) meta->size);
}

static void expect_list(object_store *store, const char *prefix, const char *keys) {
        RQ_CLEANUP(rq_buf_done) rq_buf got = {0};
        assert_int_equal(object_list(store, prefix, note_key, &got, &problem), RQ_OK);
        assert_string_equal(got.size > 0 ? (const char *) got.data : "", keys);
}

static void test_list(void **state) {
        object_store *store = open_folder();
        const object_meta meta = { .has_id = true, .id = 1 };
        (void) state;
        expect_list(store, "none/there", "");
        put(store, "log/2", "22", &meta);
        put(store, "log/10", "1", NULL);
        put(store, "log.old", "", NULL);
        put(store, "a", "aaa", &meta);
        write_file(".upload-x", "x");
        expect_list(store, "", "a:3 log.old:0 log/10:1 log/2:2 "); /* by bytes, '.' before '/' */
        expect_list(store, "log", "log.old:0 log/10:1 log/2:2 ");
        expect_list(store, "log/", "log/10:1 log/2:2 ");
        expect_list(store, "log/1", "log/10:1 ");
        expect_list(store, "b", "");
        assert_int_equal(mkdir(path_in("lost+found"), 0), 0); /* of a disk's own folder nothing is needed */
        if (geteuid() != 0)
                assert_int_equal(object_list(store, "", note_key, &problem, &problem), RQ_EACCES);
        expect_list(store, "log/1", "log/10:1 ");
        expect_list(store, "l1", "");
        assert_null(object_store_free(store));
}

static void test_bad_names(void **state) {
        static const char *const names[] = { "", "/etc/x", "a//b", "a/", "../x", "a/../b", "./a", ".", "METADATA.json",
                                             "a/METADATA.json", ".upload-x", ".METADATA-x" };
        object_store *store = open_folder();
        object_put *put = NULL;
        object_meta meta;
        (void) state;
        for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
                assert_int_equal(object_put_begin(store, names[i], NULL, &put, &problem), RQ_ECONFIG);
                assert_int_equal(object_head(store, names[i], &meta, &problem), RQ_ECONFIG);
                assert_int_equal(object_delete(store, names[i], &problem), RQ_ECONFIG);
        }
        assert_int_equal(file_count(folder), 0);
        assert_null(object_store_free(store));
        const object_place relative = { .kind = OBJECT_FILE, .dir = (char *) (uintptr_t) "rel" };
        problem.size = 0;
        assert_int_equal(object_store_open(&relative, &store, &problem), RQ_ECONFIG);
        assert_string_equal(said(), "directory path must be absolute: rel");
}

static void test_cancel_and_errors(void **state) {
        object_store *store = open_folder();
        object_put *half = NULL;
        object_meta meta;
        (void) state;
        write_file("file", "x");
        assert_int_equal(object_put_begin(store, "file/below", NULL, &half, &problem), RQ_ENOTDIR);
        assert_int_equal(object_put_begin(store, "a", NULL, &half, &problem), RQ_OK);
        object_store_cancel(store);
        assert_int_equal(object_put_piece(half, rq_bytes_text("x"), &problem), RQ_ECANCELED);
        assert_int_equal(object_put_finish(half, &problem), RQ_ECANCELED);
        assert_int_equal(object_head(store, "file", &meta, &problem), RQ_ECANCELED);
        assert_null(object_put_free(half));
        assert_int_equal(file_count(folder), 1);
        assert_null(object_store_free(store));
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test_setup_teardown(test_put_and_get, make_folder, remove_folder),
                cmocka_unit_test_setup_teardown(test_metadata_of_rqlite, make_folder, remove_folder),
                cmocka_unit_test_setup_teardown(test_objects_of_two_clusters, make_folder, remove_folder),
                cmocka_unit_test_setup_teardown(test_time_set_by_a_server, make_folder, remove_folder),
                cmocka_unit_test_setup_teardown(test_killed_between_object_and_metadata, make_folder, remove_folder),
                cmocka_unit_test_setup_teardown(test_golden, make_folder, remove_folder),
                cmocka_unit_test_setup_teardown(test_given_up, make_folder, remove_folder),
                cmocka_unit_test_setup_teardown(test_abandoned, make_folder, remove_folder),
                cmocka_unit_test_setup_teardown(test_list, make_folder, remove_folder),
                cmocka_unit_test_setup_teardown(test_bad_names, make_folder, remove_folder),
                cmocka_unit_test_setup_teardown(test_cancel_and_errors, make_folder, remove_folder),
        };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
