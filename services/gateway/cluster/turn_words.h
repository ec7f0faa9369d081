/* What the gateways of a cluster say to each other about turns (turn.h). Consensus passes it on
 * unread, as long as each member's version knows of it. A word may be lost with a connection, and
 * then a time limit helps. */
#ifndef RQ_GATEWAY_TURN_WORDS_H
#define RQ_GATEWAY_TURN_WORDS_H

#include "base/bytes.h"
#include "base/rng.h"
#include "ipc/ipc_link.h"

/* Numbers are never reused. */
typedef enum turn_word {
        /* To the leader's gateway. */
        TURN_ASKED   = 1, /* this transaction wants its turn; a node has one such question open at a time */
        TURN_READY   = 2, /* the sender keeps back its writes for it, and none is on its way any more */
        TURN_BACK    = 3, /* it is over, or isn't wanted any more */
        /* From the leader's gateway to all. */
        TURN_BEGINS  = 4, /* keep back all writes but those of this transaction, and say when you are ready */
        TURN_ENDS    = 5,
        /* From the leader's gateway to that of the transaction. */
        TURN_GRANTED = 6,
        TURN_ALONE   = 7, /* not all members know of this: it has a turn among the writes of its own node only */
        /* Since version 0.4. Older gateways ignore them. */
        TURN_PROBE   = 8, /* from the leader's gateway to all, every TURN_TICK_MS while the lock is in use */
        TURN_ALIVE   = 9, /* the reply */
        /* 10 and 11 belong to roll_call.c. */
} turn_word;

/* The word, the transaction and, unless it is 0, the number of the database whose lock it is about. */
typedef struct turn_message { turn_word word; rq_uuid transaction; uint64_t database; } turn_message;

enum {
        TURN_MESSAGE_BYTES  = 1 + RQ_UUID_BYTES, /* without a database */
        TURN_WORD_BYTES_MAX = 64, /* of a later version; consensus passes on no more */
        TURN_TICK_MS        = 200,
};

/* Errors: RQ_EPROTO. A word that this build doesn't know is none. */
rq_err turn_message_read(rq_bytes text, turn_message *ret_message);

/* link: to consensus. NULL, or to one that doesn't know of this: false. */
bool turn_tell_leader(ipc_link *link, turn_message message);
bool turn_tell_member(ipc_link *link, uint64_t member, turn_message message);
/* Consensus answers with request_id, and says how many were told. */
bool turn_tell_all(ipc_link *link, uint64_t request_id, turn_message message);

#endif
