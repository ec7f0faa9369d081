/* Makes connections to one address. It resolves the name, connects, and tries again with back-off
 * until there is a connection. Then it rests until the next one is needed. Belongs to the loop's
 * thread. */
#ifndef RQ_CONSENSUS_PEER_DIAL_H
#define RQ_CONSENSUS_PEER_DIAL_H

#include "loop/loop.h"
#include "peer/peer_resolve.h"

enum {
        PEER_DIAL_FIRST_US = 50000,   /* the first back-off; it doubles each time, ± 25 % */
        PEER_DIAL_LAST_US  = 1000000,
        PEER_DIAL_SLOW_US  = 3000000, /* the back-off for problems that don't go away by themselves */
        PEER_DIAL_WAIT_US  = 2000000, /* how long one address may take to answer */
};

typedef struct peer_dial peer_dial;

typedef struct peer_dial_handlers {
        void (*on_connected)(void *owner, int fd);             /* takes the fd; the dial rests */
        /* The dial goes on by itself. problem: static text. refused: the machine is there, but
         * nobody listens. */
        void (*on_failed)(void *owner, const char *problem, bool refused);
        /* Asked before each attempt. false: the attempt is skipped, and it is asked again after the back-off. */
        bool (*may_connect)(void *owner);
} peer_dial_handlers;

/* address: host:port, copied. The new dial rests. Errors: RQ_EINVAL (address), RQ_ENOMEM. */
rq_err peer_dial_new(rq_loop *loop, peer_resolver *resolver, const char *address, const peer_dial_handlers *handlers,
                     void *owner, peer_dial **ret_dial);
/* May also be called from its handlers. Accepts NULL, returns it. */
peer_dial *peer_dial_free(peer_dial *dial);

/* Connects with the next turn of the loop, if the dial rests or waits. */
void peer_dial_at_once(peer_dial *dial);
/* Connects after the back-off, or, with slow, after PEER_DIAL_SLOW_US, if the dial rests. */
void peer_dial_later(peer_dial *dial, bool slow);
/* Lets the back-off grow beyond PEER_DIAL_LAST_US and PEER_DIAL_SLOW_US, where attempts cost money. */
void peer_dial_set_longest(peer_dial *dial, uint64_t back_off_us);
const char *peer_dial_host(const peer_dial *dial); /* without port and brackets; as long as the dial lives */

/* The connection was good: the back-off begins anew. */
void peer_dial_reset(peer_dial *dial);

#endif
