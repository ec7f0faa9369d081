#include "io/memory_limit.h"

#include <limits.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/sysinfo.h>
#include <unistd.h>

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

/* Shortens group, level by level. In a container, only the mount's root may exist. */
static uint64_t limit_of_group(const char *mount_path, const char *controller, char *group, const char *file_name) {
        uint64_t limit = UINT64_MAX;
        for (;;) {
                char path[PATH_MAX];
                uint64_t bytes;
                const int size = snprintf(path, sizeof path, "%s%s%s/%s", mount_path, controller, group, file_name);
                if (size < (int) sizeof path && read_numbers(path, &bytes, 1))
                        limit = smaller(limit, bytes);
                char *slash = strrchr(group, '/');
                if (slash == NULL)
                        return limit;
                *slash = '\0';
        }
}

uint64_t memory_limit_of_cgroups(const char *list_path, const char *mount_path) {
        static const char version_2[] = "::", version_1[] = ":memory:";
        char line[PATH_MAX];
        uint64_t limit = UINT64_MAX;
        FILE *list = fopen(list_path, "re");
        if (list == NULL)
                return limit;
        while (fgets(line, sizeof line, list) != NULL) {
                line[strcspn(line, "\n")] = '\0';
                char *rest = line + strcspn(line, ":");
                if (strncmp(rest, version_2, strlen(version_2)) == 0)
                        limit = smaller(limit, limit_of_group(mount_path, "", rest + strlen(version_2), "memory.max"));
                else if (strncmp(rest, version_1, strlen(version_1)) == 0)
                        limit = smaller(limit, limit_of_group(mount_path, "/memory", rest + strlen(version_1),
                                                              "memory.limit_in_bytes"));
        }
        (void) fclose(list);
        return limit;
}

static uint64_t left_by_rlimit(unsigned resource, uint64_t used_bytes) {
        struct rlimit limit;
        if (getrlimit(resource, &limit) != 0 || limit.rlim_cur == RLIM_INFINITY)
                return UINT64_MAX;
        return limit.rlim_cur > used_bytes ? limit.rlim_cur - used_bytes : 0;
}

uint64_t memory_limit_bytes(const memory_mapped *idle) {
        struct sysinfo machine;
        uint64_t limit = memory_limit_of_cgroups("/proc/self/cgroup", "/sys/fs/cgroup");
        if (sysinfo(&machine) == 0)
                limit = smaller(limit, (uint64_t) machine.totalram * machine.mem_unit / 2);
        limit = smaller(limit, left_by_rlimit(RLIMIT_AS, idle->all_bytes));
        return smaller(limit, left_by_rlimit(RLIMIT_DATA, idle->data_bytes));
}
