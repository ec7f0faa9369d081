/* Empty segments, made ahead of time. They are allocated and filled with zeros, for two reasons: an
 * fdatasync that changes no metadata is cheaper, and a full disk is noticed here, not by the log.
 * Dropped segments are used again. A thread of their own makes them, one ahead, or several while
 * the log grows fast; what is too many at rest goes. Where there are no threads (the simulator), the
 * caller makes them. */
#ifndef RQ_CONSENSUS_IO_LOG_SPARE_H
#define RQ_CONSENSUS_IO_LOG_SPARE_H

#include "io/log_io.h"

enum { SPARE_NAME_BYTES = 24 };

typedef struct log_spare log_spare;

/* Adopts spares that are there, and removes half-made ones. segment_bytes: the size of each.
 * Errors: RQ_ENOMEM, RQ_EIO and the like. */
rq_err log_spare_new(const log_io *io, int dir_fd, uint64_t segment_bytes, log_spare **ret_spare);
log_spare *log_spare_free(log_spare *spare); /* accepts NULL; ends the thread */

/* Starts the thread, which sees to it that there is always one. Errors: RQ_ENOMEM. */
rq_err log_spare_start(log_spare *spare);

/* For use without the thread: makes a spare if there is none. Errors: RQ_ENOSPC, RQ_EIO and the
 * like. */
rq_err log_spare_make(log_spare *spare);

/* Takes a ready spare, and returns its name. Waits for the thread for at most wait_ms. Errors:
 * RQ_ENOSPC (the disk is full), RQ_EAGAIN (it is still being made), RQ_EIO. */
rq_err log_spare_take(log_spare *spare, uint32_t wait_ms, char ret_name[static SPARE_NAME_BYTES]);

/* Takes a file that isn't needed any more, and makes it a spare or deletes it. Durable on return.
 * Errors: RQ_EIO and the like. */
rq_err log_spare_recycle(log_spare *spare, const char *name, uint64_t file_bytes);

/* Deletes the spares that may have been segments. The thread makes another one. Errors: RQ_EIO. */
rq_err log_spare_delete_used(log_spare *spare);

bool log_spare_is_name(const char *name);

/* Any thread. */
bool log_spare_is_full(log_spare *spare);     /* there was no space for the last one */
uint32_t log_spare_ready(log_spare *spare);
/* While the store lacks space, the thread keeps only one spare, and briefly leaves the freed space alone. */
void log_spare_yield(log_spare *spare, bool yields);

#endif
