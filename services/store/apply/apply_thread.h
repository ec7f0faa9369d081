/* The writer of one database. It runs on a thread of its own, or takes turns on those of a pool; "the thread" is the
 * one that runs it. It owns the applier, applies in order what the loop submits, and makes
 * checkpoints between batches. It knows neither sockets nor messages: records come in as bytes,
 * outputs go out through a queue and an eventfd.
 *
 * All calls are the loop's, unless a comment says otherwise. */
#ifndef RQ_STORE_APPLY_THREAD_H
#define RQ_STORE_APPLY_THREAD_H

#include <stdbool.h>
#include <stdint.h>

#include "apply/applier.h"
#include "base/histogram.h"
#include "base/bytes.h"
#include "base/rng.h"
#include "compare/digester.h"
#include "disk/thread_pool.h"
#include "storage/files.h"
#include "loop/loop.h"

typedef struct apply_thread apply_thread;

typedef enum apply_condition {
        APPLY_WORKING,
        APPLY_RETRYING, /* the disk is full, or I/O or memory failed; the thread tries again by itself */
        /* At an entry that ends this process, or that fails here for no reason other nodes share
         * (execute/obstacle.h). */
        APPLY_STUCK,
        APPLY_STOPPED, /* this program can't apply what came, and never will */
        /* The next entry has met a damaged page, and was rolled back. It stays queued with all later ones, and isn't
         * tried again. Readers and checkpoints continue, unless files_broken(): it had committed a part of itself. */
        APPLY_DAMAGED,
        APPLY_ENDED,   /* after apply_thread_finish */
        /* The database was replaced: open the files anew (disk/swap.h). The thread takes no more
         * records. */
        APPLY_SWAPPED,
} apply_condition;

typedef struct apply_status {
        apply_condition condition;
        rq_err error;            /* for RETRYING, STOPPED and DAMAGED */
        uint64_t failed_index;   /* the entry that is to be applied next */
        uint64_t stuck_index;    /* applier_stuck_index(), which the thread may not have reached yet */
        bool held;               /* applier_is_held() */
        uint64_t large_index;    /* applier_large_index() */
        bool is_disk_full;       /* it retries for lack of space, and so would other databases */
        size_t queued_bytes, queued_batches;
        uint64_t queued_records;
} apply_status;

/* Threads for the writers of several databases. Errors: RQ_ENOMEM. */
rq_err apply_pool_new(uint32_t threads_max, thread_pool **ret_pool);

/* Opens the writer. pool: NULL gives it a thread of its own. wake is signalled when there are outputs, or when the
 * checkpoint's index or the condition has changed. Any thread. Errors: those of applier_new. */
rq_err apply_thread_new(files *f, const store_state *state, const applier_options *options, thread_pool *pool,
                        rq_wake *wake, apply_thread **ret_thread);

/* Queues a copy of the records: count of them, from the index after the last one submitted.
 * buffer: has the records, and may be exchanged for an empty one instead; NULL: there is none.
 * newest_clock_us: the highest entry clock among them. disk_uuid: as in applier_options. Errors: RQ_ENOMEM. */
rq_err apply_thread_submit(apply_thread *t, rq_bytes records, rq_buf *buffer, uint32_t count, uint64_t newest_clock_us,
                           const rq_uuid *disk_uuid);

/* Leaves the entry out: nothing of it is done. To be called before its record is submitted, or
 * while the condition is APPLY_STUCK at it. Errors: RQ_ENOMEM. */
rq_err apply_thread_leave_out(apply_thread *t, uint64_t index, bool for_room);
void apply_thread_hold(apply_thread *t, uint64_t index); /* applier_hold() */

/* Forgets what is queued, so that the caller can ask for it anew. To be called while the condition
 * is APPLY_STUCK. wake is signalled when the queue is empty. */
void apply_thread_drop(apply_thread *t);

/* Notes that the process was told to end: if it ends amid an entry, the entry isn't to blame. Any
 * thread. */
void apply_thread_forgive(apply_thread *t);

/* All outputs so far, oldest first, linked by next; NULL: none. The caller takes their spill files
 * (spill_fd is -1 then) and fork readers, and gives each output back with apply_thread_recycle(). */
apply_output *apply_thread_take(apply_thread *t);
void apply_thread_recycle(apply_thread *t, apply_output *out);

/* Tells whether a gateway is connected. Results are encoded for connected gateways. Those of young
 * entries are also encoded for gateways that aren't, since they may be about to connect. */
void apply_thread_gateway(apply_thread *t, const rq_uuid *incarnation, bool connected);

void apply_thread_status(apply_thread *t, apply_status *ret_status);
uint64_t apply_thread_cpu_ns(const apply_thread *t); /* CPU time that its threads have used */
void apply_thread_fork_ended(apply_thread *t);       /* applier_fork_ended() */

/* How long transactions of committed entries take, from their first entry to their COMMIT. Any thread. */
const rq_histogram *apply_thread_took(const apply_thread *t);

/* Begins a checkpoint of all that is applied by now. wake is signalled when
 * files_checkpoint_index() has moved. */
void apply_thread_checkpoint(apply_thread *t);

/* Replaces the database, between two batches, by the staged file at position: files_swap(). On
 * success what is queued is dropped, and the condition is APPLY_SWAPPED. On failure
 * apply_thread_swap_result() says why, and the thread goes on. forward_only: fail if this thread
 * has applied as much as position, or more. One swap at a time. */
void apply_thread_swap(apply_thread *t, const store_state *position, bool forward_only);

/* True, once for each swap: it has ended. *ret_problem is the caller's. */
bool apply_thread_swap_result(apply_thread *t, rq_err *ret_result, rq_buf *ret_problem);

/* True: *ret_result is the digest of a piece of the content (digester.h). wake was signalled for
 * it. */
bool apply_thread_digest(apply_thread *t, digest_result *ret_result);

/* For its indexes and counters. Any thread. */
const applier *apply_thread_applier(const apply_thread *t);

/* Tells the thread to apply what is queued, make a checkpoint and end; the condition is APPLY_ENDED
 * then. When limit_us has passed, the thread stops applying, and abandons the running entry if it can
 * (applier_abandon_at()). Doesn't wait. */
void apply_thread_finish(apply_thread *t, uint64_t limit_us);

/* Ends the writer after the transaction at hand, and moves the records that it hasn't applied to the end of `records`.
 * Errors: RQ_ENOMEM. */
rq_err apply_thread_take_queue(apply_thread *t, rq_buf *records);

/* Ends the thread after the batch at hand, and waits for it. Only apply_thread_finish() makes a
 * checkpoint. */
apply_thread *apply_thread_free(apply_thread *t);

#endif
