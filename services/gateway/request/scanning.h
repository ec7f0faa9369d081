/* Scans a large buffer on the gateway's background thread. The caller scans a small one itself. */
#ifndef RQ_GATEWAY_SCANNING_H
#define RQ_GATEWAY_SCANNING_H

#include "request/exchange.h"

/* The slowest scan of this much SQL takes a few milliseconds. */
enum { SCANNING_LOOP_BYTES_MAX = 256 * 1024 };

typedef struct scanning {
        /* Is empty until done. Its bytes do not move, so the state may point into them. */
        rq_buf *input;
        const void *state; /* copied; both functions get the copy */
        size_t state_bytes;
        void (*scan)(rq_bytes input, void *state); /* on the thread: it must not follow other pointers in the state */
        void (*done)(void *arg, void *state);      /* in a later loop iteration; never if the exchange ends first */
        void *arg;
} scanning;

/* The exchange must not be parsing (request/parsing.h). False: out of memory, and nothing has changed. */
bool scanning_start(exchange *ex, const scanning *s);

#endif
