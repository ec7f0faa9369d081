/* A log that a command extends while no node runs. It takes records as a follower would, and can be a dry run. */
#ifndef RQ_CONSENSUS_LOG_DRAFT_H
#define RQ_CONSENSUS_LOG_DRAFT_H

#include "io/log_place.h"
#include "io/log_recover.h"

typedef struct log_position { uint64_t index, term, clock_us; } log_position;

typedef struct log_draft {
        rq_uuid database_id;
        log_position base, last; /* only the entries after the base are known */
        uint64_t commit;         /* no entry up to here is replaced; the owner raises it */
        uint64_t taken_count, replaced_count;
        rq_buf entries;

        bool writes;
        log_place place;
        rq_buf batch;            /* records that are not written yet */
        uint64_t batch_previous_term;
} log_draft;

#define LOG_DRAFT_EMPTY ((log_draft) { .place = { .fd = -1 } })
void log_draft_done(log_draft *d);

/* Both take an empty draft. io NULL: a dry run. Errors: RQ_ENOMEM, RQ_ENOSPC, RQ_ECORRUPT, RQ_EIO and the like. */
rq_err log_draft_begin(log_draft *d, const log_io *io, int dir_fd, const rq_uuid *database_id, log_position base);
rq_err log_draft_continue(log_draft *d, const log_io *io, int dir_fd, const rq_uuid *database_id, log_recovered *log,
                          uint64_t commit);

typedef enum draft_verdict {
        DRAFT_HAS_IT,   /* now, or already */
        DRAFT_GAP,      /* entries before it are missing */
        DRAFT_MISMATCH, /* it belongs to another history */
} draft_verdict;

#define DRAFT_TERM_UNKNOWN UINT64_MAX

/* record: its checksums are verified. previous_term: of the entry that it follows in its own log. If that is unknown,
 * it can only follow a committed entry. Errors: as above. */
rq_err log_draft_offer(log_draft *d, const uint8_t *record, uint64_t previous_term, draft_verdict *ret_verdict);

/* Makes all durable. Errors: as above. */
rq_err log_draft_sync(log_draft *d);

#endif
