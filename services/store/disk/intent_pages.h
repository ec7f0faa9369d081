/* The pages of a checkpoint, durable before the database file is touched. They lie in *intent* behind its slots, and
 * each of the two slots has an area of its own for them. So a checkpoint that was cut off can be finished without the
 * WAL, which need not be synced: most of what a small write puts into the WAL is an older version of the same pages.
 * Format: docs/internals/disk-format-store.md. */
#ifndef RQ_STORE_INTENT_PAGES_H
#define RQ_STORE_INTENT_PAGES_H

#include <stdbool.h>

#include "base/err.h"
#include "disk/intent.h"
#include "disk/pace.h"
#include "disk/wal_copy.h"

enum { INTENT_AREA_BYTES = 8 * 1024 * 1024 };

/* Whether the area takes these pages. If not, the WAL has to be durable. */
bool intent_pages_fit(const wal_newest *newest, uint32_t page_size);

/* Writes the pages into the area of the intent's generation, syncs them, and makes the intent one with pages. The
 * intent itself isn't written. Errors: RQ_ENOSPC (nothing is synced), RQ_EIO (also any failure of the sync),
 * RQ_ENOMEM, RQ_ECORRUPT (a frame is damaged). */
rq_err intent_pages_write(const live_files *files, int intent_fd, const wal_newest *newest, const write_pace *pace,
                          intent *in);

/* Page 1 of the database file, as a checkpoint that was cut off may have left it. */
typedef struct intent_page1 { bool seen, matches; } intent_page1;

/* Whether all pages are there as they were written. page1_crc: of page 1 in the database file. Errors: RQ_ECORRUPT,
 * RQ_EIO, RQ_ENOMEM. */
rq_err intent_pages_check(const files_io *io, int intent_fd, const intent *in, uint32_t page1_crc,
                          intent_page1 *ret_page1);

/* Makes the database file what it is behind the checkpoint. Syncs nothing. May be repeated.
 * Errors: RQ_ENOSPC, RQ_EIO, RQ_ENOMEM. */
rq_err intent_pages_copy(const live_files *files, int intent_fd, const intent *in);

/* Makes a WAL of the pages, for a disk that is too full for intent_pages_copy(). It takes the place of what the WAL
 * has. Errors: as above. */
rq_err intent_pages_to_wal(const files_io *io, int intent_fd, const intent *in, int wal_fd, wal_extent *ret_extent);

#endif
