/* The database file and its WAL, page by page. Every page that comes from disk is verified here, and the database
 * file changes only through here, together with its sums (docs/internals/storage.md#checksums, hazard 40).
 *
 * A page is damaged if two reads in a row don't match its sum, or fail with EIO. The functions that read return
 * RQ_ECORRUPT then. Other errors: RQ_ENOMEM, and what errno names. Thread-safe. */
#ifndef RQ_STORE_LIVE_FILES_H
#define RQ_STORE_LIVE_FILES_H

#include "disk/damage.h"
#include "disk/files_io.h"
#include "disk/frame_sums.h"
#include "disk/page_sums.h"
#include "disk/wal_check.h"

/* Everything is borrowed. */
typedef struct live_files {
        const files_io *io;
        int database_fd, wal_fd;
        uint32_t page_size;
        page_sums *sums;
        frame_sums *frames;
        damage_record *damage; /* NULL: nothing is reported */
} live_files;

typedef enum page_home { PAGE_IN_FILE, PAGE_IN_WAL, PAGE_IN_COPY } page_home;

/* Where a version of a page is. */
typedef struct page_place {
        page_home home;
        uint32_t page;
        int fd;
        uint64_t offset;
        uint32_t frame; /* PAGE_IN_WAL */
        page_crc sum;   /* PAGE_IN_COPY: what live_files_read_to_keep() returned */
} page_place;

/* frame 0: in the database file. Pages after its end read as zeros. */
static inline page_place live_files_place(const live_files *l, uint32_t page, uint32_t frame) {
        const uint64_t size = l->page_size;
        if (frame == 0)
                return (page_place) { PAGE_IN_FILE, page, l->database_fd, (page - 1) * size, 0, 0 };
        return (page_place) { PAGE_IN_WAL, page, l->wal_fd,
                              WAL_HEADER_BYTES + frame * (WAL_FRAME_HEADER_BYTES + size) - size, frame, 0 };
}

/* Reads a whole page, and reports damage. The journal mode on page 1 may be either. */
rq_err live_files_read(const live_files *l, const page_place *at, uint8_t *ret_page);

/* The same in two steps, for a caller that learns only afterwards whether the place was still valid. */
rq_err live_files_try_read(const live_files *l, const page_place *at, uint8_t *ret_page);
void live_files_report(const live_files *l, const page_place *at);

/* Reads without waiting for the disk. False: live_files_read() has to decide. */
bool live_files_read_cached(const live_files *l, const page_place *at, uint8_t *ret_page);

/* Verifies a page that the caller has read together with others. If it doesn't match, it is read again. */
rq_err live_files_verify(const live_files *l, const page_place *at, uint8_t *page);

/* The same for a whole frame, whose WAL checksum would otherwise seal damage. Corrects the numbers in its header. */
rq_err live_files_verify_frame(const live_files *l, uint32_t frame, uint8_t *bytes);

/* Reads a page that is about to be overwritten, for a copy. A damaged page is no error: it gets a sum that it doesn't
 * match, so that only a read of the copy fails. */
rq_err live_files_read_to_keep(const live_files *l, const page_place *at, uint8_t *ret_page, page_crc *ret_sum);

/* Write a page with this mark to the database file, and set that file's size. They sync nothing.
 * Errors: RQ_ENOSPC, RQ_EIO, RQ_ENOMEM. */
rq_err live_files_write(const live_files *l, uint32_t page, const uint8_t *data, page_mark mark);
rq_err live_files_resize(const live_files *l, uint32_t pages, uint64_t index);

#endif
