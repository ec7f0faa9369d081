/* Bodies of the frames between members: fixed fields, little-endian, strictly
 * decoded. docs/internals/wire.md lists them byte by byte. Pure. */
#ifndef RQ_CONSENSUS_PEER_MESSAGE_H
#define RQ_CONSENSUS_PEER_MESSAGE_H

#include <stdbool.h>

#include "base/rng.h"
#include "core/driver.h"
#include "core/membership.h"
#include "peer/peer_frame.h"

enum {
        PEER_API_ADDRESS_MAX  = 255,
        PEER_HELLO_FIXED_BYTES = 52,
        PEER_HELLO_BYTES_MAX  = 1024, /* for a newer build's HELLO, too, whose rest is ignored */
        PEER_FOUND_BYTES      = 8,
        PEER_RAFT_BYTES_MAX   = 64,
        PEER_SHORT_HEARTBEAT_BYTES = 40, /* the part of the body that minors below PEER_MINOR_PACE know */
        PEER_PACED_HEARTBEAT_BYTES = 56, /* likewise for PEER_MINOR_LEASE */
        PEER_LEASE_BYTES      = 8,       /* at the end of a heartbeat or its reply, unless the lease is 0 */
        PEER_FORWARD_BYTES    = 48,
        PEER_REFUSED_BYTES    = 40,
        PEER_JOIN_BYTES       = 8,
        PEER_JOIN_CREDENTIALS_MAX = 768, /* what the gateway's users may have, and some more */
        PEER_JOIN_REPLY_BYTES = 48,
        PEER_REMOVE_BYTES     = 24,
        PEER_REMOVE_REPLY_BYTES = 32,
        PEER_REMOVED_BYTES    = 8,
        PEER_PING_BYTES       = 24,
        PEER_VOTERS_BYTES     = 24,
        PEER_REPLICA_FIXED_BYTES = 10,
        PEER_REPLICA_BYTES_MAX = PEER_REPLICA_FIXED_BYTES + PEER_API_ADDRESS_MAX,
        PEER_LAG_BYTES        = 16,
        PEER_TURN_BYTES       = 16,
        PEER_TURN_WORD_MAX    = 8 * 1024, /* 64 below OPERATOR_LEVEL */
        PEER_RELAY_BYTES_MAX  = 260 * 1024,
        PEER_ALARMS_BYTES     = 24,
        PEER_ALARMS_MAX       = 8 * 1024,
        PEER_OLD_COPY_BYTES   = 24,
        PEER_SUCCEEDED_BYTES  = 8, /* zeros; the payload is a succession (io/succession_file.h) */
        PEER_START_EARLIER    = 8,
        PEER_TEXT_MAX         = 1024, /* of a reason */
};

/* Each class has a connection of its own, since votes must not wait behind a megabyte of records. */
typedef enum peer_class {
        PEER_CONTROL, /* votes, heartbeats, replies, reads */
        PEER_BULK,    /* appends, forwards */
        PEER_SNAPSHOT, /* exists only while a snapshot is sent */
        PEER_CLASSES,
} peer_class;

/* Which run of its node sends this, and what the node's folder held when the run began
 * (io/starts_file.h, starts.h). */
typedef struct peer_start {
        uint64_t number, nonce;    /* number 0: a build that doesn't count, or a disk that couldn't be written */
        raft_term term;            /* of the hard state */
        raft_index index;          /* the last one of the log */
        /* The lower halves of the nonces of the starts before, the latest first. */
        uint32_t earlier[PEER_START_EARLIER];
} peer_start;

/* What the node at the other end says of itself. */
typedef struct peer_hello {
        rq_uuid cluster_id;        /* the database id; zero: in no cluster yet */
        rq_uuid disk_uuid;
        peer_class class;          /* of this connection */
        bool virgin;               /* its node is in a founded cluster, and has promised nothing yet (founding.h) */
        bool visitor;              /* this connection is for looking and joining, not for a member's messages */
        bool witness;              /* -witness */
        bool dials_only;           /* its node is a read replica, and needs no call (peers_calls.c) */
        uint16_t expect;           /* -bootstrap-expect, as long as its node is in no cluster */
        uint16_t protocol_minor;
        uint32_t feature_level;
        char node_id[MEMBERSHIP_NODE_MAX + 1];
        char raft_addr[MEMBERSHIP_ADDRESS_MAX + 1];
        char api_addr[PEER_API_ADDRESS_MAX + 1];
        /* Index of the entry that says who the members are, as far as its node knows; 0: none. */
        raft_index configuration;
        peer_start start;          /* since minor 3 */
        raft_index log_base, log_last; /* of a witness: the entry before its first one, and its last one */
        uint32_t priority;         /* -raft-priority */
        uint32_t contact_interval_ms; /* -raft-contact-interval */
} peer_hello;

