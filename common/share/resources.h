/* The one table of what is limited per node or per proxy, and shared between databases (quota.h).
 * tests/system/tenants/exhaust.py exhausts every row from one database, and fails for a row that it doesn't know. */
#ifndef RQ_SHARE_RESOURCES_H
#define RQ_SHARE_RESOURCES_H

#include <stdbool.h>
#include <stdint.h>

/* A refusal reads "REFUSAL (database NAME has used up its share of WHAT, limit N, FLAG; REMEDY)". */
typedef struct resource {
        const char *name;         /* in /status, and in the tests */
        const char *what;
        bool is_bytes;
        uint64_t limit;           /* 0: the flag or the process sets it */
        const char *flag;         /* NULL: none changes the limit */
        unsigned reserve_percent; /* of the limit; see resource_reserve() */
        const char *refusal;      /* clients match released texts, so these never change */
        const char *remedy;
} resource;

#define RESOURCE_MIB (UINT64_C(1) << 20)
#define RESOURCE_BUSY_TEXT "too many requests are under way, nothing was done, try again"

#define RESOURCES(X)                                                                                                   \
        /* rq-gateway */                                                                                               \
        X(REQUESTS, "requests", "concurrent requests", false, 0, "-max-inflight", 25,                                  \
          RESOURCE_BUSY_TEXT, "send fewer at once")                                                                    \
        /* rq-store */                                                                                                 \
        /* rq-proxy */                                                                                                 \
        X(PROXY_NODE_CONNECTIONS, "proxy_node_connections", "rq-proxy's connections to a node", false, 0, NULL, 6,     \
          "no connection to the node was free", "send fewer requests at once")                                         \
        /* end */

typedef enum resource_id {
#define X(id, ...) RESOURCE_##id,
        RESOURCES(X)
#undef X
        RESOURCE_COUNT
} resource_id;

extern const resource resource_table[RESOURCE_COUNT];

enum { RESOURCE_RESERVE_MIN = 4 }; /* so that a limit of 1 or 2 leaves something to neighbors */

/* The size of the reserve above this limit. */
uint64_t resource_reserve(resource_id id, uint64_t limit);

#endif
