/* Archives of databases: the golden samples, and that no truncated or altered archive is taken for a whole one. */
#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>
#include <cmocka.h>

#include "archive/scan.h"
#include "base/checksum.h"
#include "base/cleanup.h"
#include "base/whole_io.h"
#include "full/archive_file.h"

#define USERS "the users"

enum { COUNT = 3 };

static const char *const contents[COUNT] = { "default pages", "shop pages", "" };

/* In the order of setting_id. */
#define SETTINGS(known, ...) .settings = { known, { __VA_ARGS__ } }
enum {
        OF_FAILED = 1 << DB_SETTING_SIZE_LIMIT,
        OF_0_4    = OF_FAILED | 1 << DB_SETTING_FOREIGN_KEYS,
        OF_0_5    = OF_0_4 | 1 << DB_SETTING_CHANGES | 1 << DB_SETTING_HISTORY,
        OF_0_6    = OF_0_5 | 1 << DB_SETTING_CONCURRENT,
        OF_0_7    = OF_0_6 | 1 << DB_SETTING_READ_ONLY | 1 << DB_SETTING_IMMEDIATE,
};

static const archive_database of_0_4[COUNT] = {
        { .name = "default" },
        { .name = "shop", SETTINGS(OF_0_4, true, UINT64_MAX) },
        { .name = "b-2", SETTINGS(OF_0_4, false, 0) },
};
static const archive_database of_0_5[COUNT] = {
        { .name = "default", SETTINGS(OF_0_5, true, 0, true, false) },
        { .name = "shop", SETTINGS(OF_0_5, false, UINT64_MAX, false, true), .is_namespace = true },
        { .name = "b-2", SETTINGS(OF_FAILED, false, 0), .error = "it is \"damaged\"" },
};
static const archive_database of_0_6[COUNT] = {
        { .name = "default", SETTINGS(OF_0_6, true, 0, true, false, false) },
        { .name = "shop", SETTINGS(OF_0_6, false, UINT64_MAX, false, true, true), .is_namespace = true },
        { .name = "b-2", SETTINGS(OF_FAILED, false, 0), .error = "it is \"damaged\"" },
};
static const archive_database of_0_7[COUNT] = {
        { .name = "default", SETTINGS(OF_0_7, true, 0, true, false, false, false, true) },
        { .name = "shop", SETTINGS(OF_0_7, false, UINT64_MAX, false, true, true, true, false), .is_namespace = true },
        { .name = "b-2", SETTINGS(OF_FAILED, false, 0), .error = "it is \"damaged\"" },
};

static rq_buf make_archive(void) {
        rq_buf out = {0};
        archive_database all[COUNT];
        for (size_t i = 0; i < COUNT; i++) {
                all[i] = of_0_7[i];
                all[i].bytes = strlen(contents[i]);
                all[i].checksum = rq_crc32c(0, contents[i], strlen(contents[i]));
                assert_int_equal(archive_begin_member(&all[i], &out), RQ_OK);
                assert_int_equal(rq_buf_append_text(&out, contents[i]), RQ_OK);
                assert_int_equal(archive_end_member(&all[i], &out), RQ_OK);
        }
        RQ_CLEANUP(rq_buf_done) rq_buf access = {0};
        assert_int_equal(rq_buf_append_text(&access, USERS), RQ_OK);
        const archive a = { .databases = all, .count = COUNT, .index = 42, .access = access, .access_enabled = true };
        assert_int_equal(archive_end(&a, &out), RQ_OK);
        return out;
}

static void check_archive(int fd, bool verifies, const archive_database *wanted) {
        RQ_CLEANUP(archive_done) archive a = {0};
        RQ_CLEANUP(rq_buf_done) rq_buf problem = {0};
        assert_int_equal(archive_read(fd, verifies, &a, &problem), RQ_OK);
        assert_int_equal(a.count, COUNT);
        assert_true(rq_bytes_equal(rq_buf_bytes(&a.access), rq_bytes_text(wanted != of_0_4 ? USERS : "")));
        assert_int_equal(a.access_enabled, wanted != of_0_4);
        for (size_t i = 0; i < COUNT; i++) {
                const archive_database *d = &a.databases[i];
                char content[32] = {0};
                RQ_CLEANUP(rq_closep) int member_fd = memfd_create("member", MFD_CLOEXEC);
                assert_int_equal(archive_extract(fd, d, member_fd), RQ_OK);
                assert_int_equal(pread(member_fd, content, sizeof content - 1, 0), strlen(contents[i]));
                assert_string_equal(content, contents[i]);
                assert_string_equal(d->name, wanted[i].name);
                assert_string_equal(d->error, wanted[i].error);
                assert_int_equal(d->settings.known, wanted[i].settings.known);
                assert_memory_equal(d->settings.values, wanted[i].settings.values, sizeof d->settings.values);
                assert_int_equal(d->is_namespace, wanted[i].is_namespace);
        }
}

