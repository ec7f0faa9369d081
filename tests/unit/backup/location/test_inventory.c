/* Which of several backups a restore takes, also if a clock was ahead when one was made. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <cmocka.h>

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "location/inventory.h"
#include "node/folder_maker.h"

enum { NOON_S = 1767268800 }; /* 2026-01-01 12:00:00 */

static void put(const char *folder, const char *name, time_t modified_s) {
        const struct timespec times[2] = { { .tv_sec = modified_s }, { .tv_sec = modified_s } };
        char path[128];
        (void) snprintf(path, sizeof path, "%s/%s", folder, name);
        const int fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
        assert_true(fd >= 0 && write(fd, "x", 1) == 1 && futimens(fd, times) == 0 && close(fd) == 0);
}

static void expect(const object_place *place, const char *wanted) {
        RQ_CLEANUP(rq_buf_done) rq_buf problem = {0};
        RQ_CLEANUP(inventory_done) inventory all = {0};
        object_store *store = NULL;
        assert_int_equal(object_store_open(place, &store, &problem), RQ_OK);
        const fetch_source source = { .place = place, .store = store, .key = "db" };
        assert_int_equal(inventory_read(&all, &source, &problem), RQ_OK);
        assert_string_equal(inventory_newest_full(&all)->key, wanted);
        assert_null(object_store_free(store));
}

static void the_newest(void **state) {
        char folder[] = "/tmp/rq-test-newest-XXXXXX";
        (void) state;
        assert_non_null(mkdtemp(folder));
        const object_place place = { .kind = OBJECT_FILE, .dir = folder };
        put(folder, "20260101120000_db", NOON_S + 1);
        put(folder, "20260101120500_db", NOON_S + 301);
        expect(&place, "20260101120500_db");
        put(folder, "20260101120000_db", NOON_S + 9999); /* copied later: the name counts */
        expect(&place, "20260101120500_db");
        put(folder, "20270101120200_db", NOON_S + 121); /* the clock was a year ahead */
        expect(&place, "20260101120500_db");
        put(folder, "20270101121000_db", NOON_S + 601);
        expect(&place, "20270101121000_db");
        put(folder, "db", NOON_S + 700);
        expect(&place, "db");
        put(folder, "20260101130000_db.kept", NOON_S + 9999);
        expect(&place, "db");
        folder_maker_remove(folder);
}

static void put_owned(const char *folder, int second, const char *owner) {
        char name[48], path[128];
        (void) snprintf(name, sizeof name, "2026010112%02d%02d_db", second / 60, second % 60);
        put(folder, name, NOON_S + second);
        (void) snprintf(path, sizeof path, "%s/.METADATA-%s", folder, name);
        const int fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
        assert_true(dprintf(fd, "{\"id\":\"1\",\"timestamp\":%d000,\"name\":\"/%s\",\"cluster\":\"%s\"}",
                            NOON_S + second, name, owner) > 0 && close(fd) == 0);
}

static void a_backup_of_1970_is_found(void **state) {
        char folder[] = "/tmp/rq-test-1970-XXXXXX";
        const object_place place = { .kind = OBJECT_FILE, .dir = mkdtemp(folder) };
        (void) state;
        put(folder, "19700101000100_db", 61);
        expect(&place, "19700101000100_db");
        folder_maker_remove(folder);
}

static const char *owner_at(int second) { return second < 301 ? "aa-1" : second == 301 ? "aa-2" : "b"; }

static void sampling_finds_each_change_of_cluster(void **state) {
        enum { COUNT = 650 };
        RQ_CLEANUP(rq_buf_done) rq_buf problem = {0};
        RQ_CLEANUP(inventory_done) inventory all = {0};
        char folder[] = "/tmp/rq-test-inventory-XXXXXX";
        const object_place place = { .kind = OBJECT_FILE, .dir = mkdtemp(folder) };
        fetch_source source = { .place = &place, .key = "db" };
        const stored_cluster *found = NULL;
        (void) state;
        for (int i = 0; i < COUNT; i++)
                put_owned(folder, i, owner_at(i));
        assert_int_equal(object_store_open(&place, &source.store, &problem), RQ_OK);
        assert_int_equal(inventory_read(&all, &source, &problem), RQ_OK);
        assert_true(all.full_count == COUNT && all.cluster_count == 3);
        for (int i = 0; i < COUNT; i++)
                assert_string_equal(all.fulls[i].meta.owner, owner_at(i));
        assert_int_equal(inventory_find(&all, "aa", &found, &problem), RQ_ECONFIG);
        assert_int_equal(inventory_find(&all, "c", &found, &problem), RQ_ENOENT);
        assert_int_equal(inventory_find(&all, "AA-2", &found, &problem), RQ_OK);
        assert_ptr_equal(found, &all.clusters[1]);
        assert_null(object_store_free(source.store));
        folder_maker_remove(folder);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(the_newest), cmocka_unit_test(sampling_finds_each_change_of_cluster),
                cmocka_unit_test(a_backup_of_1970_is_found),
        };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
