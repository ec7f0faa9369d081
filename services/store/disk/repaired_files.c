#include "disk/repaired_files.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "disk/aside.h"
#include "disk/catalog_file.h"
#include "disk/incoming.h"
#include "disk/intent.h"
#include "log/log.h"

#define STAGED_DIRECTORY REPAIR_DIRECTORY "/" INCOMING_DIRECTORY
/* While repaired/ has this file, everything in the database's directory is old. It holds the text of a divergence. */
#define OLD_FILES_MARK_NAME "old-files"

static const char *const obsolete[] = { "history", "changes" };

static int open_directory(int parent_fd, const char *name) {
        return openat(parent_fd, name, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
}

void repaired_files_discard(int folder_fd) {
        const rq_err r = directory_remove(folder_fd, REPAIR_DIRECTORY);
        if (r < 0)
                (void) rq_log_error(r, "Cannot delete the unused directory " REPAIR_DIRECTORY);
}

rq_err repaired_files_begin(const files_io *io, int folder_fd, int *ret_staging_fd) {
        const rq_err r = directory_remove(folder_fd, REPAIR_DIRECTORY);
        return r < 0 ? r : directory_make(io, folder_fd, REPAIR_DIRECTORY, ret_staging_fd);
}

static rq_err write_mark(const files_io *io, int directory_fd, const char *name, const char *text) {
        RQ_CLEANUP(rq_closep) int fd = io->open(io->context, directory_fd, name, O_WRONLY | O_CREAT | O_TRUNC);
        if (fd < 0)
                return files_io_error(errno);
        const rq_err r = files_io_write_at(io, fd, text, strlen(text), 0);
        return r < 0 || (io->sync(io->context, fd) == 0 && io->sync_folder(io->context, directory_fd) == 0) ? r
                                                                                                            : RQ_EIO;
}

rq_err repaired_files_commit(const files_io *io, int folder_fd, const char *divergence) {
        RQ_CLEANUP(rq_closep) int fd = open_directory(folder_fd, STAGED_DIRECTORY);
        rq_err r = fd < 0 ? files_io_error(errno) : directory_remove(fd, DATABASES_DIRECTORY);
        if (r >= 0)
                r = write_mark(io, fd, OLD_FILES_MARK_NAME, divergence != NULL ? divergence : "");
        if (r < 0)
                return r;
        if (io->rename(io->context, folder_fd, STAGED_DIRECTORY, REPAIRED_DIRECTORY) < 0)
                return files_io_error(errno);
        return io->sync_folder(io->context, folder_fd) < 0 ? RQ_EIO : RQ_OK;
}

bool repaired_files_are_committed(int folder_fd) { return faccessat(folder_fd, REPAIRED_DIRECTORY, F_OK, 0) == 0; }

static rq_err sync_both(const files_io *io, int folder_fd, int staged_fd) {
        return io->sync_folder(io->context, folder_fd) < 0 || io->sync_folder(io->context, staged_fd) < 0 ? RQ_EIO
                                                                                                          : RQ_OK;
}

static rq_err remove_old(const files_io *io, int folder_fd, int staged_fd) {
        char divergence[512];
        size_t size;
        RQ_CLEANUP(rq_closep) int fd = io->open(io->context, staged_fd, OLD_FILES_MARK_NAME, O_RDONLY);
        if (fd < 0)
                return errno == ENOENT ? RQ_OK : files_io_error(errno);
        rq_err r = files_io_read_at(io, fd, divergence, sizeof divergence, 0, &size);
        if (r >= 0)
                r = aside_move_own(folder_fd, rq_bytes_of(divergence, size));
        for (size_t i = 0; r >= 0 && i < sizeof obsolete / sizeof obsolete[0]; i++)
                r = directory_remove(folder_fd, obsolete[i]);
        if (r >= 0)
                r = sync_both(io, folder_fd, staged_fd);
        return r < 0 ? r : directory_remove(staged_fd, OLD_FILES_MARK_NAME);
}

/* One that is missing was moved before. */
static rq_err move_up(const files_io *io, int folder_fd, const char *name) {
        char from[64];
        (void) snprintf(from, sizeof from, REPAIRED_DIRECTORY "/%s", name);
        return io->rename(io->context, folder_fd, from, name) == 0 || errno == ENOENT ? RQ_OK : files_io_error(errno);
}

/* A killed process may have left any step without its sync, so each phase begins with one. */
rq_err repaired_files_finish(const files_io *io, int folder_fd) {
        RQ_CLEANUP(rq_closep) int fd = open_directory(folder_fd, REPAIRED_DIRECTORY);
        if (fd < 0)
                return errno == ENOENT ? RQ_OK : files_io_error(errno);
        rq_err r = sync_both(io, folder_fd, fd);
        if (r >= 0)
                r = remove_old(io, folder_fd, fd);
        if (r >= 0)
                r = sync_both(io, folder_fd, fd);
        for (const char *const *name = aside_own_names; r >= 0 && *name != NULL; name++)
                r = move_up(io, folder_fd, *name);
        if (r >= 0)
                r = sync_both(io, folder_fd, fd);
        if (r >= 0)
                r = directory_remove(folder_fd, REPAIR_DIRECTORY);
        if (r >= 0)
                r = directory_remove(folder_fd, REPAIRED_DIRECTORY);
        return r < 0 || io->sync_folder(io->context, folder_fd) == 0 ? r : RQ_EIO;
}

static rq_err stage_placeholder(const files_io *io, int fd, state_file state) {
        rq_err r = database_file_create(io, fd);
        if (r < 0)
                return r;
        RQ_CLEANUP(rq_closep) int database_fd = io->open(io->context, fd, DATABASE_FILE_NAME, O_RDONLY);
        r = database_fd < 0 ? files_io_error(errno) : database_file_facts(io, database_fd, &state.database);
        if (r >= 0)
                r = intent_create(io, fd);
        if (r >= 0)
                r = write_mark(io, fd, PLACEHOLDER_MARK_NAME, "");
        const state_file installed = {
                .position = state.position, .settings = state.settings, .database = state.database,
                .disk_id = rq_uuid_random(), .generation = INTENT_INSTALLED_GENERATION,
        };
        return r < 0 ? r : state_file_write(io, fd, &installed);
}

rq_err repaired_files_make_placeholder(const files_io *io, int folder_fd, const state_file *state) {
        RQ_CLEANUP(rq_closep) int staging_fd = -1;
        RQ_CLEANUP(rq_closep) int fd = -1;
        rq_err r = repaired_files_begin(io, folder_fd, &staging_fd);
        if (r >= 0)
                r = directory_make(io, staging_fd, INCOMING_DIRECTORY, &fd);
        if (r >= 0)
                r = stage_placeholder(io, fd, *state);
        if (r >= 0)
                r = repaired_files_commit(io, folder_fd, NULL);
        return r < 0 ? r : repaired_files_finish(io, folder_fd);
}

bool repaired_files_are_placeholder(int folder_fd) { return faccessat(folder_fd, PLACEHOLDER_MARK_NAME, F_OK, 0) == 0; }
