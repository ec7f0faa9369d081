/* The idle connections of one database. Opening a connection parses the whole schema, so ended transactions leave
 * theirs here (docs/internals/sessions.md#spares). A spare pins no state of the database. Thread-safe. */
#ifndef RQ_STORE_SPARES_H
#define RQ_STORE_SPARES_H

#include <pthread.h>

#include "base/list.h"
#include "transactions/open_transaction.h"

enum {
        SPARES_AT_REST = 8,  /* so many stay for good; any others count towards the node's limit */
        SPARES_IDLE_S  = 60, /* then those others are closed, and those with temporary tables, too */
};

typedef struct spares {
        atomic_uint *surplus; /* borrowed: the node's count of spares beyond SPARES_AT_REST of each database */
        pthread_mutex_t mutex;
        rq_list all;          /* the longest idle first */
        uint32_t count;
} spares;

void spares_init(spares *s, atomic_uint *surplus);
void spares_done(spares *s);

/* temporary: the number of the caller's temporary tables, or 0. Returns the spare that holds these, or else one that
 * holds none. NULL: there is neither. */
open_transaction *spares_take(spares *s, uint64_t temporary);
/* Takes over a connection that is at rest. Closes it if the node has surplus_max surplus spares already. */
void spares_put(spares *s, open_transaction *take_one, uint32_t surplus_max, uint64_t now_us);
/* Returns one that has been idle for too long, for the caller to close, or NULL. */
open_transaction *spares_take_expired(spares *s, uint64_t now_us);
uint32_t spares_count(spares *s);

#endif
