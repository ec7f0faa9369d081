/* The messages between gateways about the write lock (write_lock.h). Consensus relays them unread, in frames of the
 * type TURN. A message may be lost with a connection, so every wait has a time limit. */
#ifndef RQ_GATEWAY_LOCK_MESSAGES_H
#define RQ_GATEWAY_LOCK_MESSAGES_H

#include "base/bytes.h"
#include "base/rng.h"
#include "ipc/ipc_link.h"

/* Numbers are never reused. Gateways ignore a type that they don't know. */
typedef enum lock_message_type {
        /* To the coordinator. */
        LOCK_REQUEST    = 1,  /* a node has one open request at a time */
        LOCK_READY      = 2,  /* the sender holds back its writes, and has none in progress */
        LOCK_RETURN     = 3,  /* the transaction has ended, or no longer wants the lock */
        LOCK_ALIVE      = 9,  /* the reply to a probe; since version 0.4 */
        LOCK_WANTED     = 12, /* a write waits; since version 0.6 */
        LOCK_PROLONG    = 14, /* the holder needs another -transaction-turn-timeout; since version 0.6 */
        /* From the coordinator to the voters, and to read replicas that have a request. */
        LOCK_YIELD      = 4,  /* hold back all writes but those of this transaction, and reply when you are ready */
        LOCK_RELEASE    = 5,
        LOCK_PROBE      = 8,  /* every LOCK_TICK_MS while the lock is in use; since version 0.4 */
        LOCK_PROLONGED  = 15, /* since version 0.6 */
        /* From the coordinator to the transaction's node. */
        LOCK_GRANT      = 6,
        LOCK_LOCAL_ONLY = 7,  /* some member knows no write lock, so it covers only the receiver's own writes */
        LOCK_RECALL     = 13, /* others wait, so don't keep it between transactions; since version 0.6 */
        /* 10, 11 and 16 to 19 belong to roll_call.c, and 240 and 241 to the relay in consensus. */
} lock_message_type;

/* Encoded as the type, the transaction and, unless it is 0, the number of the database. */
typedef struct lock_message { lock_message_type type; rq_uuid transaction; uint64_t database; } lock_message;

enum {
        LOCK_MESSAGE_BYTES     = 1 + RQ_UUID_BYTES, /* without a database */
        LOCK_TICK_MS           = 200,
};

/* Errors: RQ_EPROTO. */
rq_err lock_message_read(rq_bytes text, lock_message *ret_message);

/* link: to consensus. False: it is NULL, or consensus is too old. */
bool lock_tell_leader(ipc_link *link, lock_message message);
bool lock_tell_member(ipc_link *link, uint64_t member, lock_message message);
/* Consensus replies under request_id with the number of recipients. It also holds back the writes of all read replicas
 * but the holder, or none if that is 0. */
bool lock_tell_voters(ipc_link *link, uint64_t request_id, uint64_t holder, lock_message message);

#endif
