/* The note that the past was to be forgotten at an entry. It is durable before that entry counts as applied, so that a
 * start can finish what a kill has cut short. */
#ifndef RQ_STORE_FORGOTTEN_H
#define RQ_STORE_FORGOTTEN_H

#include <stdint.h>

#include "base/err.h"
#include "disk/files_io.h"

typedef struct forgotten {
        uint64_t index;   /* of the last such entry; 0: there was none */
        uint64_t wall_us; /* when this node applied it */
} forgotten;

/* Errors: RQ_ENOSPC, RQ_EIO. */
rq_err forgotten_write(const files_io *io, int folder_fd, const forgotten *note);
forgotten forgotten_read(const files_io *io, int folder_fd);

/* The later of two such times. One in the future is from a wrong clock, and must not hide the times that follow it. */
uint64_t forgotten_latest_us(uint64_t a_us, uint64_t b_us);

#endif
