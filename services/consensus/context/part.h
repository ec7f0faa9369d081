/* A part is a module of the node with state of its own. Its row in node/parts.h is all that the node knows of it.
 *
 * A part NAME defines `struct NAME`, `const part NAME_part`, and
 *
 *     rq_err NAME_init(struct NAME *state, node_context *node, the parts that it needs...);
 *
 * The state is zeroed. NAME_init() stores the other parts, but must not call them: they may not be initialized yet. If
 * it fails, it releases what it has acquired, and the service does not start. */
#ifndef RQ_CONSENSUS_PART_H
#define RQ_CONSENSUS_PART_H

#include "context/context.h"

/* Each function gets the part's state, and may be NULL. */
typedef struct part {
        size_t size;
        /* Runs once in every loop iteration, in every lifecycle state. It is on the path of each write. */
        void (*step)(void *state);
        /* The monotonic time at which the part needs an iteration, even if nothing arrives. UINT64_MAX: never. */
        uint64_t (*deadline_us)(const void *state);
        /* Releases what the state owns. The driver, the peers and other parts may be gone already. */
        void (*done)(void *state);
} part;

#endif
