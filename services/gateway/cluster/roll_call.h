/* Asks the gateway of every full node which access catalog it enforces, and what its users file allows. The messages
 * travel like those of lock_messages.h. They may be lost, so the question is repeated. */
#ifndef RQ_GATEWAY_ROLL_CALL_H
#define RQ_GATEWAY_ROLL_CALL_H

#include "request/exchange.h"

typedef struct roll_member {
        char id[NODE_TEXT_BYTES];
        bool is_reachable;        /* when the call began */
        bool has_replied;         /* otherwise what follows is zero */
        bool is_confirmed;        /* it enforces the index that was asked for */
        bool has_admin;           /* its users file has a user with `all` */
        rq_permissions everybody; /* what "*" may do there */
} roll_member;

typedef struct roll {
        const roll_member *members; /* without witnesses */
        size_t count;               /* 0: the members are not known */
} roll;

typedef struct roll_question {
        uint64_t index;         /* of the access catalog; 0: any */
        uint64_t wait_us;
        bool skips_unreachable; /* don't wait for members without a connection */
} roll_question;

/* result: borrowed for the call, which may come before roll_call_start() returns. */
typedef void roll_call_done(exchange *client, const roll *result);

/* Holds the client's exchange until all members have confirmed or the time is over. done is not called if that exchange
 * ends first. */
void roll_call_start(exchange *client, roll_question question, roll_call_done *done);

/* For an IPC_TURN frame. False: it is not part of a roll call. */
bool roll_call_take(gateway *gw, const ipc_frame *frame);

#endif