/* The largest body and payload that this type may have. False: the type is unknown, and the frame
 * is to be skipped. */
bool peer_type_limits(uint16_t type, uint32_t *ret_body_bytes_max, uint32_t *ret_payload_bytes_max);

/* All encoders append a body. Errors: RQ_ENOMEM; nothing is appended. */
rq_err peer_hello_encode(const peer_hello *hello, rq_buf *out);
/* Errors: RQ_EPROTO. */
rq_err peer_hello_decode(rq_bytes body, peer_hello *ret_hello);

/* Writes the body of a message; returns its size. */
size_t peer_raft_encode(const raft_message *message, uint8_t out[static PEER_RAFT_BYTES_MAX]);
uint16_t peer_raft_type(raft_message_type type);
/* The highest term that the message speaks of. */
raft_term peer_raft_highest_term(const raft_message *message);
/* Errors: RQ_EPROTO (size, unknown flags, not a type of Raft's). */
rq_err peer_raft_decode(uint16_t type, rq_bytes body, raft_message *ret_message);

/* from and to are members. The forward's body travels as the payload. */
void peer_forward_encode(raft_id from, const driver_forward *forward, uint8_t out[static PEER_FORWARD_BYTES]);
/* ret_forward->to: the sender, as driver_forwarded() wants it. The forward's body is empty. */
rq_err peer_forward_decode(rq_bytes body, raft_id *ret_to, driver_forward *ret_forward);

typedef struct peer_refusal {
        raft_id from, to;
        raft_term term;
        uint64_t seed;
        rq_err err;                /* an error that means that nothing has happened */
} peer_refusal;
void peer_refusal_encode(const peer_refusal *refusal, uint8_t out[static PEER_REFUSED_BYTES]);
rq_err peer_refusal_decode(rq_bytes body, peer_refusal *ret_refusal);

/* FOUND: the record is the payload. */
void peer_found_encode(bool virgin, uint8_t out[static PEER_FOUND_BYTES]);
rq_err peer_found_decode(rq_bytes body, bool *ret_virgin);

/* JOIN. stays: the node is to stay a learner (-raft-non-voter). HELLO has said which node it is.
 * Since minor 3, with -join-as, the payload is "user:password"; else there is none. */
void peer_join_encode(bool stays, uint8_t out[static PEER_JOIN_BYTES]);
rq_err peer_join_decode(rq_bytes body, bool *ret_stays);

typedef enum peer_join_result {
        PEER_JOIN_ACCEPTED = 1,    /* the node is a member; payload: all members (core/membership.h) */
        PEER_JOIN_NOT_LEADER = 2,  /* payload: the leader's address; empty: none is known */
        PEER_JOIN_WAIT = 3,        /* ask again; payload: what is waited for */
        PEER_JOIN_REFUSED = 4,     /* payload: why */
} peer_join_result;
typedef struct peer_join_reply {
        peer_join_result result;
        rq_uuid database_id, cluster_id; /* with ACCEPTED, as is ... */
        raft_index configuration;        /* ... the index of the entry that says who the members are */
} peer_join_reply;
void peer_join_reply_encode(const peer_join_reply *reply, uint8_t out[static PEER_JOIN_REPLY_BYTES]);
/* The payload is checked, too: text must be text. */
rq_err peer_join_reply_decode(rq_bytes body, rq_bytes payload, peer_join_reply *ret_reply);

/* TURN; payload: the word; none: the sender's gateway is gone. RELAY has the same body. */
void peer_turn_encode(raft_id from, raft_id to, uint8_t out[static PEER_TURN_BYTES]);
rq_err peer_turn_decode(rq_bytes body, raft_id *ret_from, raft_id *ret_to);

