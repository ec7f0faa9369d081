/* Bodies of the frames by which members compare their outcomes: fixed fields,
 * little-endian, strictly decoded; docs/internals/wire.md. Pure. */
#ifndef RQ_CONSENSUS_PEER_OUTCOMES_H
#define RQ_CONSENSUS_PEER_OUTCOMES_H

#include "base/bytes.h"
#include "base/err.h"
#include "core/obstacles.h"
#include "core/outcomes.h"

enum {
        PEER_PROFILE_BYTES       = 32,
        PEER_OUTCOMES_BYTES      = 32,
        PEER_OUTCOMES_MARK_BYTES = 24, /* at most */
        PEER_OUTCOMES_MARKS_MAX  = 64, /* in one frame */
        PEER_REPAIRS_BYTES       = 32,
        PEER_REFUTED_BYTES       = 48,
        PEER_CLOCK_BYTES         = 24,
        PEER_OBSTACLE_BYTES      = 40,
        PEER_RELEASED_BYTES      = 24,
};

/* Bits of peer_profile.foreign_keys: an entry has switched them; they are enforced in the entries before that. */
enum { PROFILE_KEYS_SWITCHED = 1, PROFILE_KEYS_INITIALLY = 2 };

typedef struct peer_profile {
        raft_id from, to;
        uint64_t digest;
        uint32_t extensions, foreign_keys;
        char sqlite_version[OUTCOMES_VERSION_MAX + 1]; /* printable ASCII */
} peer_profile;
/* sqlite_version travels as the payload. */
void peer_profile_encode(const peer_profile *profile, uint8_t out[static PEER_PROFILE_BYTES]);
/* Errors of all of them: RQ_EPROTO. */
rq_err peer_profile_decode(rq_bytes body, rq_bytes payload, peer_profile *ret_profile);

/* Of OUTCOMES and DIGESTS. */
typedef struct peer_outcomes {
        raft_id from, to;
        bool content;              /* DIGESTS; by the frame's type */
        uint64_t generation;
        uint32_t origin;           /* of the sender's database; version 0.3 sends ORIGIN_NONE */
        uint16_t report_version;   /* of the sender's REPAIRS that apply to these marks; 0: none do */
        /* At most PEER_OUTCOMES_MARKS_MAX. 0, for DIGESTS only: what was known is forgotten. */
        uint32_t count;
        /* By rising database, and then index. Digests, and all marks before minor 9, have database 0. */
        database_mark marks[PEER_OUTCOMES_MARKS_MAX];
} peer_outcomes;
/* Returns the size of the payload. */
size_t peer_outcomes_encode(const peer_outcomes *outcomes, uint8_t out[static PEER_OUTCOMES_BYTES],
                            uint8_t payload[static PEER_OUTCOMES_MARKS_MAX * PEER_OUTCOMES_MARK_BYTES]);
rq_err peer_outcomes_decode(rq_bytes body, rq_bytes payload, peer_outcomes *ret_outcomes);

typedef struct peer_repairs {
        raft_id from, to;
        uint64_t generation;
        uint16_t version;
        rq_bytes report; /* the payload, for repair_report_decode() */
} peer_repairs;
void peer_repairs_encode(const peer_repairs *repairs, uint8_t out[static PEER_REPAIRS_BYTES]);
rq_err peer_repairs_decode(rq_bytes body, rq_bytes payload, peer_repairs *ret_repairs);

typedef struct peer_refuted {
        raft_id from, to;
        raft_term term;
        uint64_t index, own, majority; /* hashes at index: the receiver's, and what a majority has */
} peer_refuted;
void peer_refuted_encode(const peer_refuted *refuted, uint8_t out[static PEER_REFUTED_BYTES]);
rq_err peer_refuted_decode(rq_bytes body, peer_refuted *ret_refuted);

typedef struct peer_clock {
        raft_id from, to;
        uint64_t wall_us;          /* since 1970 */
} peer_clock;
void peer_clock_encode(const peer_clock *clock, uint8_t out[static PEER_CLOCK_BYTES]);
rq_err peer_clock_decode(rq_bytes body, peer_clock *ret_clock);

typedef struct peer_released {
        raft_id from, to;
        raft_index index;          /* all members have the log up to here */
} peer_released;
void peer_released_encode(const peer_released *released, uint8_t out[static PEER_RELEASED_BYTES]);
rq_err peer_released_decode(rq_bytes body, peer_released *ret_released);

typedef struct peer_obstacle {
        raft_id from, to;
        raft_term term;            /* the sender's */
        raft_index index;
        obstacle_word word;
} peer_obstacle;
void peer_obstacle_encode(const peer_obstacle *obstacle, uint8_t out[static PEER_OBSTACLE_BYTES]);
rq_err peer_obstacle_decode(rq_bytes body, peer_obstacle *ret_obstacle);

#endif
