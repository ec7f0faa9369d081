/* Asks the gateway of every full node a question: which access catalog it enforces and what its users file allows, what
 * it has counted for each database, or which mirrors it has served. The messages travel like those of lock_messages.h.
 * They may be lost, so the question is repeated. */
#ifndef RQ_GATEWAY_ROLL_CALL_H
#define RQ_GATEWAY_ROLL_CALL_H

#include "request/exchange.h"

enum { ROLL_MESSAGE_BYTES_MAX = 8 * 1024 }; /* consensus relays no more */

typedef struct roll_member {
        char id[NODE_TEXT_BYTES];
        bool is_reachable;        /* when the call began */
        bool is_replica;
        bool has_replied;         /* otherwise what follows is zero */
        bool is_confirmed;        /* it enforces the index that was asked for, or has sent all of its rows */
        bool has_admin;           /* its users file has a user with `all` */
        rq_permissions everybody; /* what "*" may do there */
        uint64_t started_us;      /* of usage: since when it has counted, by its own clock */
        uint64_t next;            /* it has sent the rows below this position */
} roll_member;

typedef struct roll {
        const roll_member *members; /* without witnesses */
        size_t count;               /* 0: the members are not known */
} roll;

typedef enum roll_topic {
        ROLL_OF_ACCESS,
        ROLL_OF_USAGE,   /* rows of core/usage.h, from OPERATOR_LEVEL on */
        ROLL_OF_MIRRORS, /* rows of core/mirror_table.h. Nodes before 0.7 don't reply */
} roll_topic;

typedef struct roll_question {
        roll_topic topic;
        uint64_t index;         /* of the access catalog; 0: any */
        uint64_t wait_us;
        bool skips_unreachable; /* don't wait for voters without a connection; such replicas are never waited for */
        /* For a topic with rows. Gets each of them once. */
        void (*on_rows)(exchange *client, const roll_member *from, rq_bytes rows);
        uint64_t first, last;   /* of usage: a range of databases. Of mirrors: position 1, and the database */
} roll_question;

/* result: borrowed for the call, which may come before roll_call_start() returns. */
typedef void roll_call_done(exchange *client, const roll *result);

/* Holds the client's exchange until all members have confirmed or the time is over. done is not called if that exchange
 * ends first. */
void roll_call_start(exchange *client, roll_question question, roll_call_done *done);

/* For an IPC_TURN frame. False: it is not part of a roll call. */
bool roll_call_take(gateway *gw, const ipc_frame *frame);

#endif
