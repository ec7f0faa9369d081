/* The memory limits of cgroups, in directories that are laid out like the kernel's. */
#include <stdio.h>
#include <sys/stat.h>

#include "io/memory_limit.h"
#include "own_folder.h"

static void put(const char *name, const char *text) {
        const int fd = openat(dir_fd, name, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
        assert_true(fd >= 0);
        assert_int_equal(write(fd, text, strlen(text)), strlen(text));
        (void) close(fd);
}

static uint64_t limit_for(const char *list) {
        char mount_path[64], list_path[80];
        put("list", list);
        (void) snprintf(mount_path, sizeof mount_path, "/proc/self/fd/%d", dir_fd);
        (void) snprintf(list_path, sizeof list_path, "%s/list", mount_path);
        return memory_limit_of_cgroups(list_path, mount_path);
}

static void remove_group(const char *name, const char *file) {
        assert_int_equal(unlinkat(dir_fd, file, 0), 0);
        assert_int_equal(unlinkat(dir_fd, name, AT_REMOVEDIR), 0);
}

static void test_version_2(void **state) {
        (void) state;
        assert_int_equal(mkdirat(dir_fd, "rq.slice", 0700), 0);
        assert_int_equal(mkdirat(dir_fd, "rq.slice/a.service", 0700), 0);
        put("rq.slice/a.service/memory.max", "max\n");
        assert_int_equal(limit_for("0::/rq.slice/a.service\n"), UINT64_MAX);
        put("rq.slice/memory.max", "67108864\n");
        assert_int_equal(limit_for("0::/rq.slice/a.service\n"), 67108864);
        put("rq.slice/a.service/memory.max", "33554432\n");
        assert_int_equal(limit_for("0::/rq.slice/a.service\n"), 33554432);
        put("memory.max", "50000000\n");
        assert_int_equal(limit_for("0::/\n"), 50000000);
        assert_int_equal(limit_for("nonsense\n\n"), UINT64_MAX);
        remove_group("rq.slice/a.service", "rq.slice/a.service/memory.max");
        remove_group("rq.slice", "rq.slice/memory.max");
}

static void test_version_1_in_a_container(void **state) {
        (void) state;
        assert_int_equal(mkdirat(dir_fd, "memory", 0700), 0);
        put("memory/memory.limit_in_bytes", "41943040\n");
        assert_int_equal(limit_for("5:pids:/docker/1\n4:memory:/docker/1\n0::/\n"), 41943040);
        assert_int_equal(limit_for("5:pids:/docker/1\n"), UINT64_MAX);
        remove_group("memory", "memory/memory.limit_in_bytes");
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test_setup_teardown(test_version_2, set_up_folder, tear_down_folder),
                cmocka_unit_test_setup_teardown(test_version_1_in_a_container, set_up_folder, tear_down_folder),
        };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
