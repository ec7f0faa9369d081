/* The highest log index that clients have seen in each database. A read waits for that index, so one index for all
 * databases would make it wait for a long write that no client has seen yet. */
#ifndef RQ_PROXY_POSITIONS_H
#define RQ_PROXY_POSITIONS_H

#include <stddef.h>
#include <stdint.h>

enum { POSITIONS_MAX = 4096 }; /* the most recently written databases */

/* Zero-initialize. A database is identified by a hash of its name. Neither a collision nor an eviction lowers its
 * position. */
typedef struct positions {
        uint64_t highest; /* of all databases */
        uint64_t evicted; /* the highest index that has left the table, and the position of each database not in it */
        size_t count;
        struct position { uint64_t database, index; } sorted[POSITIONS_MAX]; /* by database */
} positions;

uint64_t positions_get(const positions *p, uint64_t database);

/* A full table evicts its lowest index. */
void positions_raise(positions *p, uint64_t database, uint64_t index);

void positions_clear(positions *p);

#endif
