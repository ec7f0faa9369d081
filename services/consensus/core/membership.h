/* The cluster's members: the body of a RECORD_CONFIGURATION entry, which the headers of segments
 * carry on. The store ignores it. Addresses are only text here.
 *
 *   0  u16 members    2  u16 flags (bit 0: joint, thesis 4.3; bit 1: a key follows; bit 2: its digest follows)
 *   each: 16 bytes disk uuid, u8 flags (bit 0: voter; bit 1: outgoing, a voter of
 *         the old majority, only while joint; bit 2: a learner that stays one; bit 3: a witness), u8 bytes
 *         of the node id, u16 bytes of the raft address, node id, raft address
 *   with bit 1 or 2 of the flags: 32 bytes, the key by which entries are sealed for a witness, or
 *         what a witness has in its place (peer/peer_seal.h)
 * All little-endian. Nothing else follows the last member. */
#ifndef RQ_CONSENSUS_CORE_MEMBERSHIP_H
#define RQ_CONSENSUS_CORE_MEMBERSHIP_H

#include <stdbool.h>

#include "base/bytes.h"
#include "base/err.h"
#include "base/rng.h"
#include "raft/raft_types.h"

enum {
        MEMBERSHIP_COUNT_MAX   = RAFT_MEMBERS_MAX,
        MEMBERSHIP_NODE_MAX    = 255,  /* bytes */
        MEMBERSHIP_ADDRESS_MAX = 255,
        MEMBERSHIP_KEY_BYTES   = 32,
        MEMBERSHIP_BYTES_MAX   = 32000, /* encoded: it must fit a segment's header */
        /* The rest of the places, and of the bytes, is kept for voters and their replacements. */
        MEMBERSHIP_REPLICAS_MAX       = 110,
        MEMBERSHIP_REPLICAS_BYTES_MAX = 22000,
        /* What the versions before REPLICAS_LEVEL can read. */
        MEMBERSHIP_SMALL_COUNT_MAX    = 31,
        MEMBERSHIP_SMALL_BYTES_MAX    = 3072,
};

typedef struct member {
        rq_uuid disk_uuid;
        bool voter;     /* neither voter nor outgoing: a learner */
        bool outgoing;
        bool stays;     /* a learner that isn't to become a voter (-raft-non-voter) */
        bool witness;   /* it keeps the end of the log, and no database (-witness) */
        char node_id[MEMBERSHIP_NODE_MAX + 1];
        char raft_addr[MEMBERSHIP_ADDRESS_MAX + 1];
} member;

typedef struct membership_key {
        enum { MEMBERSHIP_KEY_NONE, MEMBERSHIP_KEY_SECRET, MEMBERSHIP_KEY_DIGEST } kind;
        [[gnu::nonstring]] uint8_t bytes[MEMBERSHIP_KEY_BYTES];
} membership_key;

typedef struct membership {
        uint32_t count;
        bool joint;
        membership_key key; /* it comes with the first witness, and stays */
        member members[MEMBERSHIP_COUNT_MAX];
} membership;

/* The id of a member is made of its disk, so a wiped disk is another member. Never 0. */
raft_id membership_raft_id(const rq_uuid *disk_uuid);

/* Appends the encoded membership. After an error nothing is appended: RQ_ETOOBIG (more than
 * MEMBERSHIP_BYTES_MAX), RQ_EINVAL (no member, an empty node id, outgoing members though it isn't
 * joint, a voter that stays a learner), RQ_ENOMEM. */
rq_err membership_encode(const membership *m, rq_buf *out);

/* Errors: RQ_ECORRUPT; RQ_EVERSION (flags that this build doesn't know). */
rq_err membership_decode(rq_bytes body, membership *ret_membership);

/* The size of one member's encoding. */
size_t membership_member_bytes(const member *one);

/* Whether the versions before REPLICAS_LEVEL can read it. */
bool membership_is_small(const membership *m);

/* How many voters the new majority has. */
uint32_t membership_voter_count(const membership *m);

/* The witness; of two (one replaces the other's lost disk) the one that votes. NULL: there is none, or m is NULL. */
const member *membership_witness(const membership *m);
bool membership_is_witness(const membership *m, raft_id id); /* m may be NULL */

/* How many voters of the new majority have a database. */
uint32_t membership_full_voter_count(const membership *m);

/* The member of this id; NULL: none. */
const member *membership_find(const membership *m, raft_id id);

/* What the Raft core needs to know of it. The core judges whether that makes sense (voters, no
 * member twice). */
void membership_to_configuration(const membership *m, raft_configuration *ret_configuration);

/* The members of a configuration, with names and addresses from known, or from also_known (may be
 * NULL) for those that known doesn't have. Errors: RQ_ENOENT. */
rq_err membership_of_configuration(const raft_configuration *configuration, const membership *known,
                                   const membership *also_known, membership *ret_membership);

#endif
