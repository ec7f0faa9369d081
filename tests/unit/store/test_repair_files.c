/* The file of repair notes, and the spool. With RQ_WRITE_GOLDEN set, a missing golden sample is written. */
#include "filled_place.h"

#include "base/checksum.h"
#include "base/cleanup.h"
#include "disk/repairs_file.h"
#include "disk/spool.h"
#include "seed.h"

static const repair_note samples[] = {
        { .database = 0, .is_damaged = true, .cause = DAMAGE_PAGE, .detail = "page 7 doesn't match its checksum",
          .found_us = 1800000000000000, .found_count = 1 },
        { .database = 812, .cause = DAMAGE_DIVERGED, .detail = "the rows differ", .found_us = 1800000001000000,
          .found_count = 3, .repair_count = 2, .repaired_us = 1800000002000000, .received_bytes = 4096,
          .source_node = "n2", .copy_source = 0x1122334455667788, .copy_index = 9034 },
};

static rq_buf content_of(int folder_fd, const char *name) {
        rq_buf bytes = {0};
        RQ_CLEANUP(rq_closep) int fd = openat(folder_fd, name, O_RDONLY | O_CLOEXEC);
        assert_int_equal(rq_buf_reserve(&bytes, 4096), RQ_OK);
        assert_int_equal(files_io_read_at(&files_io_kernel, fd, bytes.data, 4096, 0, &bytes.size), RQ_OK);
        return bytes;
}

static void put(int folder_fd, const char *name, const rq_buf *bytes) {
        RQ_CLEANUP(rq_closep) int fd = openat(folder_fd, name, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0644);
        assert_int_equal(files_io_write_at(&files_io_kernel, fd, bytes->data, bytes->size, 0), RQ_OK);
}

static void test_notes_are_frozen_and_checked(void **state) {
        const place *p = *state;
        const char *golden_path = RQ_GOLDEN_DIR "/repairs-v1.bin";
        RQ_CLEANUP(rq_buf_done) rq_buf notes = {0};
        RQ_CLEANUP(rq_buf_done) rq_buf read = {0};
        assert_int_equal(repairs_file_forget(p->folder_fd, 0), RQ_OK);
        assert_int_equal(rq_buf_append(&notes, samples, sizeof samples), RQ_OK);
        assert_int_equal(repairs_file_write(&files_io_kernel, p->folder_fd, &notes), RQ_OK);
        RQ_CLEANUP(rq_buf_done) rq_buf bytes = content_of(p->folder_fd, REPAIRS_FILE_NAME);
        if (getenv("RQ_WRITE_GOLDEN") != NULL && access(golden_path, F_OK) != 0)
                put(AT_FDCWD, golden_path, &bytes);
        RQ_CLEANUP(rq_buf_done) rq_buf golden = content_of(AT_FDCWD, golden_path);
        assert_true(rq_bytes_equal(rq_buf_bytes(&golden), rq_buf_bytes(&bytes)));

        assert_int_equal(repairs_file_forget(p->folder_fd, 0), RQ_OK);
        assert_int_equal(repairs_file_read(&files_io_kernel, p->folder_fd, &read), RQ_OK);
        assert_int_equal(repair_notes_count(&read), 2);
        assert_false(repair_notes_of(&read)[0].is_damaged);
        repair_notes_of(&read)[0].is_damaged = true;
        assert_int_equal(repairs_file_write(&files_io_kernel, p->folder_fd, &read), RQ_OK);
        RQ_CLEANUP(rq_buf_done) rq_buf again = content_of(p->folder_fd, REPAIRS_FILE_NAME);
        assert_true(rq_bytes_equal(rq_buf_bytes(&golden), rq_buf_bytes(&again)));

        for (size_t at = 0; at < bytes.size; at++) {
                bytes.data[at] ^= 0x10;
                put(p->folder_fd, REPAIRS_FILE_NAME, &bytes);
                assert_int_equal(repairs_file_read(&files_io_kernel, p->folder_fd, &read),
                                 at >= 8 && at < 12 ? RQ_EVERSION : RQ_ECORRUPT);
                bytes.data[at] ^= 0x10;
        }
}

static bool writes_fail;

static ssize_t pwrite_unless_full(void *context, int fd, const void *data, size_t size, off_t offset) {
        errno = ENOSPC;
        return writes_fail ? -1 : files_io_kernel.pwrite(context, fd, data, size, offset);
}

static void append_counted(spool *s, uint64_t *next, size_t count) {
        assert_int_equal(rq_buf_reserve(spool_tail(s), count * sizeof *next), RQ_OK);
        for (size_t i = 0; i < count; i++, ++*next)
                (void) rq_buf_append(spool_tail(s), next, sizeof *next);
}

static void take_counted(spool *s, uint64_t *next) {
        RQ_CLEANUP(rq_buf_done) rq_buf block = {0};
        bool is_in_order = true;
        assert_int_equal(spool_take_records(s, &block), RQ_OK);
        for (size_t at = 0; at < block.size; at += sizeof *next, ++*next)
                is_in_order &= memcmp(block.data + at, next, sizeof *next) == 0;
        assert_true(is_in_order);
}

static void test_a_spool_keeps_the_order_while_the_disk_fills(void **state) {
        const place *p = *state;
        files_io io = files_io_kernel;
        uint64_t written = 0, read = 0, random = test_seed();
        io.pwrite = pwrite_unless_full;
        spool *s = spool_new(&io, p->folder_fd);
        for (uint64_t step = 0; step < 100; step++) {
                random = rq_hash_mix(random, step);
                writes_fail = random % 5 == 0;
                append_counted(s, &written, (random >> 8) % (SPOOL_BLOCK_BYTES / sizeof written));
                assert_int_equal(spool_settle(s), RQ_OK);
                assert_true(writes_fail || spool_tail(s)->size < SPOOL_BLOCK_BYTES);
                if ((random >> 40) % 3 == 0)
                        take_counted(s, &read);
                assert_int_equal(spool_is_empty(s), read == written);
        }
        while (!spool_is_empty(s))
                take_counted(s, &read);
        assert_int_equal(read, written);
        writes_fail = true;
        append_counted(s, &written, SPOOL_MEMORY_BYTES_MAX / sizeof written + 1);
        assert_int_equal(spool_settle(s), RQ_ENOSPC);
        (void) spool_free(s);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test_setup_teardown(test_notes_are_frozen_and_checked, setup, teardown),
                cmocka_unit_test_setup_teardown(test_a_spool_keeps_the_order_while_the_disk_fills, setup, teardown),
        };
        files_prepare_process();
        return cmocka_run_group_tests(tests, NULL, NULL);
}
