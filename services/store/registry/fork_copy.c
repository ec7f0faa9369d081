#include "registry/fork_copy.h"

#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "disk/catalog_file.h"
#include "disk/free_room.h"
#include "disk/state_file.h"
#include "disk/swap.h"
#include "execute/kept_answers.h"
#include "sqlite/connection.h"
#include "transfer/db_copy.h"

static bool has_room(const fork_copy *copy) {
        const int pages = connection_get_number(copy->snapshot, "PRAGMA page_count");
        const int page_size = connection_get_number(copy->snapshot, "PRAGMA page_size");
        return pages < 0 || page_size < 0 ||
               free_room(copy->databases_fd) >= (uint64_t) pages * (uint64_t) page_size + FREE_ROOM_LOG_BYTES;
}

static rq_err copy_content(const fork_copy *copy, const char *directory, int fd) {
        RQ_CLEANUP(rq_buf_done) rq_buf path = {0};
        const files_io *io = copy->io;
        RQ_CLEANUP(rq_closep) int file = io->open(io->context, fd, SWAP_FILE_NAME, O_RDWR | O_CREAT | O_CLOEXEC);
        if (file < 0)
                return files_io_error(errno);
        const rq_err r = rq_buf_printf(&path, "%s/%s/" SWAP_FILE_NAME "%c", copy->databases_path, directory, '\0');
        return r < 0 ? r : db_copy_to(copy->snapshot, (const char *) path.data, KEPT_ANSWERS_TABLE, copy->stop);
}

static rq_err fill(const fork_copy *copy, const char *directory, int fd) {
        RQ_CLEANUP(rq_buf_done) rq_buf problem = {0};
        const files_io *io = copy->io;
        state_file state = { .position = copy->source, .settings = copy->settings, .disk_id = rq_uuid_random() };
        state.position.outcome_hash = state.position.changes_from = 0;
        state.position.idle_entries = 0;
        rq_err r = copy_content(copy, directory, fd);
        if (r >= 0)
                r = swap_prepare(io, fd, &state.database, &problem);
        return r < 0 ? r : swap_into_empty(io, fd, &state);
}

rq_err fork_copy_run(const fork_copy *copy) {
        char name[DATABASE_DIRECTORY_BYTES], unfinished[DATABASE_DIRECTORY_BYTES];
        RQ_CLEANUP(rq_closep) int fd = -1;
        const files_io *io = copy->io;
        database_directory_name(copy->source.index, "", name);
        database_directory_name(copy->source.index, UNFINISHED_SUFFIX, unfinished);
        if (faccessat(copy->databases_fd, name, F_OK, 0) == 0) /* only the last sync of an earlier try has failed */
                return io->sync_folder(io->context, copy->databases_fd) < 0 ? RQ_EIO : RQ_OK;
        rq_err r = directory_remove(copy->databases_fd, unfinished);
        if (r >= 0)
                r = has_room(copy) ? directory_make(io, copy->databases_fd, unfinished, &fd) : RQ_ENOSPC;
        if (r >= 0)
                r = fill(copy, unfinished, fd);
        if (r >= 0 && io->rename(io->context, copy->databases_fd, unfinished, name) < 0)
                r = files_io_error(errno);
        if (r < 0) {
                (void) directory_remove(copy->databases_fd, unfinished);
                return r;
        }
        return io->sync_folder(io->context, copy->databases_fd) < 0 ? RQ_EIO : RQ_OK;
}
