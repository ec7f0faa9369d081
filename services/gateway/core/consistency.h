/* Read levels: what a client asks for, and which way a read goes on a node with a given role.
 * docs/http-api.md#reads-and-consistency-levels, says what a level costs and promises. */
#ifndef RQ_GATEWAY_CONSISTENCY_H
#define RQ_GATEWAY_CONSISTENCY_H

#include <stdbool.h>
#include <stdint.h>

#include "base/bytes.h"

typedef enum read_level { READ_NONE, READ_WEAK, READ_LINEARIZABLE, READ_STRONG, READ_AUTO } read_level;
typedef enum node_role { ROLE_UNKNOWN, ROLE_FOLLOWER, ROLE_CANDIDATE, ROLE_LEADER, ROLE_LEARNER } node_role;

/* In any case of letters. An unknown or empty level is weak, never an error. */
read_level read_level_of(rq_bytes text);
const char *read_level_name(read_level level);

/* For a read that names no level, outside of a transaction. Zeroed: weak, like any other request. */
typedef struct read_default {
        bool is_set;
        read_level level;
        int64_t freshness_ns; /* 0: no limit */
} read_default;

/* Applies a request's X-Rq-Read-Level and X-Rq-Read-Freshness, each empty if absent, to the node's default. A level
 * replaces both settings. False: a value is invalid. */
bool read_default_override(read_default *d, rq_bytes level, rq_bytes freshness);

/* What a level comes to on this node. AUTO is none on a learner, and weak elsewhere. NONE with a
 * bound on staleness comes back as LINEARIZABLE, which is always fresh enough. The bound goes
 * beside it (proto/README.md), and consensus judges it, also where it leads: it knows when the
 * leader or a majority was heard. */
read_level read_level_resolve(read_level level, bool fresh, node_role role);

#endif
