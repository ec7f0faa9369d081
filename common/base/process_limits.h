/* Finds out how much memory and how many processors this process may use. */
#ifndef RQ_BASE_PROCESS_LIMITS_H
#define RQ_BASE_PROCESS_LIMITS_H

#include <stdint.h>

/* What the process had mapped at some time. Resource limits count mappings, such as stacks, that use no memory. */
typedef struct memory_mapped {
        uint64_t all_bytes, data_bytes;
} memory_mapped;
memory_mapped memory_mapped_now(void); /* zeros if /proc is missing */

/* The smallest of: half of the machine's memory, the limits of the process's cgroups, and what RLIMIT_AS and
 * RLIMIT_DATA allow beyond the idle process. */
uint64_t memory_limit_bytes(const memory_mapped *idle);

/* The processors of the affinity mask, or the CPU quota of the process's cgroups, rounded up, if that is less. */
uint32_t processor_limit(void);

/* The smallest limit of the cgroups in list_path (the format of /proc/self/cgroup) and their ancestors, for version 1
 * or 2 mounted at mount_path. UINT64_MAX: there is none. */
uint64_t memory_limit_of_cgroups(const char *list_path, const char *mount_path);
uint64_t processor_limit_of_cgroups(const char *list_path, const char *mount_path);

#endif
