#include "disk/incoming.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "disk/catalog_file.h"
#include "disk/intent.h"
#include "disk/repaired_files.h"
#include "disk/state_file.h"
#include "log/log.h"

/* What would be taken for a part of the new databases. */
static const char *const obsolete[] = {
        CATALOG_FILE_NAME, DATABASE_WAL_NAME, DATABASE_FILE_NAME "-wal", DATABASE_FILE_NAME "-journal",
        "history",         "changes",         DATABASES_DIRECTORY, PLACEHOLDER_MARK_NAME,
};
static const char *const moved[] = {
        CATALOG_FILE_NAME, DATABASE_FILE_NAME, SUMS_FILE_NAME, INTENT_FILE_NAME, STATE_FILE_NAME,
};

void incoming_discard(int folder_fd) {
        const rq_err r = directory_remove(folder_fd, INCOMING_DIRECTORY);
        if (r < 0)
                (void) rq_log_error(r, "Cannot delete the unused directory " INCOMING_DIRECTORY);
}

rq_err incoming_commit(const files_io *io, int folder_fd) {
        if (io->rename(io->context, folder_fd, INCOMING_DIRECTORY, INSTALLING_DIRECTORY) < 0)
                return files_io_error(errno);
        return io->sync_folder(io->context, folder_fd) < 0 ? RQ_EIO : RQ_OK;
}

static rq_err sync_both(const files_io *io, int folder_fd, int staged_fd) {
        return io->sync_folder(io->context, folder_fd) < 0 || io->sync_folder(io->context, staged_fd) < 0 ? RQ_EIO
                                                                                                          : RQ_OK;
}

/* One that is missing was moved before. */
static rq_err move_up(const files_io *io, int folder_fd, const char *name) {
        char from[64];
        (void) snprintf(from, sizeof from, INSTALLING_DIRECTORY "/%s", name);
        return io->rename(io->context, folder_fd, from, name) == 0 || errno == ENOENT ? RQ_OK : files_io_error(errno);
}

/* The staged databases/ moves before all other new files. So while it is there, everything in the store is old. */
static rq_err remove_old(const files_io *io, int folder_fd, int staged_fd) {
        if (faccessat(staged_fd, DATABASES_DIRECTORY, F_OK, 0) < 0)
                return errno == ENOENT ? RQ_OK : files_io_error(errno);
        rq_err r = RQ_OK;
        for (size_t i = 0; r >= 0 && i < sizeof obsolete / sizeof obsolete[0]; i++)
                r = directory_remove(folder_fd, obsolete[i]);
        if (r >= 0)
                r = sync_both(io, folder_fd, staged_fd);
        return r < 0 ? r : move_up(io, folder_fd, DATABASES_DIRECTORY);
}

/* A killed process may have left any step without its sync, so each phase begins with one. */
rq_err incoming_finish(const files_io *io, int folder_fd) {
        RQ_CLEANUP(rq_closep) int fd = openat(folder_fd, INSTALLING_DIRECTORY, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
        if (fd < 0)
                return errno == ENOENT ? RQ_OK : files_io_error(errno);
        rq_err r = sync_both(io, folder_fd, fd);
        if (r >= 0)
                r = remove_old(io, folder_fd, fd);
        if (r >= 0)
                r = sync_both(io, folder_fd, fd);
        for (size_t i = 0; r >= 0 && i < sizeof moved / sizeof moved[0]; i++)
                r = move_up(io, folder_fd, moved[i]);
        if (r >= 0)
                r = sync_both(io, folder_fd, fd);
        if (r >= 0)
                r = directory_remove(folder_fd, INSTALLING_DIRECTORY);
        return r < 0 || io->sync_folder(io->context, folder_fd) == 0 ? r : RQ_EIO;
}
