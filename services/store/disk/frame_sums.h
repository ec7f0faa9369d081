/* What each frame of a WAL must contain, kept in memory. It is noted when the frame is written, or when a start has
 * checked it. SQLite's own checksums are chained, so they cannot verify a single frame.
 * One thread writes, and any may read. Frames count from 1. */
#ifndef RQ_STORE_FRAME_SUMS_H
#define RQ_STORE_FRAME_SUMS_H

#include <stdint.h>

#include "base/err.h"
#include "disk/page_sums.h"

typedef struct frame_sums frame_sums;

typedef struct frame_facts {
        uint32_t page;           /* 0: the frame was never written */
        uint32_t database_pages; /* after the commit that it ends; 0: it ends none */
        page_crc sum;
        uint64_t index;          /* the last entry of its commit; 0: that wasn't noted yet */
} frame_facts;

/* Errors: RQ_ENOMEM. */
rq_err frame_sums_new(frame_sums **ret_sums);
frame_sums *frame_sums_free(frame_sums *f);

/* Notes a frame's header, and then its page. SQLite also rewrites either without the other. Errors: RQ_ENOMEM. */
rq_err frame_sums_note_header(frame_sums *f, uint32_t frame, const uint8_t *header);
void frame_sums_note_page(frame_sums *f, uint32_t frame, const uint8_t *data, uint32_t page_size);

/* The frames after `after`, up to `last`, are a commit. */
void frame_sums_note_commit(frame_sums *f, uint32_t after, uint32_t last, uint64_t index);

/* If the frame is being rewritten, the result is arbitrary. */
frame_facts frame_sums_get(frame_sums *f, uint32_t frame);

#endif
