/* The counters of all databases of a node together. Each database counts by itself, so writers share no cache line.
 * Its counts stay in the totals when it stops. Any thread may call. */
#ifndef RQ_STORE_TOTALS_H
#define RQ_STORE_TOTALS_H

#include <pthread.h>

#include "database/database.h"

typedef struct database_counts {
        applier_stats applied;
        rq_histogram apply_took;
        uint64_t begun, committed, rolled_back, timed_out; /* transactions */
        uint64_t checkpoints, checkpoint_us_last, checkpoint_ended_us, checkpoint_us_max, writer_held_us_max;
        uint64_t wal_frames, queued_records, queued_bytes; /* of the running databases */
} database_counts;

typedef struct database_totals {
        pthread_mutex_t mutex;
        rq_list running;
        database_counts stopped;
        rq_buf closed;
} database_totals;

void database_totals_init(database_totals *t);
void database_totals_done(database_totals *t);

database_counts database_totals_get(database_totals *t);
/* The numbers, as uint64_t, of the databases that have closed since the last call. The caller frees them. */
rq_buf database_totals_take_closed(database_totals *t);

/* For database.c. They do nothing without options.totals. */
void database_totals_started(database *d);
void database_totals_stopping(database *d);
void database_totals_closed(const database *d);

#endif
