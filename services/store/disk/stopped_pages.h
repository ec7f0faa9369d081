/* The page checksums of one database whose store is not running. folder_fd is the database's directory. */
#ifndef RQ_STORE_STOPPED_PAGES_H
#define RQ_STORE_STOPPED_PAGES_H

#include <stdbool.h>
#include <stdint.h>

#include "base/err.h"

enum { STOPPED_DAMAGED_MAX = 8 };

typedef struct stopped_pages {
        uint32_t pages;
        uint64_t unverified_count; /* these have no checksum */
        uint32_t damaged[STOPPED_DAMAGED_MAX], damaged_count;
        bool has_more; /* the scan has stopped at a further damaged page */
} stopped_pages;

/* Changes and locks nothing.
 * Errors: RQ_EAGAIN (a checkpoint is unfinished, or a store has begun one meanwhile), RQ_ECORRUPT and RQ_EVERSION (of
 * *state* or *intent*), RQ_ENOENT, RQ_ENOMEM, and what errno names. */
rq_err stopped_pages_verify(int folder_fd, stopped_pages *ret_pages);

/* Gives every page the checksum of its present content. Pages that the disk cannot read become zeros.
 * Errors: as above; RQ_EDIVERGED (the header no longer describes this database), RQ_EBUSY (another program has the
 * file open), RQ_ENOSPC. */
rq_err stopped_pages_accept(int folder_fd);

#endif
