/* Merges the changes of many databases in log order (docs/internals/change-stream.md). It opens no database.
 * One thread at a time may use a merge and its round. */
#ifndef RQ_STORE_CHANGE_MERGE_H
#define RQ_STORE_CHANGE_MERGE_H

#include "base/table.h"
#include "catalog_events.h"
#include "changes/change_json.h"
#include "changes/change_log.h"

/* What one stream remembers between rounds. {0} is valid for any position, and reports the gaps after it again. */
typedef struct change_merge {
        rq_table tracks;         /* by the database's number */
        uint64_t told_lost_index; /* as merge_round.lost_index */
} change_merge;

void change_merge_done(change_merge *m);

/* A database that has entries at or after the position. */
typedef struct merge_source {
        uint64_t number;
        char name[DATABASE_NAME_BYTES_MAX + 1];
        uint64_t first_index, last_index; /* its changes are wanted from the first on, and applied up to the last */
        change_log *log;                  /* held. NULL: it is closed, and its files are read */
        uint64_t changed_index;           /* with a log: store_state_changed_index() */
        bool is_purged;
} merge_source;

typedef struct merge_round {
        const files_io *io;
        int store_fd;
        rq_uuid cluster;
        rq_buf sources;         /* merge_source */
        rq_buf events;          /* catalog_event at or after the position, also for CREATE and FORK; in any order */
        uint64_t lost_index;    /* catalog_events_lost_index() */
        uint64_t horizon_index; /* all wanted databases have applied their entries up to it */
        change_filter filter;
        change_cursor position; /* index 0: the oldest change. Afterwards, where to continue */

        rq_buf lines;
        bool lacks_changes;     /* it has reported a gap that another node may not have */
} merge_round;

void merge_round_done(merge_round *round);

/* Writes the lines from the position to the horizon, or fewer if that is much work. All gaps are reported before the
 * position passes them, whatever filter.bytes_max is.
 * Errors, after which the merge and the round must be discarded: RQ_ENOMEM, RQ_EMFILE. */
rq_err change_merge_run(change_merge *m, merge_round *round);

#endif
