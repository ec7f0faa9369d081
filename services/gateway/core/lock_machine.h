/* The states of a database's write lock at one node, and their transitions. cluster/write_lock.c fires the events. */
#ifndef RQ_GATEWAY_LOCK_MACHINE_H
#define RQ_GATEWAY_LOCK_MACHINE_H

#include <stdbool.h>

typedef enum lock_state {
        LOCK_INVALID,           /* the event cannot happen in this state */
        LOCK_FREE,
        LOCK_REQUESTED,         /* this node has asked the coordinator; writes proceed */
        LOCK_YIELDED,           /* the coordinator has reserved it for some transaction; writes wait */
        LOCK_YIELDED_REQUESTED, /* both */
        LOCK_DRAINING,          /* a transaction of this node has it, and waits for the commit queue to empty */
        LOCK_HELD,              /* that transaction runs */
        LOCK_KEPT,              /* this node keeps it for its next transaction; only other nodes' writes wait */
        LOCK_STATES,
} lock_state;

typedef enum lock_event {
        LOCK_ON_REQUEST,
        LOCK_ON_CANCEL,  /* of the request, if there is one */
        LOCK_ON_YIELD,
        LOCK_ON_GRANT,   /* to a transaction of this node: by the coordinator, locally, or by the previous holder */
        LOCK_ON_DRAINED,
        LOCK_ON_KEEP,
        LOCK_ON_RELEASE, /* by whoever has it, if anybody does */
        LOCK_EVENTS,
} lock_event;

lock_state lock_state_after(lock_state state, lock_event event);

static inline bool lock_is_requested(lock_state s) { return s == LOCK_REQUESTED || s == LOCK_YIELDED_REQUESTED; }
static inline bool lock_is_yielded(lock_state s) { return s == LOCK_YIELDED || s == LOCK_YIELDED_REQUESTED; }
static inline bool lock_is_granted(lock_state s) { return s == LOCK_DRAINING || s == LOCK_HELD; }
static inline bool lock_is_ours(lock_state s) { return lock_is_granted(s) || s == LOCK_KEPT; }
static inline bool lock_blocks_writes(lock_state s) { return lock_is_yielded(s) || lock_is_granted(s); }

#endif
