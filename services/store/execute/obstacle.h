/* The entry that this store can't get past, and the entries that the cluster has left out
 * (hazard 3, docs/internals/repair.md#poison-entries).
 *
 * A statement may crash SQLite or an extension. The next start finds which entry was being tried,
 * and tries the entries up to that one one by one. An entry that has crashed the process twice by
 * itself is never tried again. A kill from outside counts half, since any other entry may be to
 * blame for it. Then the store is stuck at the entry, and says so, until all nodes leave the entry
 * out, or until a database that is beyond it takes the place of this one.
 *
 * How the last run ended is noted in the runtime folder, by plain stores into a mapped page, which
 * cost nothing. That the store is stuck is on disk, since other nodes count on it. The functions
 * are the writer's thread's, unless a comment says otherwise. */
#ifndef RQ_STORE_OBSTACLE_H
#define RQ_STORE_OBSTACLE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/err.h"
#include "disk/files_io.h"

#define OBSTACLE_FILE_NAME "stuck"

enum {
        OBSTACLE_FILE_BYTES = 32,
        /* How much a failed try counts, and the sum from which on the entry isn't tried again. */
        OBSTACLE_KILL  = 1, /* a SIGKILL: nobody knows why */
        OBSTACLE_CRASH = 2, /* the entry itself did it */
        OBSTACLE_LIMIT = 4,
};

/* Words of the runtime record's page (docs/internals/disk-format-store.md). They are of this machine and
 * boot. */
typedef enum obstacle_note {
        NOTE_READ     = 0, /* the last reads that ended the process (execute/crash.h); 0: none */
        NOTE_READS    = 3, /* the number of these words */
        NOTE_CRASHED  = 3, /* the thread that crashed: obstacle_thread; 0: not known */
        NOTE_FORGIVEN = 4, /* the process was told to stop: no entry is to blame for what ends it then */
        NOTE_TRIES    = 5, /* the sum of failed tries (OBSTACLE_LIMIT) ... */
        NOTE_FAILED   = 6, /* ... of this entry, when it ran by itself */
        NOTE_TRYING   = 7, /* the entry that runs; 0: none */
        NOTE_COUNT    = 8,
} obstacle_note;

typedef enum obstacle_thread { OBSTACLE_WRITER = 1, OBSTACLE_READER = 2, OBSTACLE_OTHER = 3 } obstacle_thread;

typedef struct obstacle {
        const files_io *io;
        int folder_fd;
        volatile uint64_t *notes;
        uint64_t own_notes[NOTE_COUNT]; /* used where there is no runtime folder */
        bool after_crash;               /* the last run ended by a crash, of whatever thread */
        uint64_t stuck_index;           /* the entry at which the store is stuck; 0: none */
        bool held;                      /* it is so since no node has room for the entry */
        uint64_t alone_until;           /* entries up to this one are tried one by one */
        uint64_t skip_index;            /* the entry that the operator skips (-skip-entry); 0: none */
        struct obstacle_left { uint64_t index; bool for_room; } *left_out; /* what all nodes leave out, ascending */
        size_t left_count, left_capacity;
} obstacle;

/* Takes stock of the last run. applied: the last entry that the database has. notes: NOTE_COUNT
 * words that outlive the process; NULL: there are none. Errors, all of the file: RQ_ENOSPC, RQ_EIO,
 * RQ_ENOMEM, RQ_EVERSION, RQ_ECORRUPT. */
rq_err obstacle_open(obstacle *o, const files_io *io, int folder_fd, volatile uint64_t *notes, uint64_t applied,
                     uint64_t skip_index);
void obstacle_done(obstacle *o);

static inline void obstacle_try(obstacle *o, uint64_t index) { o->notes[NOTE_TRYING] = index; }
static inline void obstacle_rest(obstacle *o) { o->notes[NOTE_TRYING] = 0; }

/* Notes that the process is about to end for another reason than an entry or a read. The next run
 * may try all reads again. notes: as above. Any thread. */
static inline void obstacle_forgive(volatile uint64_t *notes) {
        for (int i = 0; i < NOTE_READS && notes != NULL; i++)
                notes[NOTE_READ + i] = 0;
        if (notes != NULL)
                notes[NOTE_FORGIVEN] = 1;
}

/* Notes that the process is about to end because of this entry, and that this one try was enough.
 * notes: as above. Any thread. */
static inline void obstacle_give_up(volatile uint64_t *notes, uint64_t index) {
        if (notes == NULL)
                return;
        notes[NOTE_FAILED] = index;
        notes[NOTE_TRIES] = OBSTACLE_LIMIT - 1;
}

/* Notes that the process is about to end as if this thread had crashed. notes: as above. Any thread. */
static inline void obstacle_blame(volatile uint64_t *notes, obstacle_thread thread) {
        if (notes != NULL)
                notes[NOTE_CRASHED] = thread;
}

/* Whether the store is stuck at this entry, and stops before it. */
static inline bool obstacle_is_at(const obstacle *o, uint64_t index) { return index == o->stuck_index; }
static inline bool obstacle_wants_alone(const obstacle *o, uint64_t index) { return index <= o->alone_until; }

/* Counts a failed try: a statement of the entry failed as only a broken machine makes it fail, and
 * yet no failure was recorded. alone: no other entry was in its transaction. *ret_stuck: the entry
 * isn't to be tried again. Errors: as obstacle_open(). */
rq_err obstacle_failed(obstacle *o, uint64_t index, bool alone, bool *ret_stuck);

/* The next entry finds no room on any node. This one promises not to try it any more. Errors: as obstacle_open(). */
rq_err obstacle_hold(obstacle *o, uint64_t index);

/* Has the entry tried by itself, so that no other one is to blame. */
static inline void obstacle_try_alone(obstacle *o, uint64_t index) {
        if (o->alone_until < index)
                o->alone_until = index;
}

/* All nodes leave the entry out, and this one does so from now on. for_room: since no disk has room
 * for it. Errors: RQ_ENOMEM. */
rq_err obstacle_leave_out(obstacle *o, uint64_t index, bool for_room);
bool obstacle_is_left_out(const obstacle *o, uint64_t index);
bool obstacle_is_too_large(const obstacle *o, uint64_t index); /* it is left out for lack of room */

#endif