static void test_the_golden_samples_stay_readable(void **state) {
        RQ_CLEANUP(rq_buf_done) rq_buf made = make_archive();
        const bool writes = getenv("RQ_WRITE_GOLDEN") != NULL;
        RQ_CLEANUP(rq_closep) int v1 = open(RQ_GOLDEN_DIR "/archive.v1.tar", O_CLOEXEC | O_RDONLY);
        RQ_CLEANUP(rq_closep) int v2 = open(RQ_GOLDEN_DIR "/archive.v2.tar", O_CLOEXEC | O_RDONLY);
        RQ_CLEANUP(rq_closep) int concurrent = open(RQ_GOLDEN_DIR "/archive-concurrent.v2.tar", O_CLOEXEC | O_RDONLY);
        RQ_CLEANUP(rq_closep) int newest = open(RQ_GOLDEN_DIR "/archive-transactions.v2.tar",
                                                O_CLOEXEC | (writes ? O_RDWR | O_CREAT : O_RDONLY), 0644);
        (void) state;
        if (writes)
                assert_int_equal(rq_write_whole_at(newest, rq_buf_bytes(&made), 0), RQ_OK);
        for (int verifies = 0; verifies < 2; verifies++) {
                check_archive(v1, verifies, of_0_4);
                check_archive(v2, verifies, of_0_5);
                check_archive(concurrent, verifies, of_0_6);
                check_archive(newest, verifies, of_0_7);
        }
}

static void test_every_truncation_is_refused(void **state) {
        RQ_CLEANUP(rq_buf_done) rq_buf made = make_archive();
        RQ_CLEANUP(rq_closep) int fd = memfd_create("archive", MFD_CLOEXEC);
        (void) state;
        assert_int_equal(rq_write_whole_at(fd, rq_buf_bytes(&made), 0), RQ_OK);
        check_archive(fd, true, of_0_7);
        for (off_t size = (off_t) made.size - 1; size >= 0; size--) {
                RQ_CLEANUP(rq_buf_done) rq_buf problem = {0};
                archive a = {0};
                assert_int_equal(ftruncate(fd, size), 0);
                assert_int_equal(archive_read(fd, size % TAR_BLOCK_BYTES < 2, &a, &problem), RQ_ECORRUPT);
        }
}

static rq_err scan_in_chunks(const rq_buf *bytes, size_t size) {
        RQ_CLEANUP(archive_scan_done) archive_scan scan = {0};
        rq_err r = RQ_OK;
        for (size_t at = 0; at < bytes->size && r >= 0; at += size)
                r = archive_scan_add(&scan,
                                     rq_bytes_of(bytes->data + at, bytes->size - at < size ? bytes->size - at : size));
        return r < 0 ? r : archive_scan_end(&scan);
}

static void test_an_altered_member_is_refused_with_chunks_of_any_size(void **state) {
        RQ_CLEANUP(rq_buf_done) rq_buf made = make_archive();
        (void) state;
        for (size_t at = 0; at < TAR_BLOCK_BYTES + strlen(contents[0]); at++) {
                assert_int_equal(scan_in_chunks(&made, at + 1), RQ_OK);
                made.data[at] ^= 0x31;
                assert_int_equal(scan_in_chunks(&made, at + 1), RQ_ECORRUPT);
                made.data[at] ^= 0x31;
        }
        *(uint8_t *) memmem(made.data, made.size, USERS, strlen(USERS)) ^= 1;
        assert_int_equal(scan_in_chunks(&made, made.size), RQ_ECORRUPT);
}

static void test_a_single_archive_is_readable_but_no_backup_of_a_cluster(void **state) {
        RQ_CLEANUP(rq_closep) int fd = open(RQ_GOLDEN_DIR "/archive-single.v3.tar", O_CLOEXEC | O_RDONLY);
        RQ_CLEANUP(archive_scan_done) archive_scan scan = { .content.is_single = true };
        RQ_CLEANUP(archive_done) archive whole = {0};
        RQ_CLEANUP(rq_buf_done) rq_buf problem = {0};
        uint8_t block[TAR_BLOCK_BYTES];
        (void) state;
        for (ssize_t size = 0; (size = read(fd, block, sizeof block)) > 0;)
                assert_int_equal(archive_scan_add(&scan, rq_bytes_of(block, (size_t) size)), RQ_OK);
        assert_int_equal(archive_scan_end(&scan), RQ_OK);
        assert_int_equal(scan.content.count, 1);
        assert_string_equal(scan.content.databases[0].name, "shop");
        assert_int_equal(settings_get(&scan.content.databases[0].settings, DB_SETTING_SIZE_LIMIT), 1 << 20);
        assert_true(scan.content.access.size > 0);
        assert_int_equal(archive_read(fd, true, &whole, &problem), RQ_ECORRUPT);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_the_golden_samples_stay_readable),
                cmocka_unit_test(test_every_truncation_is_refused),
                cmocka_unit_test(test_an_altered_member_is_refused_with_chunks_of_any_size),
                cmocka_unit_test(test_a_single_archive_is_readable_but_no_backup_of_a_cluster),
        };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
