/* Keeps gcov's counters of a program in a file that all of its processes map.
 *
 * gcov writes its counters at exit, but the tests end most services with SIGKILL. A shared mapping survives that, and
 * needs no access to files after the start. Later, report.py runs each program once with RQ_COVERAGE_DUMP set, which
 * only converts the totals to .gcda files. */
#include <fcntl.h>
#include <limits.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

extern char coverage_counters_begin[], coverage_counters_end[]; /* counters.ld */

/* NOLINTBEGIN(bugprone-reserved-identifier): the names are libgcov's and the linker's */
void __gcov_dump(void);
void __wrap___gcov_exit(void);

/* Each exit would add the totals of all processes again. */
void __wrap___gcov_exit(void) {}
/* NOLINTEND(bugprone-reserved-identifier) */

static int open_counters(void) {
        char program[PATH_MAX] = "", path[2 * PATH_MAX];
        if (readlink("/proc/self/exe", program, sizeof program - 1) < 0)
                return -1;
        (void) snprintf(path, sizeof path, "%s/%s", RQ_COUNTERS_DIR, basename(program));
        const int fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0666);
        if (fd >= 0)
                (void) fchmod(fd, 0666); /* some tests run programs as another user */
        return fd;
}

static bool map_counters(void) {
        const size_t size = (size_t) (coverage_counters_end - coverage_counters_begin);
        struct stat file;
        const int fd = open_counters();
        if (fd < 0)
                return false;
        const bool fits = fstat(fd, &file) == 0 &&
                          (file.st_size == (off_t) size || (file.st_size == 0 && ftruncate(fd, (off_t) size) == 0));
        const bool is_mapped = fits && (size == 0 || mmap(coverage_counters_begin, size, PROT_READ | PROT_WRITE,
                                                          MAP_SHARED | MAP_FIXED, fd, 0) != MAP_FAILED);
        (void) close(fd);
        return is_mapped;
}

/* gcov's own constructors have the priority 100. A process that cannot map the file runs uncounted. */
__attribute__((constructor(101))) static void share_counters(void) {
        const bool is_mapped = map_counters();
        if (getenv("RQ_COVERAGE_DUMP") == NULL)
                return;
        __gcov_dump();
        _exit(is_mapped ? EXIT_SUCCESS : EXIT_FAILURE);
}
