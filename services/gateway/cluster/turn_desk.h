/* The leader's gateway hands out turns for the whole cluster, one after the other, in the order in
 * which they were asked for. A turn ends when it is given back, when its node or that node's
 * gateway is gone or silent, and at the latest after -transaction-turn-timeout. The desk of a gateway whose
 * node doesn't lead is empty. What it knows dies with it: then a time limit ends the turn at each
 * node, and who waits asks the next leader.
 *
 * A member is silent if it has not replied to several probes in a row. It then loses the lock and its place in the
 * queue, and the desk does not wait for it until it replies again. */
#ifndef RQ_GATEWAY_TURN_DESK_H
#define RQ_GATEWAY_TURN_DESK_H

#include "cluster/turn_words.h"
#include "loop/loop.h"

enum { TURN_DESK_MAX = 256 /* nodes; one that is refused goes on by itself */ };

typedef struct gateway gateway;

typedef struct turn_asked { uint64_t member; rq_uuid transaction; } turn_asked;
typedef struct turn_heard { uint64_t member, probe_count; } turn_heard; /* probe_count: at its last message */

typedef struct turn_desk {
        gateway *gw;
        uint64_t database;               /* each database has a desk of its own */
        uint64_t *last_number;           /* shared by all desks of the gateway */
        turn_asked asked[TURN_DESK_MAX]; /* the first has its turn, or gets it */
        uint32_t count;
        uint64_t number;                 /* of this turn, to tell the answers about it */
        bool granted, told;
        uint32_t told_count;             /* nodes that were told that the turn begins, once told is set */
        uint64_t ready[TURN_DESK_MAX];   /* those that have answered */
        uint32_t ready_count;
        rq_timer timer;                  /* until it is granted in any case; then until it is over */
        uint64_t probe_count;            /* probes sent in this term */
        turn_heard heard[TURN_DESK_MAX]; /* the members that are not silent */
        uint32_t heard_count;
        bool knows_silent;               /* enough probes were sent: a member that is not in heard is silent */
} turn_desk;

rq_err turn_desk_init(turn_desk *desk, gateway *gw, uint64_t database, uint64_t *last_number);
void turn_desk_done(turn_desk *desk);

void turn_desk_take(turn_desk *desk, uint64_t member, const turn_message *message); /* a word to the leader */
void turn_desk_told(turn_desk *desk, uint64_t number, uint32_t count, uint32_t older); /* consensus' answer */
void turn_desk_gone(turn_desk *desk, uint64_t member);
/* Called every TURN_TICK_MS while the lock is in use. A member is silent after limit probes without a reply. */
void turn_desk_tick(turn_desk *desk, uint32_t limit);
void turn_desk_clear(turn_desk *desk); /* this node doesn't lead any more */

#endif
