#include "disk/swap.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "core/database_header.h"
#include "disk/intent.h"
#include "log/log.h"

/* Checks the staged file. A store writes whole pages, and no more than the header counts. */
static rq_err check(const uint8_t bytes[static DATABASE_HEADER_BYTES], size_t size, uint64_t file_bytes,
                    rq_buf *problem) {
        char bad[DATABASE_HEADER_PROBLEM_BYTES];
        database_header header;
        if (!database_header_judge(bytes, size, file_bytes, &header, bad)) {
                (void) rq_buf_printf(problem, SWAP_FILE_NAME ": %s", bad);
                return RQ_ECORRUPT;
        }
        if (file_bytes == header.pages * header.page_size)
                return RQ_OK;
        (void) rq_buf_printf(problem, SWAP_FILE_NAME ": it should have %llu pages of %u bytes, and has %llu bytes",
                             (unsigned long long) header.pages, header.page_size, (unsigned long long) file_bytes);
        return RQ_ECORRUPT;
}

rq_err swap_prepare(const files_io *io, int folder_fd, database_facts *ret_facts, rq_buf *ret_problem) {
        static const uint8_t mode[DATABASE_MODE_BYTES] = { DATABASE_MODE_ROLLBACK, DATABASE_MODE_ROLLBACK };
        RQ_CLEANUP(rq_closep) int fd = io->open(io->context, folder_fd, SWAP_FILE_NAME, O_RDWR);
        uint8_t header[DATABASE_HEADER_BYTES];
        struct stat st;
        size_t size;
        rq_err r;
        if (fd < 0) {
                r = rq_err_from_errno(errno);
                (void) rq_buf_printf(ret_problem, SWAP_FILE_NAME ": cannot be opened: %s", rq_err_text(r));
                return r;
        }
        r = files_io_read_at(io, fd, header, sizeof header, 0, &size);
        if (r == RQ_OK && fstat(fd, &st) < 0)
                r = RQ_EIO;
        if (r == RQ_OK)
                r = check(header, size, (uint64_t) st.st_size, ret_problem);
        if (r == RQ_OK)
                r = database_file_facts(io, fd, ret_facts);
        if (r == RQ_OK && memcmp(header + DATABASE_MODE_OFFSET, mode, sizeof mode) != 0) {
                r = files_io_write_at(io, fd, mode, sizeof mode, DATABASE_MODE_OFFSET);
                if (r == RQ_OK)
                        r = database_file_facts(io, fd, ret_facts); /* page 1 was changed */
        }
        if (r == RQ_OK && (io->sync(io->context, fd) < 0 || io->sync_folder(io->context, folder_fd) < 0))
                r = RQ_EIO;
        if (r < 0 && ret_problem->size == 0)
                (void) rq_buf_printf(ret_problem, SWAP_FILE_NAME ": %s",
                                     r == RQ_ECORRUPT ? "not a whole SQLite database" : rq_err_text(r));
        return r;
}

static rq_err build_sums(const files_io *io, int folder_fd, const char *name, const database_facts *facts,
                         bool whole_file, sums_state *ret_sums) {
        RQ_CLEANUP(rq_closep) int fd = io->open(io->context, folder_fd, SWAP_FILE_NAME, O_RDONLY);
        return fd < 0 ? files_io_error(errno) : page_sums_build(io, folder_fd, name, fd, facts, whole_file, ret_sums);
}

rq_err swap_write_sums(const files_io *io, int folder_fd, const database_facts *facts, uint64_t *ret_id) {
        sums_state sums = {0};
        const rq_err r = build_sums(io, folder_fd, SUMS_SWAP_NAME, facts, true, &sums);
        if (r < 0 || io->sync_folder(io->context, folder_fd) < 0)
                return r < 0 ? r : RQ_EIO;
        *ret_id = sums.id;
        return RQ_OK;
}

/* Without *state*, a start takes the directory for an empty one. */
rq_err swap_into_empty(const files_io *io, int folder_fd, state_file *state) {
        rq_err r = build_sums(io, folder_fd, SUMS_FILE_NAME, &state->database, false, &state->sums);
        if (r >= 0)
                r = intent_create(io, folder_fd);
        if (r >= 0 && io->rename(io->context, folder_fd, SWAP_FILE_NAME, DATABASE_FILE_NAME) < 0)
                r = files_io_error(errno);
        return r < 0 ? r : state_file_write(io, folder_fd, state);
}

void swap_discard(const files_io *io, int folder_fd) {
        static const char *const names[] = { SWAP_FILE_NAME, SUMS_SWAP_NAME };
        (void) io;
        for (size_t i = 0; i < sizeof names / sizeof names[0]; i++)
                if (unlinkat(folder_fd, names[i], 0) < 0 && errno != ENOENT)
                        (void) rq_log_error(rq_err_from_errno(errno), "Cannot delete %s", names[i]);
}

/* They are missing if they were renamed before, or an earlier release has written the intent. */
static rq_err finish_sums(const files_io *io, int folder_fd) {
        if (io->rename(io->context, folder_fd, SUMS_SWAP_NAME, SUMS_FILE_NAME) < 0 && errno != ENOENT)
                return files_io_error(errno);
        return io->sync_folder(io->context, folder_fd) < 0 ? RQ_EIO : RQ_OK;
}

static bool is_file(const files_io *io, int fd, const database_facts *facts) {
        database_facts found;
        return fd >= 0 && database_file_facts(io, fd, &found) == RQ_OK && database_facts_equal(&found, facts);
}

rq_err swap_finish(const files_io *io, int folder_fd, const database_facts *facts, int *database_fd) {
        RQ_CLEANUP(rq_closep) int fd = io->open(io->context, folder_fd, SWAP_FILE_NAME, O_RDWR);
        if (!is_file(io, fd, facts)) {
                if (!is_file(io, *database_fd, facts))
                        return RQ_EDIVERGED;
                return finish_sums(io, folder_fd); /* this also syncs the earlier rename */
        }
        /* Other programs must be kept out before and after the rename. */
        rq_err r = database_file_lock(fd);
        if (r < 0)
                return r;
        if (io->rename(io->context, folder_fd, SWAP_FILE_NAME, DATABASE_FILE_NAME) < 0)
                return files_io_error(errno);
        rq_closep(database_fd);
        *database_fd = RQ_TAKE(fd, -1);
        return finish_sums(io, folder_fd);
}
