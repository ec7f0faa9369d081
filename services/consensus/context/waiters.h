/* Requests of gateways that this service answers later. Each part that lets requests wait has one
 * of these lists. Beside it the part has an array of what else it knows of each request, with the
 * same places. */
#ifndef RQ_CONSENSUS_WAITERS_H
#define RQ_CONSENSUS_WAITERS_H

#include <stdbool.h>
#include <stdint.h>

enum { WAITERS_MAX = 16 };

typedef struct waiter {
        uint32_t gateway;       /* gateways_number() */
        uint64_t request_id;
        /* Counts all that ever waited in this list; identifies the request in questions to other
         * nodes. */
        uint64_t number;
        uint64_t deadline_us;   /* monotonic */
        uint64_t look_us;       /* when the part has something to do for the request, at the latest at the deadline */
        bool waits;             /* false: the place is free */
} waiter;

typedef struct waiters {
        waiter v[WAITERS_MAX];
        uint64_t last_number;
} waiters;

/* Returns the place; -1: too many wait. */
int waiters_add(waiters *w, uint32_t gateway, uint64_t request_id, uint64_t deadline_us);

uint64_t waiters_look_us(const waiters *w); /* the next one; UINT64_MAX: nobody waits */

/* The monotonic deadline of a request that arrives now. A timeout of 0 gives UINT64_MAX. */
uint64_t request_deadline_us(uint64_t timeout_us);

#endif
