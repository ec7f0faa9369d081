/* Puts entries into segments: writes units, ends a segment, replaces what was written, drops what
 * isn't needed. It blocks, and only the log writer's thread uses it. Knows no queue and no thread.
 *
 * Calls that return RQ_ENOSPC or RQ_EAGAIN have done what they could. Call them again with the same
 * arguments when there may be space. After any other error the log must not be written any more. */
#ifndef RQ_CONSENSUS_IO_LOG_PLACE_H
#define RQ_CONSENSUS_IO_LOG_PLACE_H

#include "base/histogram.h"
#include "io/hardstate.h"
#include "io/log_segment.h"
#include "io/log_spare.h"

typedef struct log_place_options {
        const log_io *io;        /* outlives the placer */
        int dir_fd;              /* likewise */
        rq_uuid database_id;
        uint64_t last_index, last_term, clock_us; /* where the log ends */
        const log_configurations *configurations; /* of the log; copied */
        const uint64_t *segment_firsts;           /* the first indexes of all segments, ascending; copied */
        size_t segment_count;
        uint64_t end_offset;     /* in the last segment */
        uint32_t end_crc;
        uint64_t segment_bytes;  /* of a new segment; 0: SEGMENT_BYTES. A smaller one gives a test more of them */
        bool no_thread;          /* there are no threads: the caller calls log_spare_make() after RQ_EAGAIN */
} log_place_options;

/* One write. All of it is durable when its sequence number is reported. */
typedef struct log_write {
        bool hard;                /* write this hard state */
        hardstate state;
        /* The entries; first_index 0: there are none. If they begin at or below the end of the log,
         * they replace it from there on. */
        uint64_t first_index, last_index;
        uint64_t previous_term;   /* of the entry before first_index */
        rq_bytes records;         /* borrowed until it is reported */
        uint64_t drop_first_index, drop_bytes; /* this segment isn't needed any more; 0: none */
        bool renew;               /* log_place_renew() */
} log_write;

/* What the log catalog must learn, in this order. */
typedef struct log_placement {
        bool opened;              /* true: a new segment; false: a unit */
        bool is_clean;            /* it is the segment of log_place_renew() */
        segment_header header;    /* without its configuration */
        segment_unit unit;
        uint64_t last_index;      /* of the unit */
} log_placement;

typedef struct log_place_stats {
        uint64_t units, bytes;
        uint64_t sync_count, sync_us_total, sync_us_max, sync_us_last;
        rq_histogram syncs;
        uint64_t segments_begun;
} log_place_stats;

enum { PLACE_SLICES_MAX = 256 };

typedef struct log_place {
        const log_io *io;
        int dir_fd;
        rq_uuid database_id;
        uint64_t segment_bytes;
        log_spare *spare;
        rq_buf firsts;            /* u64: first index of each segment */
        log_configurations configurations;
        uint64_t last_index, last_term, clock_us; /* those of the last entry that was added */

        int fd;                   /* the last segment; -1: there is none */
        segment_header header;
        uint64_t offset;          /* where the next unit begins */
        uint64_t durable_up_to;
        uint32_t end_crc;
        bool dirty;               /* something was written and not synced */
        char spare_name[SPARE_NAME_BYTES]; /* a spare that was taken and isn't a segment yet; empty: none */
        uint64_t clean_first;     /* the files of segments before this entry aren't used again */

        segment_unit unit;        /* the open unit, which gathers slices */
        rq_bytes slices[PLACE_SLICES_MAX];
        size_t slice_count;
        size_t taken_bytes;       /* how much of the write at hand was taken */
        bool taking;

        rq_buf placements;        /* log_placement: for the catalog */
        log_place_stats stats;
} log_place;

/* Opens the log to go on at its end. Errors: RQ_ENOMEM, RQ_EIO and the like. */
rq_err log_place_open(const log_place_options *options, log_place *ret_place);
void log_place_close(log_place *place);

/* Adds the write's entries, which may still be only in memory afterwards. A configuration must fit
 * SEGMENT_CONFIGURATION_MAX. Errors: see above. */
rq_err log_place_add(log_place *place, const log_write *write);

/* Everything added is durable on return. */
rq_err log_place_sync(log_place *place);
bool log_place_is_synced(const log_place *place);

/* Lets the next entry begin a segment of its own. Without such an entry the segment is there, too:
 * the log's base is then where the options say that it ends. Errors: see above. */
rq_err log_place_begin(log_place *place);

/* Lets the log go on in a file that has nothing of earlier entries. No file that has something of them is used again:
 * the spares are deleted now, and the segments when they are dropped. It waits neither for a new spare nor for space:
 * the caller asks again until a placement is_clean. Errors: see above. */
rq_err log_place_renew(log_place *place);

/* Gives back the oldest segment. */
rq_err log_place_drop(log_place *place, uint64_t first_index, uint64_t file_bytes);

uint64_t log_place_room(const log_place *place); /* bytes left in the last segment */
void log_place_count_sync(log_place *place, uint64_t us);

#endif
