/* "rq-store position DATA_DIR [RUN_DIR]" tells rqd recover how far a stopped store has got. It writes this struct to
 * standard output, or nothing if the store has no readable position. With RUN_DIR, it first completes what a start
 * would complete, and makes a checkpoint of the default database. */
#ifndef RQ_PROTO_STOPPED_STORE_H
#define RQ_PROTO_STOPPED_STORE_H

#include "base/rng.h"

#define STOPPED_STORE_COMMAND "position"

typedef struct stopped_store {
        rq_uuid database_id;
        uint64_t index, term, clock_us; /* all databases are durable up to this entry; the clock may be a later one's */
        uint64_t furthest_index;        /* some database has this entry */
        uint64_t is_installing;         /* not 0: a snapshot is about to replace all this */
} stopped_store;

#endif
