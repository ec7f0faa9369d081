/* The file *scrub*: how far the scrub has got (docs/internals/disk-format-store.md#scrub). It is never synced, because
 * its loss only repeats work. */
#ifndef RQ_STORE_SCRUB_FILE_H
#define RQ_STORE_SCRUB_FILE_H

#include <stdbool.h>
#include <stdint.h>

#include "base/err.h"

#define SCRUB_FILE_NAME "scrub"

enum { SCRUB_FILE_BYTES = 64 };

/* {0}: there has been no pass. */
typedef struct scrub_progress {
        uint64_t began_us;     /* of the latest pass, by this machine's clock */
        uint64_t completed_us; /* of the latest complete one; 0: none */
        uint64_t pages;        /* that the latest pass has verified */
        uint64_t database;     /* the lowest number that it has yet to finish */
        uint32_t page;         /* where it continues in that database; 0: at the check of its structure */
        bool is_running;
        uint32_t skipped_count;           /* databases that the latest pass could not check */
        uint32_t completed_skipped_count; /* the same for the latest complete one */
} scrub_progress;

/* Whether a check that has ended with this result leaves the state of its database unknown. */
static inline bool scrub_has_skipped(rq_err result) {
        return result < 0 && result != RQ_ECANCELED && result != RQ_ECORRUPT;
}

static inline scrub_progress scrub_progress_after_database(scrub_progress progress, bool was_skipped) {
        progress.skipped_count += was_skipped;
        progress.database++;
        progress.page = 1;
        return progress;
}

/* A missing or damaged file reads as {0}. */
scrub_progress scrub_file_read(int store_fd);
/* Errors: RQ_ENOSPC, RQ_EIO. */
rq_err scrub_file_write(int store_fd, const scrub_progress *progress);

#endif