/* ALARMS; payload: unless it asks, a JSON array of the sender's gateway. */
void peer_alarms_encode(raft_id from, raft_id to, bool asks, uint8_t out[static PEER_ALARMS_BYTES]);
rq_err peer_alarms_decode(rq_bytes body, raft_id *ret_from, raft_id *ret_to, bool *ret_asks);

/* REMOVE, PROMOTE and DEMOTE; payload: the node id. number: chosen by the asking node, and returned with the reply. */
typedef struct peer_remove {
        raft_id from, to;
        uint64_t number;
        peer_type type; /* of the frame */
} peer_remove;
void peer_remove_encode(const peer_remove *remove, uint8_t out[static PEER_REMOVE_BYTES]);
rq_err peer_remove_decode(rq_bytes body, rq_bytes payload, peer_remove *ret_remove);

typedef enum peer_remove_result {
        PEER_REMOVE_DONE = 1,      /* there is no such member any more, or it is a voter */
        PEER_REMOVE_WAIT = 2,      /* under way: ask again */
        PEER_REMOVE_REFUSED = 3,   /* payload: why */
        PEER_REMOVE_NOT_LEADER = 4,
} peer_remove_result;
typedef struct peer_remove_reply { peer_remove is; peer_remove_result result; } peer_remove_reply;
void peer_remove_reply_encode(const peer_remove_reply *reply, uint8_t out[static PEER_REMOVE_REPLY_BYTES]);
rq_err peer_remove_reply_decode(rq_bytes body, rq_bytes payload, peer_remove_reply *ret_reply);

/* OLD_COPY: what the sender knows of the receiver's disk. */
typedef struct peer_old_copy {
        uint64_t number, nonce;    /* the start that counts; number UINT64_MAX: no start ever will */
        bool led;                  /* there is a leader: the receiver can come back as a new node */
        bool elsewhere;            /* the disk's node is another one, elsewhere: the receiver isn't to come back */
} peer_old_copy;
void peer_old_copy_encode(const peer_old_copy *old, uint8_t out[static PEER_OLD_COPY_BYTES]);
rq_err peer_old_copy_decode(rq_bytes body, peer_old_copy *ret_old);

/* REMOVED. configuration: index of the entry by which the receiver isn't a member. */
void peer_removed_encode(raft_index configuration, uint8_t out[static PEER_REMOVED_BYTES]);
rq_err peer_removed_decode(rq_bytes body, raft_index *ret_configuration);

/* VOTERS; payload: the members that are no read replicas (core/membership.h), as of that configuration. */
typedef struct peer_voters { raft_id from, to; raft_index configuration; } peer_voters;
void peer_voters_encode(const peer_voters *voters, uint8_t out[static PEER_VOTERS_BYTES]);
rq_err peer_voters_decode(rq_bytes body, peer_voters *ret_voters);

/* REPLICAS has the body of TURN. Its payload is a sequence of these. */
typedef struct peer_replica { raft_id id; bool up; char api_addr[PEER_API_ADDRESS_MAX + 1]; } peer_replica;
rq_err peer_replica_encode(const peer_replica *replica, rq_buf *out);
rq_err peer_replica_decode(rq_bytes payload, size_t *at, peer_replica *ret_replica); /* advances *at */

/* PING, and PONG with the same bytes. number: chosen by the asking node. */
typedef struct peer_ping { raft_id from, to; uint64_t number; } peer_ping;
void peer_ping_encode(const peer_ping *ping, uint8_t out[static PEER_PING_BYTES]);
rq_err peer_ping_decode(rq_bytes body, peer_ping *ret_ping);

/* The payload of a leader's PONG: how many of its log entries each member lacks. Empty from any other node. */
typedef struct peer_lags {
        uint32_t count;
        struct { raft_id id; uint64_t entries; } members[MEMBERSHIP_COUNT_MAX];
} peer_lags;
/* Returns the size. */
size_t peer_lags_encode(const peer_lags *lags, uint8_t out[static MEMBERSHIP_COUNT_MAX * PEER_LAG_BYTES]);
rq_err peer_lags_decode(rq_bytes payload, peer_lags *ret_lags); /* RQ_EPROTO */

#endif
