/* Up to where all members have the log. Only a leader knows that, and tells the others, so that they
 * drop their logs as it does. What was said once stays true: a member that has lost its disk comes
 * back as a new one, and gets a snapshot. */
#ifndef RQ_CONSENSUS_LOG_RELEASE_H
#define RQ_CONSENSUS_LOG_RELEASE_H

#include <stdint.h>

#include "context/part.h"
#include "raft/raft.h"

struct log_release;
extern const part log_release_part;
rq_err log_release_init(struct log_release *l, node_context *node);

struct log_release {
        node_context *node;

        raft_index heard;  /* the highest index that a leader has told */
        uint64_t next_us;  /* it tells again at this time */
        raft_index told;   /* what it told last, when, and since when that is the index */
        uint64_t told_us, changed_us;
        /* A witness is told what the full voters have, and nothing is kept for it. */
        uint64_t witness_us;     /* a leader tells it again at this time */
        raft_index witness_told;
        raft_index given_up;     /* on a witness: the last entry that it dropped though a full voter lacked it */
        uint64_t held_bytes;     /* on a witness: of the segments that it keeps for them */
};

/* 0: that isn't known. */
raft_index log_release_index(const struct log_release *l);
/* On a leader: up to where the log is committed, and on the disks of all voters that have a database. */
raft_index log_release_of_full_voters(const node_context *node);

void log_release_reset(struct log_release *l); /* the log was opened */
void log_release_on_released(struct log_release *l, const peer_released *released);

#endif
