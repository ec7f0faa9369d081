/* Moves frames of a WAL into the database file, without SQLite. SQLite's own checkpoint copies only
 * the newest version of a page in the whole WAL. If there are commits behind the wanted frame, it
 * leaves out every page that changed again there, and reports success. The file is then of no index
 * at all. */
#ifndef RQ_STORE_WAL_COPY_H
#define RQ_STORE_WAL_COPY_H

#include "base/err.h"
#include "disk/live_files.h"

/* The newest frame of each page among some frames of a WAL, ascending by page. */
typedef struct wal_newest {
        uint64_t *frames; /* the page in the upper half, its frame in the lower one */
        uint32_t count;
        uint32_t pages;   /* the size of the database after the last frame; all pages are within it */
} wal_newest;

/* Lists the frames after `from`, up to `last`, which must be a commit.
 * Errors: RQ_ENOMEM, RQ_ECORRUPT (these frames were never written). */
rq_err wal_newest_find(frame_sums *frames, uint32_t from, uint32_t last, wal_newest *ret_newest);
void wal_newest_done(wal_newest *n);

/* The page's number, its frame, and its content as the database file is to have it. i < count.
 * Errors: those of live_files_read(). */
uint32_t wal_newest_page(const wal_newest *n, uint32_t i);
uint32_t wal_newest_frame(const wal_newest *n, uint32_t i);
rq_err wal_newest_read(const wal_newest *n, uint32_t i, const live_files *files, uint8_t *ret_page);

/* Reads all of these pages. Errors: as above. */
struct write_pace;
rq_err wal_newest_verify(const wal_newest *n, const live_files *files, const struct write_pace *pace);

/* Copies the pages, and sets the file's size: pages that were freed before they were ever written are in no frame.
 * The images are told of each page before it is overwritten, and of the new size before the file is cut. images and
 * pace may be NULL. index: of the last frame's commit. Syncs nothing. May be repeated.
 * Errors: RQ_ENOSPC, RQ_EIO, RQ_ENOMEM, RQ_ECORRUPT (a frame is damaged). */
struct image_set;
rq_err wal_copy(const live_files *files, const wal_newest *newest, uint64_t index, struct image_set *images,
                const struct write_pace *pace);

#endif
