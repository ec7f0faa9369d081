#include "disk/aside.h"

#include <dirent.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "disk/catalog_file.h"
#include "disk/database_file.h"
#include "disk/intent.h"
#include "disk/repaired_files.h"
#include "disk/state_file.h"
#include "log/log.h"

/* *state* goes last. As long as it is there, a start finds that the rest is missing, and comes here again. */
const char *const aside_own_names[] = {
        DATABASE_WAL_NAME, DATABASE_FILE_NAME "-wal", DATABASE_FILE_NAME "-journal", DATABASE_FILE_NAME,
        SUMS_FILE_NAME,    INTENT_FILE_NAME,          PLACEHOLDER_MARK_NAME,         STATE_FILE_NAME,
        NULL,
};
static const char *const other_databases[] = { DATABASES_DIRECTORY, CATALOG_FILE_NAME, NULL };
/* It goes after all other files, so that those are never opened again. */
static const char *const mark[] = { ASIDE_MARK_NAME, NULL };

rq_err aside_mark(int folder_fd, rq_bytes reason) {
        RQ_CLEANUP(rq_closep)
        int fd = openat(folder_fd, ASIDE_MARK_NAME, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0640);
        if (fd < 0)
                return rq_err_from_errno(errno);
        /* It is enough that the file exists. The text is for people, and is left out on a full
         * disk. */
        const ssize_t written = write(fd, reason.data, reason.size);
        (void) written;
        return fsync(fd) < 0 || fsync(folder_fd) < 0 ? RQ_EIO : RQ_OK;
}

bool aside_is_marked(int folder_fd, rq_buf *ret_reason) {
        char text[512];
        RQ_CLEANUP(rq_closep) int fd = openat(folder_fd, ASIDE_MARK_NAME, O_RDONLY | O_CLOEXEC);
        if (fd < 0) /* it counts even if it can't be read; but nothing is moved because of an error */
                return faccessat(folder_fd, ASIDE_MARK_NAME, F_OK, 0) == 0;
        const ssize_t size = read(fd, text, sizeof text);
        if (size > 0)
                (void) rq_buf_append(ret_reason, text, (size_t) size);
        return true;
}

bool aside_has_marked(int folder_fd) {
        enum { LATELY_S = 7 * 24 * 3600 };
        const int fd = openat(folder_fd, RQ_ASIDE_NAME, O_RDONLY | O_DIRECTORY | O_CLOEXEC | O_NOFOLLOW);
        DIR *folder = fd >= 0 ? fdopendir(fd) : NULL;
        bool found = false;
        if (folder == NULL) {
                if (fd >= 0)
                        (void) close(fd);
                return false;
        }
        for (const struct dirent *entry; !found && (entry = readdir(folder)) != NULL;) {
                char path[320];
                struct stat st;
                (void) snprintf(path, sizeof path, "%s/" ASIDE_MARK_NAME, entry->d_name);
                found = entry->d_name[0] != '.' && fstatat(fd, path, &st, 0) == 0 &&
                        time(NULL) - st.st_mtime < LATELY_S;
        }
        (void) closedir(folder);
        return found;
}

bool aside_is_there(int folder_fd) { return rq_aside_is_there(folder_fd); }

void aside_forget(int folder_fd, const char *path, uint64_t forgotten_us, uint64_t cutoff_us) {
        const rq_aside_limit limit = { .forgotten_us = forgotten_us, .cutoff_us = cutoff_us,
                                       .spared = ASIDE_MARK_NAME };
        if (rq_aside_delete(folder_fd, &limit) > 0)
                rq_log_notice("Deleted files in %s/" RQ_ASIDE_NAME ", since their past is to be forgotten", path);
}

/* lists: ends with NULL, as each of them does. */
static rq_err move_lists(int folder_fd, const char *const *const *lists) {
        char to[64];
        bool another = false;
        for (size_t i = 0; lists[i] != NULL; i++)
                for (const char *const *name = lists[i]; *name != NULL; name++)
                        another |= faccessat(folder_fd, *name, F_OK, 0) == 0 && rq_aside_holds(folder_fd, *name);
        const rq_err r = rq_aside_begin(folder_fd, another);
        for (size_t i = 0; r >= 0 && lists[i] != NULL; i++) {
                for (const char *const *name = lists[i]; *name != NULL; name++) {
                        (void) snprintf(to, sizeof to, RQ_ASIDE_MOVING "/%s", *name);
                        if (renameat(folder_fd, *name, folder_fd, to) < 0 && errno != ENOENT)
                                return rq_err_from_errno(errno);
                }
        }
        return r;
}

rq_err aside_move(int folder_fd, char ret_place[static RQ_ASIDE_PLACE_BYTES]) {
        const char *const *const lists[] = { other_databases, aside_own_names, mark, NULL };
        const rq_err r = move_lists(folder_fd, lists);
        return r < 0 ? r : rq_aside_end(folder_fd, ret_place);
}

rq_err aside_move_own(int folder_fd, rq_bytes divergence) {
        const char *const *const lists[] = { aside_own_names, NULL };
        char place[RQ_ASIDE_PLACE_BYTES];
        rq_err r = move_lists(folder_fd, lists);
        if (r >= 0 && divergence.size > 0) {
                RQ_CLEANUP(rq_closep) int fd = openat(folder_fd, RQ_ASIDE_MOVING, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
                r = fd < 0 ? rq_err_from_errno(errno) : aside_mark(fd, divergence);
        }
        return r < 0 ? r : rq_aside_end(folder_fd, place);
}
