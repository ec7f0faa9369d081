#include "base/process_limits.h"

#include <limits.h>
#include <sched.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/sysinfo.h>
#include <unistd.h>

#define CGROUP_LIST_PATH "/proc/self/cgroup"
#define CGROUP_MOUNT_PATH "/sys/fs/cgroup"

static uint64_t smaller(uint64_t a, uint64_t b) { return a < b ? a : b; }

/* Reads the numbers at the beginning of a file. False: it has fewer, or is missing. */
static bool read_numbers(const char *path, uint64_t *ret_numbers, size_t count) {
        char line[256], *at = line;
        FILE *file = fopen(path, "re");
        if (file == NULL)
                return false;
        bool ok = fgets(line, sizeof line, file) != NULL;
        (void) fclose(file);
        for (size_t i = 0; ok && i < count; i++) {
                const char *start = at;
                ret_numbers[i] = strtoull(start, &at, 10);
                ok = at != start;
        }
        return ok;
}

memory_mapped memory_mapped_now(void) {
        enum { STATM_SIZE = 0, STATM_DATA = 5 };
        uint64_t pages[STATM_DATA + 1];
        if (!read_numbers("/proc/self/statm", pages, STATM_DATA + 1))
                return (memory_mapped) {0};
        const uint64_t page_bytes = (uint64_t) sysconf(_SC_PAGESIZE);
        return (memory_mapped) { .all_bytes = pages[STATM_SIZE] * page_bytes,
                                 .data_bytes = pages[STATM_DATA] * page_bytes };
}

static bool read_setting(const char *directory, const char *name, uint64_t *ret_numbers, size_t count) {
        char path[PATH_MAX];
        return snprintf(path, sizeof path, "%s/%s", directory, name) < (int) sizeof path &&
               read_numbers(path, ret_numbers, count);
}

/* The limit of one cgroup, of either version. UINT64_MAX: it has none. */
typedef uint64_t limit_reader(const char *directory);

static uint64_t memory_in(const char *directory) {
        uint64_t bytes;
        return read_setting(directory, "memory.max", &bytes, 1) ||
               read_setting(directory, "memory.limit_in_bytes", &bytes, 1) ? bytes : UINT64_MAX;
}

static uint64_t processors_in(const char *directory) {
        enum { QUOTA, PERIOD };
        uint64_t us[2];
        const bool found = read_setting(directory, "cpu.max", us, 2) ||
                           (read_setting(directory, "cpu.cfs_quota_us", &us[QUOTA], 1) &&
                            read_setting(directory, "cpu.cfs_period_us", &us[PERIOD], 1));
        if (!found || us[QUOTA] == 0 || us[QUOTA] == UINT64_MAX || us[PERIOD] == 0) /* version 1 says -1 for none */
                return UINT64_MAX;
        return (us[QUOTA] - 1) / us[PERIOD] + 1;
}

/* Shortens group, level by level. In a container, only the mount's root may exist. */
static uint64_t limit_of_group(const char *mount_path, const char *controllers, char *group, limit_reader *limit_in) {
        uint64_t limit = UINT64_MAX;
        for (;;) {
                char path[PATH_MAX];
                if (snprintf(path, sizeof path, "%s/%s%s", mount_path, controllers, group) < (int) sizeof path)
                        limit = smaller(limit, limit_in(path));
                char *slash = strrchr(group, '/');
                if (slash == NULL)
                        return limit;
                *slash = '\0';
        }
}

/* A line reads "ID:CONTROLLERS:GROUP". Version 1 mounts each hierarchy under the names of its controllers. Version 2
 * names none. */
static uint64_t limit_of_cgroups(const char *list_path, const char *mount_path, limit_reader *limit_in) {
        char line[PATH_MAX];
        uint64_t limit = UINT64_MAX;
        FILE *list = fopen(list_path, "re");
        if (list == NULL)
                return limit;
        while (fgets(line, sizeof line, list) != NULL) {
                char *group = line;
                line[strcspn(line, "\n")] = '\0';
                (void) strsep(&group, ":");
                const char *controllers = strsep(&group, ":");
                if (group != NULL)
                        limit = smaller(limit, limit_of_group(mount_path, controllers, group, limit_in));
        }
        (void) fclose(list);
        return limit;
}

uint64_t memory_limit_of_cgroups(const char *list_path, const char *mount_path) {
        return limit_of_cgroups(list_path, mount_path, memory_in);
}

uint64_t processor_limit_of_cgroups(const char *list_path, const char *mount_path) {
        return limit_of_cgroups(list_path, mount_path, processors_in);
}

uint32_t processor_limit(void) {
        cpu_set_t mask;
        const long count = sched_getaffinity(0, sizeof mask, &mask) == 0 ? CPU_COUNT(&mask)
                                                                         : sysconf(_SC_NPROCESSORS_ONLN);
        return (uint32_t) smaller(count > 1 ? (uint64_t) count : 1,
                                  processor_limit_of_cgroups(CGROUP_LIST_PATH, CGROUP_MOUNT_PATH));
}

static uint64_t left_by_rlimit(unsigned resource, uint64_t used_bytes) {
        struct rlimit limit;
        if (getrlimit(resource, &limit) != 0 || limit.rlim_cur == RLIM_INFINITY)
                return UINT64_MAX;
        return limit.rlim_cur > used_bytes ? limit.rlim_cur - used_bytes : 0;
}

uint64_t memory_limit_bytes(const memory_mapped *idle) {
        struct sysinfo machine;
        uint64_t limit = memory_limit_of_cgroups(CGROUP_LIST_PATH, CGROUP_MOUNT_PATH);
        if (sysinfo(&machine) == 0)
                limit = smaller(limit, (uint64_t) machine.totalram * machine.mem_unit / 2);
        limit = smaller(limit, left_by_rlimit(RLIMIT_AS, idle->all_bytes));
        return smaller(limit, left_by_rlimit(RLIMIT_DATA, idle->data_bytes));
}
