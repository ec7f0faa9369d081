/* The memory and CPU limits of cgroups, in directories that are laid out like the kernel's. */
#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#include "base/process_limits.h"

static char dir_name[] = "/tmp/rq-test-cgroups-XXXXXX";
static int dir_fd;

static int set_up_folder(void **state) {
        (void) state;
        memset(dir_name + sizeof dir_name - 7, 'X', 6);
        dir_fd = mkdtemp(dir_name) != NULL ? open(dir_name, O_DIRECTORY | O_CLOEXEC) : -1;
        return dir_fd < 0;
}

static int tear_down_folder(void **state) {
        static const char *const files[] = { "list", "memory.max", "cpu.max" };
        (void) state;
        for (size_t i = 0; i < sizeof files / sizeof files[0]; i++)
                (void) unlinkat(dir_fd, files[i], 0);
        (void) close(dir_fd);
        return rmdir(dir_name);
}

static void put(const char *name, const char *text) {
        const int fd = openat(dir_fd, name, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
        assert_true(fd >= 0);
        assert_int_equal(write(fd, text, strlen(text)), strlen(text));
        (void) close(fd);
}

static uint64_t ask(uint64_t (*limit_of)(const char *, const char *), const char *list) {
        char mount_path[64], list_path[80];
        put("list", list);
        (void) snprintf(mount_path, sizeof mount_path, "/proc/self/fd/%d", dir_fd);
        (void) snprintf(list_path, sizeof list_path, "%s/list", mount_path);
        return limit_of(list_path, mount_path);
}

static uint64_t limit_for(const char *list) { return ask(memory_limit_of_cgroups, list); }
static uint64_t processors_for(const char *list) { return ask(processor_limit_of_cgroups, list); }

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

static void test_cpu_quotas(void **state) {
        (void) state;
        put("cpu.max", "max 100000\n");
        assert_int_equal(processors_for("0::/\n"), UINT64_MAX);
        put("cpu.max", "20000 100000\n");
        assert_int_equal(processors_for("0::/\n"), 1);
        put("cpu.max", "250000 100000\n");
        assert_int_equal(processors_for("0::/pod/container\n"), 3);

        assert_int_equal(mkdirat(dir_fd, "cpu,cpuacct", 0700), 0);
        put("cpu,cpuacct/cpu.cfs_period_us", "100000\n");
        put("cpu,cpuacct/cpu.cfs_quota_us", "-1\n");
        assert_int_equal(processors_for("3:cpu,cpuacct:/docker/1\n"), UINT64_MAX);
        put("cpu,cpuacct/cpu.cfs_quota_us", "200000\n");
        assert_int_equal(processors_for("3:cpu,cpuacct:/docker/1\n"), 2);
        assert_int_equal(unlinkat(dir_fd, "cpu,cpuacct/cpu.cfs_period_us", 0), 0);
        remove_group("cpu,cpuacct", "cpu,cpuacct/cpu.cfs_quota_us");
        assert_true(processor_limit() >= 1);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test_setup_teardown(test_version_2, set_up_folder, tear_down_folder),
                cmocka_unit_test_setup_teardown(test_version_1_in_a_container, set_up_folder, tear_down_folder),
                cmocka_unit_test_setup_teardown(test_cpu_quotas, set_up_folder, tear_down_folder),
        };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
