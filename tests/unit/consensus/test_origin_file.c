/* The file that marks a database as an unverified copy. */
#include "io/origin_file.h"
#include "own_folder.h"

#define GOLDEN RQ_SOURCE_DIR "/tests/golden/consensus/"

enum { ORIGIN = 0x01020304 };

static void test_it_is_stored_and_deleted(void **state) {
        uint32_t origin = 1;
        (void) state;
        assert_int_equal(origin_file_store(log_io_kernel(), dir_fd, 0), RQ_OK);
        assert_int_equal(origin_file_store(log_io_kernel(), dir_fd, ORIGIN), RQ_OK);
        assert_int_equal(origin_file_load(log_io_kernel(), dir_fd, &origin), RQ_OK);
        assert_int_equal(origin, ORIGIN);
        assert_int_equal(origin_file_store(log_io_kernel(), dir_fd, 0), RQ_OK);
        assert_int_equal(origin_file_load(log_io_kernel(), dir_fd, &origin), RQ_OK);
        assert_int_equal(origin, 0);
}

static rq_err load_from(rq_bytes content) {
        uint32_t origin;
        assert_int_equal(log_io_replace(log_io_kernel(), dir_fd, ORIGIN_FILE_NAME, content), RQ_OK);
        return origin_file_load(log_io_kernel(), dir_fd, &origin);
}

static void test_the_format_stays_and_damage_is_noticed(void **state) {
        rq_buf content = {0}, golden = {0};
        (void) state;
        assert_int_equal(origin_file_store(log_io_kernel(), dir_fd, ORIGIN), RQ_OK);
        assert_int_equal(log_io_load(log_io_kernel(), dir_fd, ORIGIN_FILE_NAME, 64, &content), RQ_OK);
        const int golden_fd = open(GOLDEN, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
        if (getenv("RQ_WRITE_GOLDEN") != NULL)
                assert_int_equal(log_io_replace(log_io_kernel(), golden_fd, "origin.v1", rq_buf_bytes(&content)),
                                 RQ_OK);
        assert_int_equal(log_io_load(log_io_kernel(), golden_fd, "origin.v1", 64, &golden), RQ_OK);
        (void) close(golden_fd);
        assert_int_equal(golden.size, content.size);
        assert_memory_equal(golden.data, content.data, content.size);
        for (size_t i = 0; i < content.size; i++) {
                content.data[i] ^= 0x10;
                assert_int_equal(load_from(rq_buf_bytes(&content)), RQ_ECORRUPT);
                content.data[i] ^= 0x10;
                assert_int_equal(load_from(rq_bytes_of(content.data, i)), RQ_ECORRUPT);
        }
        rq_buf_done(&content);
        rq_buf_done(&golden);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test_setup_teardown(test_it_is_stored_and_deleted, set_up_folder, tear_down_folder),
                cmocka_unit_test_setup_teardown(test_the_format_stays_and_damage_is_noticed, set_up_folder,
                                                tear_down_folder),
        };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
