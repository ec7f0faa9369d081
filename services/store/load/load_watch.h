/* Finds a load that has fallen silent, by the monotonic clock. The writer's thread notes what it commits, and any
 * thread may ask. What it finds differs between nodes, so it takes effect only through the log. */
#ifndef RQ_STORE_LOAD_WATCH_H
#define RQ_STORE_LOAD_WATCH_H

#include <stdatomic.h>

#include "load/load_staging.h"

/* Begins as zeroes. */
typedef struct load_watch {
        _Atomic uint64_t group;    /* of the load that awaits chunks; 0: none */
        _Atomic uint64_t heard_us; /* its last chunk */
        _Atomic uint64_t rival_us; /* the last refusal of another load */
} load_watch;

void load_watch_note(load_watch *w, const load_progress *before, const load_progress *after, uint64_t now_us);
/* The last chunk has arrived. It may take long to apply. */
void load_watch_end(load_watch *w);

/* Returns the group of a load that is to be given up, or 0. */
uint64_t load_watch_find(const load_watch *w, bool snapshot_waits, uint64_t now_us, load_silence *ret_cause);

#endif
