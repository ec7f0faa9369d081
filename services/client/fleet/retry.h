/* When to repeat a request during a failover. The caller decides whether repeating it is safe. */
#ifndef RQ_CLIENT_FLEET_RETRY_H
#define RQ_CLIENT_FLEET_RETRY_H

#include "io/http.h"

enum { RETRY_PATIENCE_US = 30 * 1000 * 1000 };

/* The owner sets patience_us, and zeroes the rest. */
typedef struct retry {
        uint64_t patience_us; /* counted from the first failure; 0: RETRY_PATIENCE_US */
        uint64_t deadline_us, pause_us;
} retry;

/* Whether the same request may succeed later. A write may have been applied nevertheless. */
bool retry_is_transient(const http_answer *answer);

/* Pauses, and moves the client to its next host. False: the time is up, or the user has pressed Ctrl-C. */
bool retry_wait(retry *r, http_client *client);

#endif
