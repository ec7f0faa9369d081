#include "folder/aside.h"

#include <dirent.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/steady_clock.h"

enum { PATH_BYTES = 300 };

static void close_dirp(DIR **dir) {
        if (*dir != NULL)
                (void) closedir(*dir);
}

static DIR *open_dir(int folder_fd, const char *name) {
        const int fd = openat(folder_fd, name, O_RDONLY | O_DIRECTORY | O_CLOEXEC | O_NOFOLLOW);
        DIR *dir = fd >= 0 ? fdopendir(fd) : NULL;
        if (dir == NULL && fd >= 0)
                (void) close(fd);
        return dir;
}

bool rq_aside_is_there(int folder_fd) { return faccessat(folder_fd, RQ_ASIDE_NAME, F_OK, AT_SYMLINK_NOFOLLOW) == 0; }

bool rq_aside_holds(int folder_fd, const char *name) {
        char path[PATH_BYTES];
        const int size = snprintf(path, sizeof path, RQ_ASIDE_MOVING "/%s", name);
        return size > 0 && (size_t) size < sizeof path && faccessat(folder_fd, path, F_OK, AT_SYMLINK_NOFOLLOW) == 0;
}

static rq_err sync_folder(int folder_fd, const char *name) {
        RQ_CLEANUP(rq_closep) int fd = openat(folder_fd, name, O_RDONLY | O_DIRECTORY | O_CLOEXEC | O_NOFOLLOW);
        return fd < 0 || fsync(fd) < 0 ? rq_err_from_errno(errno) : RQ_OK;
}

static rq_err make_folder(int folder_fd, const char *name) {
        return mkdirat(folder_fd, name, 0750) < 0 && errno != EEXIST ? rq_err_from_errno(errno) : RQ_OK;
}

/* Returns the number that is a folder's name. 0: it is none of ours. */
static unsigned long number_of(const char *name) {
        char *end;
        if (name[0] < '1' || name[0] > '9' || strlen(name) > 9)
                return 0;
        const unsigned long number = strtoul(name, &end, 10);
        return *end == '\0' ? number : 0;
}

/* Finds the highest number. The next folder gets the one behind it, not the first that is free:
 * somebody may have deleted an older one, and the highest is the latest. */
static rq_err highest_number(int folder_fd, unsigned long *ret_number) {
        RQ_CLEANUP(close_dirp) DIR *dir = open_dir(folder_fd, RQ_ASIDE_NAME);
        if (dir == NULL)
                return rq_err_from_errno(errno);
        unsigned long highest = 0;
        errno = 0;
        for (const struct dirent *entry; (entry = readdir(dir)) != NULL; errno = 0)
                if (number_of(entry->d_name) > highest)
                        highest = number_of(entry->d_name);
        if (errno != 0)
                return rq_err_from_errno(errno);
        *ret_number = highest;
        return RQ_OK;
}

rq_err rq_aside_begin(int folder_fd, bool another) {
        char place[RQ_ASIDE_PLACE_BYTES];
        rq_err r = make_folder(folder_fd, RQ_ASIDE_NAME);
        if (r >= 0 && another)
                r = rq_aside_end(folder_fd, place);
        return r < 0 ? r : make_folder(folder_fd, RQ_ASIDE_MOVING);
}

rq_err rq_aside_sync(int folder_fd) {
        rq_err r = sync_folder(folder_fd, RQ_ASIDE_MOVING);
        if (r >= 0)
                r = sync_folder(folder_fd, RQ_ASIDE_NAME);
        return r >= 0 && fsync(folder_fd) < 0 ? rq_err_from_errno(errno) : r;
}

rq_err rq_aside_end(int folder_fd, char ret_place[static RQ_ASIDE_PLACE_BYTES]) {
        char place[RQ_ASIDE_PLACE_BYTES];
        unsigned long highest = 0;
        rq_err r = rq_aside_sync(folder_fd);
        if (r >= 0)
                r = highest_number(folder_fd, &highest);
        if (r < 0)
                return r;
        (void) snprintf(place, sizeof place, RQ_ASIDE_NAME "/%lu", highest + 1);
        if (renameat(folder_fd, RQ_ASIDE_MOVING, folder_fd, place) < 0) /* never over a folder that has something */
                return rq_err_from_errno(errno);
        r = sync_folder(folder_fd, RQ_ASIDE_NAME);
        if (r < 0)
                return r;
        memcpy(ret_place, place, sizeof place);
        return RQ_OK;
}

/* The rename has set a file's time of change. */
static bool is_to_go(DIR *place, const char *name, const rq_aside_limit *limit) {
        struct stat st;
        if (name[0] == '.' || (limit->spared != NULL && strcmp(name, limit->spared) == 0) ||
            fstatat(dirfd(place), name, &st, AT_SYMLINK_NOFOLLOW) < 0 || !(S_ISREG(st.st_mode) || S_ISDIR(st.st_mode)))
                return false;
        const uint64_t moved_us = (uint64_t) st.st_ctim.tv_sec * 1000000 + (uint64_t) st.st_ctim.tv_nsec / 1000;
        if (moved_us < limit->forgotten_us)
                return true;
        /* A file that is long overdue may have been moved while the clock was behind. Its period begins again. */
        if (steady_clock_is_jump(moved_us, limit->cutoff_us))
                return utimensat(dirfd(place), name, (struct timespec[]) { st.st_atim, st.st_mtim }, 0) < 0;
        return moved_us < limit->cutoff_us;
}

/* Directories stay, so that the one that was moved keeps the time of its move. */
/* NOLINTNEXTLINE(misc-no-recursion): bounded by depth */
static void delete_files(int parent_fd, const char *name, int depth, unsigned *count) {
        RQ_CLEANUP(close_dirp) DIR *dir = depth > 0 ? open_dir(parent_fd, name) : NULL;
        if (dir == NULL)
                *count += unlinkat(parent_fd, name, 0) == 0;
        for (const struct dirent *e; dir != NULL && *count < RQ_ASIDE_DELETES_MAX && (e = readdir(dir)) != NULL;)
                if (e->d_name[0] != '.')
                        delete_files(dirfd(dir), e->d_name, depth - 1, count);
}

unsigned rq_aside_delete(int folder_fd, const rq_aside_limit *limit) {
        enum { DEPTH_MAX = 4 };
        const bool any = limit->forgotten_us > 0 || limit->cutoff_us > 0;
        RQ_CLEANUP(close_dirp) DIR *all = any ? open_dir(folder_fd, RQ_ASIDE_NAME) : NULL;
        unsigned count = 0;
        for (const struct dirent *one; all != NULL && (one = readdir(all)) != NULL;) {
                RQ_CLEANUP(close_dirp)
                DIR *place = number_of(one->d_name) > 0 ? open_dir(dirfd(all), one->d_name) : NULL;
                for (const struct dirent *file;
                     place != NULL && count < RQ_ASIDE_DELETES_MAX && (file = readdir(place)) != NULL;)
                        if (is_to_go(place, file->d_name, limit))
                                delete_files(dirfd(place), file->d_name, DEPTH_MAX, &count);
        }
        return count;
}
