#include "disk/live_files.h"

#include <errno.h>
#include <inttypes.h>
#include <string.h>
#include <sys/stat.h>

#include "disk/wal_sum.h"

/* --- reading ----------------------------------------------------------------------------------- */

static rq_err sum_at(const live_files *l, const page_place *at, bool may_wait, page_crc *ret_sum) {
        if (at->home == PAGE_IN_FILE)
                return page_sums_get(l->sums, at->page, may_wait, ret_sum);
        *ret_sum = at->home == PAGE_IN_WAL ? frame_sums_get(l->frames, at->frame).sum : at->sum;
        return RQ_OK;
}

static rq_err compare(const live_files *l, const page_place *at, bool may_wait, const uint8_t *page) {
        page_crc sum;
        const rq_err r = sum_at(l, at, may_wait, &sum);
        return r < 0 ? r : page_crc_matches(sum, at->page, page, l->page_size) ? RQ_OK : RQ_ECORRUPT;
}

/* The database file may end early: pages that were freed before they were ever written are in no file. */
static rq_err read_once(const live_files *l, const page_place *at, uint8_t *ret_page) {
        size_t there;
        const rq_err r = files_io_read_at(l->io, at->fd, ret_page, l->page_size, at->offset, &there);
        if (r < 0)
                return r == RQ_EIO ? RQ_ECORRUPT : r;
        if (there < l->page_size && at->home != PAGE_IN_FILE)
                return RQ_ECORRUPT;
        memset(ret_page + there, 0, l->page_size - there);
        return compare(l, at, true, ret_page);
}

/* The first read may have seen a checkpoint's write. The lock excludes that. */
static rq_err read_again(const live_files *l, const page_place *at, uint8_t *ret_page) {
        if (at->home != PAGE_IN_FILE)
                return read_once(l, at, ret_page);
        page_sums_lock(l->sums);
        const rq_err r = read_once(l, at, ret_page);
        page_sums_unlock(l->sums);
        return r;
}

rq_err live_files_try_read(const live_files *l, const page_place *at, uint8_t *ret_page) {
        const rq_err r = read_once(l, at, ret_page);
        return r == RQ_ECORRUPT ? read_again(l, at, ret_page) : r;
}

void live_files_report(const live_files *l, const page_place *at) {
        static const char *const homes[] = { [PAGE_IN_FILE] = "", [PAGE_IN_WAL] = " in the WAL",
                                             [PAGE_IN_COPY] = ", as saved for a reader," };
        if (l->damage != NULL)
                damage_report(l->damage, DAMAGE_PAGE, "page %" PRIu32 "%s is unreadable or doesn't match its checksum",
                              at->page, homes[at->home]);
}

static rq_err reported(const live_files *l, const page_place *at, rq_err r) {
        if (r == RQ_ECORRUPT)
                live_files_report(l, at);
        return r;
}

rq_err live_files_read(const live_files *l, const page_place *at, uint8_t *ret_page) {
        return reported(l, at, live_files_try_read(l, at, ret_page));
}

bool live_files_read_cached(const live_files *l, const page_place *at, uint8_t *ret_page) {
        const files_io *io = l->io;
        return io->pread_cached != NULL &&
               io->pread_cached(io->context, at->fd, ret_page, l->page_size, (off_t) at->offset) == l->page_size &&
               compare(l, at, false, ret_page) == RQ_OK;
}

rq_err live_files_verify(const live_files *l, const page_place *at, uint8_t *page) {
        const rq_err r = compare(l, at, true, page);
        return r == RQ_ECORRUPT ? reported(l, at, read_again(l, at, page)) : r;
}

rq_err live_files_verify_frame(const live_files *l, uint32_t frame, uint8_t *bytes) {
        const frame_facts facts = frame_sums_get(l->frames, frame);
        const page_place at = live_files_place(l, facts.page, frame);
        wal_put_be32(bytes, facts.page);
        wal_put_be32(bytes + 4, facts.database_pages);
        return live_files_verify(l, &at, bytes + WAL_FRAME_HEADER_BYTES);
}

rq_err live_files_read_to_keep(const live_files *l, const page_place *at, uint8_t *ret_page, page_crc *ret_sum) {
        const rq_err r = live_files_try_read(l, at, ret_page);
        if (r == RQ_ECORRUPT) {
                memset(ret_page, 0, l->page_size);
                *ret_sum = 1; /* zeros have the sum 0 */
                return RQ_OK;
        }
        if (r >= 0)
                *ret_sum = page_crc_of(at->page, ret_page, l->page_size);
        return r;
}

/* --- writing ----------------------------------------------------------------------------------- */

rq_err live_files_write(const live_files *l, uint32_t page, const uint8_t *data, page_mark mark) {
        page_sums_lock(l->sums);
        rq_err r = page_sums_set(l->sums, page, mark);
        if (r >= 0) {
                r = files_io_write_at(l->io, l->database_fd, data, l->page_size, (uint64_t) (page - 1) * l->page_size);
                if (r < 0) /* a part may be written. Readers use the WAL until the checkpoint is repeated */
                        (void) page_sums_set(l->sums, page, (page_mark) { PAGE_CRC_UNKNOWN, mark.index, 0 });
        }
        page_sums_unlock(l->sums);
        return r;
}

rq_err live_files_resize(const live_files *l, uint32_t pages, uint64_t index) {
        const off_t bytes = (off_t) pages * l->page_size;
        struct stat st;
        page_sums_lock(l->sums);
        const bool fits = fstat(l->database_fd, &st) == 0 &&
                          (st.st_size == bytes || l->io->truncate(l->io->context, l->database_fd, bytes) == 0);
        const rq_err r = fits ? page_sums_resize(l->sums, pages, index) : files_io_error(errno);
        page_sums_unlock(l->sums);
        return r;
}
