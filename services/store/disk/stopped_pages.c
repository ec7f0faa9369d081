#include "disk/stopped_pages.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>

#include "base/cleanup.h"
#include "disk/intent.h"
#include "disk/page_scan.h"
#include "disk/state_file.h"

static const files_io *const io = &files_io_kernel;

/* RQ_EAGAIN: the file is not as *state* describes it. */
static rq_err read_finished_state(int folder_fd, state_file *ret_state) {
        RQ_CLEANUP(rq_buf_done) rq_buf problem = {0};
        RQ_CLEANUP(rq_closep) int intent_fd = -1;
        intent last;
        rq_err r = state_file_read(io, folder_fd, ret_state, &problem);
        if (r >= 0)
                r = intent_read(io, folder_fd, &intent_fd, &last, &problem);
        if (r >= 0 && ret_state->database.page_size == 0)
                r = RQ_ECORRUPT;
        return r < 0 ? r : last.generation > ret_state->generation ? RQ_EAGAIN : RQ_OK;
}

static rq_err scan_all(const live_files *files, int folder_fd, stopped_pages *found) {
        page_scan scan = { .next = 1 };
        rq_err r;
        while ((r = page_scan_run(&scan, files, folder_fd, UINT32_MAX)) == RQ_ECORRUPT &&
               found->damaged_count < STOPPED_DAMAGED_MAX)
                found->damaged[found->damaged_count++] = scan.next++;
        found->has_more = r == RQ_ECORRUPT;
        found->unverified_count = scan.missing_count;
        return found->has_more ? RQ_OK : r;
}

rq_err stopped_pages_verify(int folder_fd, stopped_pages *ret_pages) {
        RQ_CLEANUP(page_sums_freep) page_sums *sums = NULL;
        state_file state, after;
        rq_err r = read_finished_state(folder_fd, &state);
        if (r < 0)
                return r;
        RQ_CLEANUP(rq_closep) int fd = io->open(io->context, folder_fd, DATABASE_FILE_NAME, O_RDONLY);
        if (fd < 0)
                return files_io_error(errno);
        stopped_pages found = { .pages = (uint32_t) (state.database.bytes / state.database.page_size) };
        r = page_sums_open(io, folder_fd, O_RDONLY, &state.sums, found.pages, &sums);
        if (r == RQ_ENOENT) {
                *ret_pages = (stopped_pages) { .pages = found.pages, .unverified_count = found.pages };
                return RQ_OK;
        }
        const live_files files = { .io = io, .database_fd = fd, .wal_fd = -1, .page_size = state.database.page_size,
                                   .sums = sums };
        if (r >= 0)
                r = scan_all(&files, folder_fd, &found);
        if (r >= 0)
                r = read_finished_state(folder_fd, &after);
        if (r < 0 || after.generation != state.generation)
                return r < 0 ? r : RQ_EAGAIN;
        *ret_pages = found;
        return RQ_OK;
}

/* Writing a bad sector makes the disk replace it. */
static rq_err clear_unreadable(int fd, const database_facts *facts) {
        RQ_CLEANUP(rq_freep) uint8_t *page = malloc(facts->page_size);
        rq_err r = page == NULL ? RQ_ENOMEM : RQ_OK;
        for (uint64_t offset = 0; r >= 0 && offset < facts->bytes; offset += facts->page_size) {
                size_t size;
                r = files_io_read_at(io, fd, page, facts->page_size, offset, &size);
                if (r == RQ_EIO)
                        r = files_io_read_at(io, fd, page, facts->page_size, offset, &size);
                if (r == RQ_EIO)
                        r = files_io_write_at(io, fd, memset(page, 0, facts->page_size), facts->page_size, offset);
        }
        return r < 0 ? r : io->sync(io->context, fd) < 0 ? RQ_EIO : RQ_OK;
}

rq_err stopped_pages_accept(int folder_fd) {
        database_facts facts;
        state_file state;
        rq_err r = read_finished_state(folder_fd, &state);
        if (r < 0)
                return r;
        RQ_CLEANUP(rq_closep) int fd = io->open(io->context, folder_fd, DATABASE_FILE_NAME, O_RDWR);
        r = fd < 0 ? files_io_error(errno) : database_file_lock(fd);
        if (r < 0)
                return r;
        r = database_file_facts(io, fd, &facts);
        if (r < 0 || facts.page_size != state.database.page_size)
                return r == RQ_ENOMEM ? r : RQ_EDIVERGED;
        state.database = facts;
        r = clear_unreadable(fd, &facts);
        if (r >= 0)
                r = page_sums_build(io, folder_fd, SUMS_FILE_NAME, fd, &facts, false, &state.sums);
        return r < 0 ? r : state_file_write(io, folder_fd, &state);
}
