/* Up to where all members have the log. Only a leader knows that, and tells the others, so that they
 * drop their logs as it does. What was said once stays true: a member that has lost its disk comes
 * back as a new one, and gets a snapshot. */
#ifndef RQ_CONSENSUS_LOG_RELEASE_H
#define RQ_CONSENSUS_LOG_RELEASE_H

#include <stdint.h>

#include "raft/raft.h"

typedef struct log_release {
        raft_index heard;  /* the highest index that a leader has told */
        uint64_t next_us;  /* it tells again at this time */
        /* A witness is told what the full voters have, and nothing is kept for it. */
        uint64_t witness_us;     /* a leader tells it again at this time */
        raft_index witness_told;
        raft_index given_up;     /* on a witness: the last entry that it dropped though a full voter lacked it */
        uint64_t held_bytes;     /* on a witness: of the segments that it keeps for them */
} log_release;

struct consensus;
struct peer_released;

/* 0: that isn't known. */
raft_index log_release_index(const struct consensus *c);
/* On a leader: up to where the log is committed, and on the disks of all voters that have a database. */
raft_index log_release_of_full_voters(const struct consensus *c);

void log_release_on_released(void *arg, const struct peer_released *released); /* a callback of c->peers */
/* A leader tells the others, if there is something new. */
void log_release_turn(struct consensus *c);

#endif
