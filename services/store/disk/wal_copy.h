/* Moves frames of a WAL into the database file, without SQLite. SQLite's own checkpoint copies only
 * the newest version of a page in the whole WAL. If there are commits behind the wanted frame, it
 * leaves out every page that changed again there, and reports success. The file is then of no index
 * at all. */
#ifndef RQ_STORE_WAL_COPY_H
#define RQ_STORE_WAL_COPY_H

#include "base/err.h"
#include "disk/files_io.h"
#include "disk/wal_check.h"

/* The newest frame of each page among some frames of a WAL, ascending by page. */
typedef struct wal_newest {
        uint64_t *frames; /* the page in the upper half, its frame in the lower one */
        uint32_t count;
        uint32_t pages;   /* the size of the database after the last frame; all pages are within it */
} wal_newest;

/* Looks at the frames of the extent behind `from`. The extent's last frame must be a commit.
 * Errors: RQ_EIO, RQ_ENOMEM, RQ_ECORRUPT (these frames aren't there). */
struct write_pace;
rq_err wal_newest_find(const files_io *io, int wal_fd, const wal_extent *extent, uint32_t from,
                       const struct write_pace *pace, wal_newest *ret_newest);
void wal_newest_done(wal_newest *n);

/* The page's number, its frame, and its content as the database file is to have it. i < count. Errors: as above. */
uint32_t wal_newest_page(const wal_newest *n, uint32_t i);
uint32_t wal_newest_frame(const wal_newest *n, uint32_t i);
rq_err wal_newest_read(const wal_newest *n, uint32_t i, const files_io *io, int wal_fd, const wal_extent *extent,
                       uint8_t *ret_page);

/* Makes the file what it is as of the extent's last frame, which is a commit. Copies the last
 * version of each page among the frames behind `from`, and sets the file's size. The frames up to
 * `from` are in the file already. Syncs nothing. May be repeated.
 * Errors: RQ_ENOSPC, RQ_EIO, RQ_ENOMEM, RQ_ECORRUPT (these frames aren't there). */
rq_err wal_copy(const files_io *io, int wal_fd, int database_fd, const wal_extent *extent, uint32_t from);

/* The same with frames that were found before, and beside images, which are told of each page before it is
 * overwritten, and of the file's new size before it is cut. */
struct image_set;
rq_err wal_copy_beside(const files_io *io, int wal_fd, int database_fd, const wal_extent *extent,
                       const wal_newest *newest, struct image_set *images, const struct write_pace *pace);

/* Sets the size of the database file. Pages that were freed before they were ever written are in no frame, but the
 * header of page 1 counts them. */
rq_err wal_copy_fit(const files_io *io, int database_fd, uint64_t bytes);

#endif
