/* Relates the size of a write to the memory that a witness needs for it (docs/internals/membership.md#witness). */
#ifndef RQ_CONSENSUS_NODE_WITNESS_MEMORY_H
#define RQ_CONSENSUS_NODE_WITNESS_MEMORY_H

#include "base/process_limits.h"

/* {0} at the start. */
typedef struct witness_memory {
        memory_mapped idle;
        uint64_t next_us;
        uint16_t write_mib;
} witness_memory;

/* The largest write that this witness can receive and pass on: 2 to 65 MiB. It follows changes of the memory limit
 * within seconds, and logs them. */
uint16_t witness_memory_write_mib(witness_memory *m, uint64_t now_us);

uint64_t witness_memory_needed_mib(uint64_t write_bytes);

#endif
