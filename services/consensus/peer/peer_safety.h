/* The body of SAFETY: in a cluster with a witness, on which disks the last writes are. The witness tells the leader
 * of its log, and the leader tells all members what follows from that. As in peer_message.h;
 * docs/internals/wire.md. Pure. */
#ifndef RQ_CONSENSUS_PEER_SAFETY_H
#define RQ_CONSENSUS_PEER_SAFETY_H

#include <stdbool.h>

#include "base/bytes.h"
#include "base/err.h"
#include "raft/raft_types.h"

enum { PEER_SAFETY_BYTES = 64 };

/* Values of write_mib that are no size. */
enum {
        WRITE_MIB_ANY     = 0, /* version 0.3 reports no limit */
        WRITE_MIB_UNHEARD = 1, /* from the leader: it has heard nothing of the witness since it started */
};

/* On the wire: numbers are never reused. */
typedef enum safety_level {
        SAFETY_UNKNOWN    = 0,
        SAFETY_FULL_NODES = 1, /* on two full nodes */
        SAFETY_WITNESS    = 2, /* on the leader and the witness, which can complete the other full node */
        SAFETY_ALONE      = 3, /* on the leader: without it there is no database that has them */
        SAFETY_STOPPED    = 4, /* new ones would be, and are refused (-witness-full stop) */
} safety_level;

typedef struct peer_safety {
        raft_id from, to;
        /* By the leader. The witness repeats level and since_us, for the next one. */
        safety_level level;
        uint64_t since_us;     /* by the leader's wall clock */
        raft_id other;         /* the full voter beside the leader that is furthest; 0: there is none */
        bool other_away, witness_away;
        /* By the witness. The leader repeats them for the other members. */
        bool full, stops;
        raft_index base_index; /* its log begins behind this entry */
        uint64_t bytes, bytes_max; /* what it keeps for a full voter, and -witness-log-size */
        uint16_t write_mib;    /* the largest write that fits into its memory */
} peer_safety;

void peer_safety_encode(const peer_safety *safety, uint8_t out[static PEER_SAFETY_BYTES]);
rq_err peer_safety_decode(rq_bytes body, peer_safety *ret_safety); /* RQ_EPROTO */

#endif
