/* Hands what a checkpoint writes to the disk in small pieces, with pauses. Otherwise the sync at its end would write
 * all of it at once, and each sync of the log beside it would wait for that. */
#ifndef RQ_STORE_PACE_H
#define RQ_STORE_PACE_H

#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>

#include "disk/files_io.h"

typedef struct write_pace { const atomic_bool *hurry; /* somebody waits: no pauses */ } write_pace;

/* What was written since the last piece, and read since the last pause. {0}: nothing. */
typedef struct pace_state { uint64_t first, end, bytes, frames; } pace_state;

/* To be called after each write. pace NULL: nothing happens. */
void pace_wrote(const write_pace *p, pace_state *s, const files_io *io, int fd, uint64_t offset, size_t size);

/* To be called for each WAL frame that is read. Without brief pauses, the scheduler lets a request that wakes on the
 * same core wait for the checkpoint's whole time slice. */
void pace_read(const write_pace *p, pace_state *s);

#endif
