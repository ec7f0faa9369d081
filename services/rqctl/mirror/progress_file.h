/* FILE-rq-progress: how far the transfer into FILE-rq-pages has got. Both files may be deleted at any time while no
 * mirror runs. All numbers are little-endian:
 *   0 "rqMP"   4 u32 CRC-32C of the rest   8 u32 page size   12 u32 next   16 u64 since   24 u64 began
 *  32 u64 digest of FILE   40 u32 1 if the pass takes no deltas */
#ifndef RQ_RQCTL_MIRROR_PROGRESS_FILE_H
#define RQ_RQCTL_MIRROR_PROGRESS_FILE_H

#include <stdbool.h>
#include <stdint.h>

#define PROGRESS_FILE_SUFFIX "-rq-progress"

/* A pass asks for all pages that have changed after an index, in ascending order, and may take many requests. */
typedef struct pass_position {
        uint64_t since; /* 0: all pages. UINT64_MAX: none, which leads to a comparison */
        uint64_t began; /* the lowest index of its responses; 0: there was none */
        uint32_t next;  /* the page at which it continues */
        bool is_repair; /* a comparison was needed or a response was garbled, so deltas aren't trusted */
} pass_position;

typedef struct progress {
        uint32_t page_size;
        uint64_t file_digest;
        pass_position pass;
} progress;

/* False: it is missing or damaged. */
bool progress_file_read(const char *path, progress *ret_progress);

/* Overwrites and syncs it. False: errno says why. */
bool progress_file_write(const char *path, const progress *p);

#endif
