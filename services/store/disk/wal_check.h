/* Reads a WAL by its format (https://sqlite.org/fileformat2.html, section 4), and tells whether its
 * first frames are those that an intent or a runtime record names. Changes nothing. */
#ifndef RQ_STORE_WAL_CHECK_H
#define RQ_STORE_WAL_CHECK_H

#include <stdbool.h>
#include <stdint.h>

#include "base/err.h"
#include "disk/files_io.h"
#include "disk/frame_sums.h"

enum { WAL_HEADER_BYTES = 32, WAL_FRAME_HEADER_BYTES = 24, WAL_SALTS_BYTES = 8 };

/* The first frames of the WAL with these salts. The last of them is a commit. */
typedef struct wal_extent {
        uint8_t salts[WAL_SALTS_BYTES];
        uint32_t frames;
        uint32_t page_size;
} wal_extent;

typedef enum wal_verdict {
        WAL_GOOD,
        WAL_EMPTY,    /* no header */
        WAL_OTHER,    /* other salts or another page size: it is another WAL, or was begun anew */
        WAL_SHORT,    /* it ends before the last frame */
        WAL_BROKEN,   /* a checksum fails, or the last frame is no commit */
} wal_verdict;

typedef struct wal_report {
        wal_verdict verdict;
        uint64_t offset;     /* where the WAL stops to fit */
        bool page1_seen;     /* page 1 is in one of the first page1_frames frames, */
        bool page1_matches;  /* and at least once it has the checksum that was asked for, as it is on disk */
} wal_report;

/* A WAL that doesn't fit is a verdict, not an error. The good frames are noted in `frames`, unless that is NULL.
 * Errors: RQ_EIO, RQ_ENOMEM. */
rq_err wal_check(const files_io *io, int fd, const wal_extent *extent, uint32_t page1_frames, uint32_t page1_crc,
                 frame_sums *frames, wal_report *ret_report);

/* A few words for messages, such as "ends early". */
const char *wal_verdict_text(wal_verdict verdict);

uint64_t wal_extent_bytes(const wal_extent *extent);

#endif
