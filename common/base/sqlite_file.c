#include "base/sqlite_file.h"

#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/cleanup.h"

enum { WAL_HEADER_BYTES = 32 };

static bool join(const char *name, const char *suffix, char path[static PATH_MAX]) {
        return (size_t) snprintf(path, PATH_MAX, "%s%s", name, suffix) < PATH_MAX;
}

/* -1: there is no such regular file. */
static off_t size_of(const char *name, const char *suffix) {
        char path[PATH_MAX];
        struct stat st;
        return join(name, suffix, path) && stat(path, &st) == 0 && S_ISREG(st.st_mode) ? st.st_size : -1;
}

static int open_regular(const char *name, const char *suffix) {
        char path[PATH_MAX];
        return size_of(name, suffix) >= 0 && join(name, suffix, path) ? open(path, O_RDONLY | O_CLOEXEC) : -1;
}

/* A journal that was truncated or zeroed after its transaction is harmless. An unreadable one may not be. */
static bool has_hot_journal(const char *name) {
        static const uint8_t magic[] = { 0xd9, 0xd5, 0x05, 0xf9, 0x20, 0xa1, 0x63, 0xd7 };
        uint8_t start[sizeof magic];
        if (size_of(name, "-journal") < (off_t) sizeof magic)
                return false;
        RQ_CLEANUP(rq_closep) int fd = open_regular(name, "-journal");
        return fd < 0 || read(fd, start, sizeof start) != sizeof start || memcmp(start, magic, sizeof magic) == 0;
}

static const char *suffix_with_content(const char *name) {
        return size_of(name, "-wal") > WAL_HEADER_BYTES ? "-wal" : has_hot_journal(name) ? "-journal" : NULL;
}

/* type: F_WRLCK finds any lock of another process, and F_RDLCK only a writer's. */
static bool is_locked(const char *name, const char *suffix, short type) {
        struct flock lock = { .l_type = type, .l_whence = SEEK_SET };
        RQ_CLEANUP(rq_closep) int fd = open_regular(name, suffix);
        return fd >= 0 && fcntl(fd, F_GETLK, &lock) == 0 && lock.l_type != F_UNLCK;
}

/* A program that has a database open in WAL mode can fill an empty WAL at any time. */
static const char *suffix_in_use(const char *name) {
        if (size_of(name, "-wal") >= 0 && (is_locked(name, "-shm", F_WRLCK) || is_locked(name, "", F_WRLCK)))
                return "-wal";
        return size_of(name, "-journal") >= 0 && is_locked(name, "", F_RDLCK) ? "-journal" : NULL;
}

static bool is_database(const char *name) {
        static const char magic[] = "SQLite format 3";
        char start[sizeof magic];
        RQ_CLEANUP(rq_closep) int fd = open_regular(name, "");
        return fd >= 0 && read(fd, start, sizeof start) == sizeof start && memcmp(start, magic, sizeof magic) == 0;
}

/* SQLite resolves symbolic links, so the WAL and the journal are next to a link's target. */
rq_err sqlite_file_check_complete(const char *name, rq_buf *problem) {
        char target[PATH_MAX];
        const char *path = realpath(name, target) ?: name;
        const char *suffix = is_database(path) ? suffix_with_content(path) : NULL;
        if (suffix == NULL)
                return RQ_OK;
        return rq_buf_printf(problem, "%s may be incomplete: %s%s may hold recent commits or an unfinished "
                             "transaction. Stop the programs that use it, and run: sqlite3 '%s' "
                             "'PRAGMA wal_checkpoint(TRUNCATE)'. Or load a copy made with sqlite3's .backup",
                             name, path, suffix, name) ?: RQ_EBUSY;
}

rq_err sqlite_file_check_replaceable(const char *name, rq_buf *problem) {
        const char *used = suffix_in_use(name), *stale = suffix_with_content(name);
        rq_err r = RQ_OK;
        if (used != NULL)
                r = rq_buf_printf(problem, "cannot write %s: a program is using %s%s. Stop that program, or choose "
                                  "another name", name, name, used);
        else if (stale != NULL)
                r = rq_buf_printf(problem, "cannot write %s: SQLite would apply the old %s%s to the new file. Choose "
                                  "another name, or delete %s%s if you no longer need the old database", name, name,
                                  stale, name, stale);
        return r < 0 ? r : used != NULL || stale != NULL ? RQ_EEXIST : RQ_OK;
}
