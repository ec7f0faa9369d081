/* Copies a past state of one database into a database, for a fork or a restore. That cannot be one log entry, because
 * each node's history differs: this node exports the state, and loads the file through the log. */
#ifndef RQ_GATEWAY_PAST_COPY_H
#define RQ_GATEWAY_PAST_COPY_H

#include "cluster/loads.h"

/* As in Backup of proto/store.proto. */
enum { PAST_COPY_EXACT = 1, PAST_COPY_REVERSIBLE = 2 };

typedef struct past_copy {
        uint64_t source, as_of_index, as_of_us;
        bool without_records;
        unsigned demands;         /* of the above; afterwards, those that were met */
        bool is_forced;           /* it demands both, and settles for less */
        bool ignores_read_only;
        const char *nothing_done; /* a static text with which error messages begin */
        uint64_t index;           /* afterwards: of the state that was copied */
        exchange *export;         /* private */
} past_copy;

/* The state of the exchange (exchange_own()) begins with this. */
typedef struct past_copy_request {
        load_request load;
        past_copy *copy; /* borrowed until past_copy_end() */
} past_copy_request;

/* Loads into the request's database. Calls on_loaded as in load_feed, or responds with the failure. */
void past_copy_start(exchange *ex, past_copy *copy, void (*on_loaded)(exchange *ex));

/* For ex->on_free, whether it has started or not. */
void past_copy_end(past_copy *copy);

#endif
