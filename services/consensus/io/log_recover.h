/* Reads the log at the start. It checks every byte that was ever promised, cuts a torn tail, tells
 * rot from such a tail (hazard 24), and leaves a log that the writer can go on with. */
#ifndef RQ_CONSENSUS_IO_LOG_RECOVER_H
#define RQ_CONSENSUS_IO_LOG_RECOVER_H

#include "io/log_catalog.h"
#include "left_out.h"

typedef struct log_run {
        uint64_t first_index, term;
        uint64_t uncommitted_bytes; /* of its entries above the commit hint */
} log_run;

typedef struct log_recovered {
        log_catalog catalog;
        uint64_t base_index, base_term; /* the entry before the first one */
        uint64_t last_index, last_term;
        uint64_t clock_us;              /* the last entry's, or the base's */
        log_configurations configurations; /* from the base's header and from the entries */
        left_outs left_out;             /* what its entries say */
        log_run *runs;
        size_t run_count, run_capacity;
        bool has_segment;               /* the last one goes on at ... */
        uint64_t end_offset;            /* ... this offset, */
        uint32_t end_crc;               /* behind a unit with this checksum */
        bool torn;                      /* an unfinished write was cut at end_offset */
} log_recovered;

/* Recovers the log. database_id: segments of another database are refused. After RQ_ECORRUPT
 * problem (owned by the caller) names file and offset, and nothing was changed on disk.
 * Errors: RQ_ECORRUPT, RQ_EVERSION, RQ_EIO, RQ_ENOMEM. */
rq_err log_recover(const log_io *io, int dir_fd, const rq_uuid *database_id, uint64_t commit_hint,
                   log_recovered *ret_log, rq_buf *problem);
void log_recovered_done(log_recovered *log); /* frees all but what was taken out of it */

/* index: from the base to the last one. */
uint64_t log_recovered_term_at(const log_recovered *log, uint64_t index);

/* The first indexes of all segments, as u64, ascending. Errors: RQ_ENOMEM, RQ_EIO and the like. */
rq_err log_list_segments(const log_io *io, int dir_fd, rq_buf *ret_indexes);

/* Scans one segment, from its bytes alone, and adds its entries to log. log_recover() does this
 * with each file. next_first_index: that of the segment behind it; 0: it is the last one. Errors:
 * as above. */
rq_err log_recover_segment(log_recovered *log, rq_bytes file, uint64_t first_index, uint64_t next_first_index,
                           const rq_uuid *database_id, uint64_t commit_hint, rq_buf *problem);

#endif
