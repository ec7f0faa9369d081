/* The body of PREFERENCE, by which voters keep leadership at the one with the highest priority
 * (leadership/priority.h). Fixed fields, little-endian; docs/internals/wire.md. Pure. */
#ifndef RQ_CONSENSUS_PEER_PREFERENCE_H
#define RQ_CONSENSUS_PEER_PREFERENCE_H

#include "base/bytes.h"
#include "base/err.h"
#include "raft/raft_types.h"

enum { PEER_PREFERENCE_BYTES = 32 };

/* On the wire: numbers are never reused. A receiver ignores one that it doesn't know. */
enum {
        PEER_PREFERENCE_FITNESS = 1, /* to the leader: whether the sender could lead */
        PEER_PREFERENCE_MANUAL  = 2, /* to voters: a client has asked for a transfer in this term */
        PEER_PREFERENCE_RETURN  = 3, /* to voters: the leader of this term hands over because of priorities */
};

typedef struct peer_preference {
        raft_id from, to;
        raft_term term;
        uint32_t kind;
        uint32_t fitness; /* voter_fitness of core/preference.h */
} peer_preference;

void peer_preference_encode(const peer_preference *message, uint8_t out[static PEER_PREFERENCE_BYTES]);
rq_err peer_preference_decode(rq_bytes body, peer_preference *ret_message); /* RQ_EPROTO */

#endif
