/* Where tests that write much create their files. */
#ifndef RQ_TEST_SCRATCH_H
#define RQ_TEST_SCRATCH_H

#include <sys/statvfs.h>
#include <unistd.h>

#include "seed.h"

/* With RQ_TEST_SHORT it is in memory, where syncs cost nothing, if 4 GiB are free there and RQ_TEST_ON_DISK is
 * not set. */
static inline const char *test_scratch(void) {
        struct statvfs memory;
        const bool in_memory = test_short() && getenv("RQ_TEST_ON_DISK") == NULL &&
                               access("/dev/shm", W_OK) == 0 && statvfs("/dev/shm", &memory) == 0 &&
                               (uint64_t) memory.f_bavail * memory.f_frsize >= UINT64_C(4) << 30;
        return in_memory ? "/dev/shm" : "/tmp";
}

#endif
