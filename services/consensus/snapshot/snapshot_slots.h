/* Decides which members get a snapshot at the same time. Each transfer costs the sender a thread, an image and a side
 * file, so there are few slots. Pure.
 *
 * Read replicas never hold all slots, and a voter takes one from them if it must. Replicas on slow links never hold all
 * of the replicas' slots: the last one is for finding out whether a newcomer is fast. A transfer that loses its slot
 * starts again from zero, so the one that has come least far is chosen. */
#ifndef RQ_CONSENSUS_SNAPSHOT_SLOTS_H
#define RQ_CONSENSUS_SNAPSHOT_SLOTS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum {
        SNAPSHOT_SLOTS         = 6,
        SNAPSHOT_REPLICA_SLOTS = 4,
        SNAPSHOT_SLOW_SLOTS    = 3, /* of those */
};

typedef struct snapshot_slot {
        bool is_used;
        bool is_replica; /* it is to stay a learner */
        bool is_slow;    /* its link was found to be slow, or down */
        uint64_t offset;
} snapshot_slot;

/* The slot for a member that needs a snapshot. If it is in use, that transfer is to end. SNAPSHOT_SLOTS: the member
 * waits. */
size_t snapshot_slots_choose(const snapshot_slot slots[static SNAPSHOT_SLOTS], bool is_replica, bool is_slow);

#endif
