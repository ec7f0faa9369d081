/* Parses a request's large input on the gateway's background thread, so that the loop serves other requests. */
#ifndef RQ_GATEWAY_PARSING_H
#define RQ_GATEWAY_PARSING_H

#include "loop/background.h"
#include "request/exchange.h"

/* Any input up to this size takes the loop a few milliseconds at most. */
enum { PARSING_LOOP_BYTES_MAX = 128 * 1024 };

/* Embed it in an allocation that owns the input and the result, since the exchange may end first. */
struct parsing {
        void (*run)(parsing *p);                /* on the thread */
        void (*done)(parsing *p, exchange *ex); /* on the loop. ex is NULL if it has ended; then run may not have run */

        /* Private. */
        rq_job job;
        exchange *ex;
};

/* An exchange has one parsing at a time. Databases take turns. */
void parsing_start(parsing *p, exchange *ex);

/* For exchange_free(). */
void parsing_abandon(parsing *p);

#endif
