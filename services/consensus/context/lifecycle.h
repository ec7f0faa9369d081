/* The lifecycle of a node: a state machine with two regions that advance independently. One tracks the node's
 * membership, the other its process. lifecycle.c declares every transition. Pure. */
#ifndef RQ_CONSENSUS_LIFECYCLE_H
#define RQ_CONSENSUS_LIFECYCLE_H

#include <stdbool.h>

typedef enum lifecycle_state {
        /* Membership. */
        LIFECYCLE_UNFORMED = 1, /* in no cluster yet: the log isn't written, and the driver does nothing */
        LIFECYCLE_MEMBER,
        LIFECYCLE_REMOVED,      /* according to another member */
        LIFECYCLE_LEFT_BEHIND,  /* the cluster was recovered without this node */
        /* Process. */
        LIFECYCLE_RUNNING,
        LIFECYCLE_STOPPING,
        LIFECYCLE_RESTARTING,   /* acknowledges nothing more, responds to what waits, and exits to be restarted */
        LIFECYCLE_ABORTING,     /* both stopping and restarting: the stop doesn't wait for the disk */
        LIFECYCLE_STATES,
} lifecycle_state;

typedef enum lifecycle_event {
        /* The data directory was opened or reopened, and its files say this. */
        LIFECYCLE_OPEN_UNFORMED,
        LIFECYCLE_OPEN_MEMBER,
        LIFECYCLE_OPEN_LEFT_BEHIND,
        LIFECYCLE_REMOVE,
        LIFECYCLE_READMIT, /* a leader replicates to this node again */
        LIFECYCLE_STOP,
        LIFECYCLE_RESTART, /* the log's disk failed, or the node may no longer vote */
        LIFECYCLE_EVENTS,
} lifecycle_event;

typedef struct lifecycle {
        lifecycle_state membership, process;
} lifecycle;

#define LIFECYCLE_INITIAL ((lifecycle) { LIFECYCLE_UNFORMED, LIFECYCLE_RUNNING })

bool lifecycle_allows(const lifecycle *l, lifecycle_event event);

/* The only function that changes the state. Asserts that the transition is declared. */
void lifecycle_advance(lifecycle *l, lifecycle_event event);

#endif
