/* What the files of the queue (queue.h) share. */
#ifndef RQ_GATEWAY_QUEUE_PRIVATE_H
#define RQ_GATEWAY_QUEUE_PRIVATE_H

#include "cluster/queue.h"

/* --- queue.c ----------------------------------------------------------------------------------------------------- */

/* NULL: nothing is queued for this database. */
queue_state *queue_find(const gateway *gw, uint64_t database);
/* NULL: out of memory. */
queue_state *queue_find_or_add(gateway *gw, uint64_t database);
/* The queue after q, or the first one after NULL. NULL at the end. */
queue_state *queue_next(const gateway *gw, const queue_state *q);
/* Admits parked requests, sends the batch that is due, and sets the timer for the next one. */
void queue_run(queue_state *q);

/* --- queue_admission.c ------------------------------------------------------------------------------------------- */

void queue_admit_parked(queue_state *q);
/* A leader is known again, so the parked requests may wait for the rest of their own time. */
void queue_extend_parked(queue_state *q);
bool queue_has_trial(const queue_state *q);

/* --- queue_batches.c --------------------------------------------------------------------------------------------- */

void queue_send_batch(queue_state *q);

/* --- queue_results.c --------------------------------------------------------------------------------------------- */

typedef enum batch_end_kind {
        BATCH_DONE,
        BATCH_LOST,    /* it is in the log, but no result will come */
        BATCH_REFUSED, /* it was not applied, and never will be */
        BATCH_UNKNOWN,
} batch_end_kind;

typedef struct batch_end {
        batch_end_kind kind;
        rq_bytes results;             /* BATCH_DONE: the store's, one for each write */
        uint64_t index;               /* BATCH_DONE, BATCH_LOST */
        unsigned status;              /* BATCH_REFUSED: the response */
        error_code error;
        char why[FAILURE_TEXT_BYTES];
} batch_end;

/* For a write that was just added: responds, or with ?wait holds the request until the write ends. */
void queue_acknowledge(exchange *ex, queued_write *w);
/* NULL: no request waits for the write. */
exchange *queue_waiter_of(const gateway *gw, const queued_write *w);
/* Ends and frees the writes of the batch in progress. */
void queue_end_batch(queue_state *q, const batch_end *how);
/* The same for a write that is in no batch. */
void queue_cancel_write(queue_state *q, queued_write *w, const batch_end *end);
/* Drops a write's references to its user. */
void queue_release_user(queued_write *w);

#endif
