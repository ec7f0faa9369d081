/* The phases of a load (cluster/loads.h), and which may follow each. A load has at most one chunk in progress.
 *
 *     GATHERING ◄──► SENDING            any phase ──► ENDED
 *         │             │
 *         ▼             ▼
 *     COMMITTING     SKIPPING           ABORTING follows any phase in which the store may have chunks of the load
 *
 * Only the chunk of COMMITTING changes the database. */
#ifndef RQ_GATEWAY_LOAD_MACHINE_H
#define RQ_GATEWAY_LOAD_MACHINE_H

#include <stdbool.h>

typedef enum load_phase {
        LOAD_GATHERING,  /* no chunk is in progress */
        LOAD_SENDING,    /* a chunk that is not the last one is */
        LOAD_COMMITTING, /* the last chunk is */
        LOAD_ASKING_KEY, /* the size limit refuses the load. An empty one asks whether its key has a record */
        LOAD_SKIPPING,   /* its key has a record, whose result it returns. The rest of the input is discarded */
        LOAD_ABORTING,   /* it has failed, and the store is told to discard its chunks */
        LOAD_ENDED,
        LOAD_PHASES,
} load_phase;

bool load_phase_may_follow(load_phase phase, load_phase next);

#endif
