/* /db/execute?queue: the client gets its response before the write is applied. Accepted writes are applied in order,
 * several requests in one log entry. Each database has a queue of its own; that of a named database exists only while
 * it has writes.
 *
 *   core/write_queue.c  the order of the writes, and which of them form the next batch
 *   queue.c             the set of queues, and their timers
 *   queue_admission.c   accepts a request, or parks it
 *   queue_batches.c     sends a batch, and handles its outcome
 *   queue_results.c     reports the end of each write */
#ifndef RQ_GATEWAY_QUEUE_H
#define RQ_GATEWAY_QUEUE_H

#include <jansson.h>

#include "base/table.h"
#include "cluster/operation.h"
#include "core/write_queue.h"

typedef struct queue_state {
        gateway *gw;
        uint64_t database;
        rq_list node;                 /* of write_queues.all */
        write_queue writes;
        quota_hold memory;            /* writes.bytes, as of the last change */
        rq_timer timer;
        bool timer_set;
        bool is_dropped;              /* its writes are kept until the database is restored or purged */
        exchange *batch;              /* the batch in progress; NULL: none */
        rq_list parked;               /* exchanges that wait for free space, or for a leader */
        uint64_t tried_id;            /* the last exchange that got a trial (size_trials.h) */
        uint64_t not_before_us;       /* the last batch was refused: nothing is sent sooner */
        uint64_t checked_index, checked_generation; /* of the access catalog, when the writes were last checked */
} queue_state;

typedef struct write_queues {
        queue_state of_default;
        rq_table named;               /* by the database's number */
        rq_list all;
        uint64_t last_sequence;       /* the highest of the queues that were freed */
        rq_timer sweep;               /* frees the empty queues of named databases */
        void (*on_progress)(gateway *gw); /* queue_stop() */
} write_queues;

typedef struct queue_sum { size_t count, bytes; } queue_sum;
queue_sum queue_total(const gateway *gw); /* of all databases */

rq_err queue_init(gateway *gw);
void queue_done(gateway *gw);           /* writes that are still in it are lost, and the journal says so */

/* To be called when the request's statements are complete. */
void queue_accept(exchange *ex);

/* Waits before leadership is handed over. go_on is called when the writes that are queued now are
 * done, or when the patience is over. False: nothing is queued. */
bool queue_flush_before(exchange *ex, uint64_t patience_us, void (*go_on)(exchange *ex));

void queue_on_node_state(gateway *gw, bool leader_found);
/* From now on no write waits for others to join it. on_progress is called whenever the queue may have become empty. */
void queue_stop(gateway *gw, void (*on_progress)(gateway *gw));
/* Tells the clients that wait for their write that the service ends before it is done. False: none
 * waited. */
bool queue_give_up(gateway *gw);
void queue_status(const gateway *gw, json_t *queue); /* of the default database */

#endif
