/* The body of HORIZON, by which nodes find out what their stores have made visible (requests/horizon.h). Fixed fields,
 * little-endian, strictly decoded; docs/internals/wire.md. Pure. */
#ifndef RQ_CONSENSUS_PEER_HORIZON_H
#define RQ_CONSENSUS_PEER_HORIZON_H

#include "base/bytes.h"
#include "base/err.h"
#include "raft/raft_types.h"

/* The number of the default database is left out, which gives the message of version 0.4. */
enum { PEER_HORIZON_BYTES = 64, PEER_HORIZON_DEFAULT_BYTES = 56 };

/* On the wire: numbers are never reused. */
typedef enum horizon_step {
        HORIZON_REQUEST  = 1, /* to the leader: what has any store made visible? */
        HORIZON_POLL     = 2, /* from the leader: what has yours? */
        HORIZON_REPORT   = 3, /* to the leader, for a POLL */
        HORIZON_RESPONSE = 4, /* from the leader, for a REQUEST */
} horizon_step;

typedef struct peer_horizon {
        raft_id from, to;
        raft_term term;            /* the sender's */
        horizon_step step;
        uint64_t token;            /* chosen with a REQUEST or POLL, and repeated in the reply */
        raft_index bound, reached; /* in a REPORT or RESPONSE: as in Horizon of consensus.proto */
        uint64_t database;         /* its number; a REPORT is identified by its token alone */
} peer_horizon;

/* Returns the size. */
size_t peer_horizon_encode(const peer_horizon *message, uint8_t out[static PEER_HORIZON_BYTES]);
rq_err peer_horizon_decode(rq_bytes body, peer_horizon *ret_message); /* RQ_EPROTO */

#endif
