/* restore/archive: the golden sample, and that no truncated archive is taken for a whole one. */
#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>
#include <cmocka.h>

#include "base/cleanup.h"
#include "base/whole_io.h"
#include "restore/archive.h"

#define GOLDEN_PATH RQ_GOLDEN_DIR "/archive.v1.tar"

static const database_settings named[] = { { "shop", true, UINT64_MAX }, { "b-2", false, 0 } };
static const char *const contents[] = { "default pages", "shop pages", "" };

static void write_archive(int fd) {
        RQ_CLEANUP(rq_buf_done) rq_buf out = {0};
        for (size_t i = 0; i < 3; i++) {
                const char *name = i == 0 ? DEFAULT_DATABASE_NAME : named[i - 1].name;
                assert_int_equal(archive_begin_member(name, strlen(contents[i]), &out), RQ_OK);
                assert_int_equal(rq_buf_append_text(&out, contents[i]), RQ_OK);
                assert_int_equal(archive_end_member(strlen(contents[i]), &out), RQ_OK);
        }
        assert_int_equal(archive_end(named, 2, &out), RQ_OK);
        assert_int_equal(rq_write_whole_at(fd, rq_buf_bytes(&out), 0), RQ_OK);
}

static void check_archive(int fd) {
        RQ_CLEANUP(archive_done) archive a = {0};
        RQ_CLEANUP(rq_buf_done) rq_buf problem = {0};
        assert_int_equal(archive_read(fd, &a, &problem), RQ_OK);
        assert_int_equal(a.count, 2);
        for (size_t i = 0; i < 3; i++) {
                char content[32] = {0};
                RQ_CLEANUP(rq_closep) int member_fd = memfd_create("member", MFD_CLOEXEC);
                assert_int_equal(archive_extract(fd, i == 0 ? a.main : a.members[i - 1], member_fd), RQ_OK);
                assert_int_equal(pread(member_fd, content, sizeof content - 1, 0), strlen(contents[i]));
                assert_string_equal(content, contents[i]);
        }
        for (size_t i = 0; i < 2; i++) {
                assert_string_equal(a.settings[i].name, named[i].name);
                assert_int_equal(a.settings[i].foreign_keys, named[i].foreign_keys);
                assert_true(a.settings[i].size_limit == named[i].size_limit);
        }
}

static void test_the_golden_sample_stays_readable(void **state) {
        const bool writes = getenv("RQ_WRITE_GOLDEN") != NULL;
        RQ_CLEANUP(rq_closep) int fd = open(GOLDEN_PATH, O_CLOEXEC | (writes ? O_RDWR | O_CREAT : O_RDONLY), 0644);
        (void) state;
        assert_true(fd >= 0);
        if (writes)
                write_archive(fd);
        check_archive(fd);
}

static void test_an_archive_without_its_whole_manifest_is_refused(void **state) {
        enum { MANIFEST_AT = 6 * 512 }; /* after four headers and two blocks of content */
        RQ_CLEANUP(rq_closep) int fd = memfd_create("archive", MFD_CLOEXEC);
        (void) state;
        write_archive(fd);
        check_archive(fd);
        for (off_t size = MANIFEST_AT + 100; size >= (off_t) sizeof ARCHIVE_FIRST_MEMBER; size--) {
                RQ_CLEANUP(rq_buf_done) rq_buf problem = {0};
                archive a = {0};
                assert_int_equal(ftruncate(fd, size), 0);
                assert_int_equal(archive_read(fd, &a, &problem), RQ_ECORRUPT);
        }
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_the_golden_sample_stays_readable),
                cmocka_unit_test(test_an_archive_without_its_whole_manifest_is_refused),
        };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
