/* Moves frames from the WAL into the database file, up to a known index (hazard 13). Another
 * thread does that beside the writer, one checkpoint at a time:
 *
 *   keep for the history what is going to be overwritten
 *   -> write and sync the pages beside the intent, or sync the WAL if they are too many
 *   -> write and sync intent -> save the pages that readers of older states still need (pin.h)
 *   -> copy the intent's frames -> sync database -> save the sums (page_sums.h) -> write *state* durably
 *
 * Only then, between two batches, is SQLite told that these frames are in the file. It doesn't
 * begin the WAL anew until it knows (hazards 13, 14).
 *
 * Readers hold a checkpoint up only if their pages cannot be saved, as on a full disk.
 *
 * The writer waits for a closing checkpoint. So nothing is left in the WAL after it, and the next
 * commit begins the WAL anew. */
#ifndef RQ_STORE_CHECKPOINT_H
#define RQ_STORE_CHECKPOINT_H

#include <stdbool.h>

#include "base/err.h"
#include "core/store_state.h"
#include "disk/intent.h"
#include "disk/live_files.h"
#include "disk/pin.h"
#include "disk/runtime_record.h"
#include "disk/state_file.h"
#include "disk/thread_pool.h"
#include "disk/wal_index.h"

typedef struct checkpoint checkpoint;

typedef struct checkpoint_limits {
        uint64_t wal_bytes;       /* a checkpoint starts when so much of the WAL isn't in the file yet, */
        uint64_t entries;         /* or after so many entries, */
        uint64_t interval_us;     /* or after that time, if there is anything to move */
        uint64_t wal_bytes_max;   /* a closing checkpoint starts before the WAL is that large */
        uint32_t intent_pages;    /* a checkpoint of more pages makes the WAL durable instead of the pages */
        uint64_t closing_wait_us; /* how long readers may hold up a closing checkpoint */
} checkpoint_limits;

/* Everything is borrowed until checkpoint_free; record may be NULL. */
typedef struct checkpoint_setup {
        checkpoint_limits limits;
        live_files files;
        int folder_fd, intent_fd;
        const char *database_path; /* for messages */
        wal_index *index;
        pin_set *pins;
        runtime_record *record;
        thread_pool *pool;        /* of checkpoint_pool_new(); NULL: it has a thread of its own */
        struct history *history;
        struct image_set *images; /* NULL: none */
        state_file state;    /* what is on disk */
        uint64_t generation; /* the newest one on disk */
} checkpoint_setup;

/* Errors: RQ_ENOMEM. */
rq_err checkpoint_pool_new(uint32_t threads_max, thread_pool **ret_pool);
rq_err checkpoint_new(const checkpoint_setup *setup, checkpoint **ret_checkpoint);

/* Waits for the thread's work at hand, but not for readers. */
checkpoint *checkpoint_free(checkpoint *c);

/* Does what files_checkpoint() says. The runtime record must already say what state says. Writer.
 * Errors: RQ_EAGAIN (only with force: readers hold it up), RQ_ENOSPC, RQ_EIO, RQ_ENOMEM, RQ_ECORRUPT. */
rq_err checkpoint_step(checkpoint *c, const store_state *state, bool force);

/* When checkpoint_step() must be called again at the latest, if state doesn't change; UINT32_MAX:
 * it needn't be. Writer. */
uint32_t checkpoint_wait_ms(const checkpoint *c, const store_state *state);

/* The thread calls this before it makes an entry durable without the log: what else belongs to the entries up to there
 * has to be durable, too. NULL: nothing does. Waits for a call that is under way. */
typedef rq_err (*checkpoint_before)(void *arg, uint64_t index);
void checkpoint_set_before(checkpoint *c, checkpoint_before before, void *arg);

/* The next step begins a checkpoint, if there is anything that isn't in the file. Any thread. */
void checkpoint_soon(checkpoint *c);

/* Notes in a durable intent that the file with these facts is to replace the database, at this
 * position. Waits for a checkpoint that is under way. No other one begins after it. keeps_past: the
 * history saves the old database first. Writer.
 * Errors: RQ_EAGAIN (readers hold that checkpoint up), RQ_ENOSPC, RQ_EIO. */
rq_err checkpoint_swap(checkpoint *c, const store_state *position, const database_facts *facts, uint64_t sums_id,
                       bool keeps_past);

/* Gives up the pages that finished checkpoints have left in *intent*. False: a checkpoint isn't finished, or the disk
 * fails. Writer. */
bool checkpoint_drop_pages(checkpoint *c);

/* *state* on disk. Writer. */
const state_file *checkpoint_state(const checkpoint *c);

/* Any thread may call the rest. */

/* A sync failed: what the disk has is unknown until the folder is opened anew. */
bool checkpoint_broken(const checkpoint *c);

uint64_t checkpoint_index(const checkpoint *c);

typedef struct checkpoint_counts {
        uint64_t count, us_last, us_max; /* us: from its beginning to *state* */
        uint64_t ended_us;               /* of the last one; monotonic */
} checkpoint_counts;
checkpoint_counts checkpoint_counts_get(const checkpoint *c);

#endif
