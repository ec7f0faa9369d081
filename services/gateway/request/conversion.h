/* Converts a result to the form of its response. A large one is converted on the gateway's background thread. */
#ifndef RQ_GATEWAY_CONVERSION_H
#define RQ_GATEWAY_CONVERSION_H

#include "request/exchange.h"

/* Appends to out. It may run on the thread, so it must not follow pointers in how. */
typedef rq_err converter(rq_buf *out, rq_bytes in, const void *how);

typedef struct conversion {
        converter *convert;
        const void *how;  /* copied */
        size_t how_bytes;
        rq_buf *in, *out; /* must last as long as the exchange, and stay untouched until done; in may be freed */
        void (*done)(void *arg, rq_err r); /* at once or later; never if the exchange ends first */
        void *arg;
} conversion;

/* The exchange must not be parsing (request/parsing.h). */
void conversion_run(exchange *ex, const conversion *c);

#endif
