/* A queue of whole records that overflows into an unlinked file. Nothing in it is needed after a restart, because the
 * log keeps the records too. One thread at a time. */
#ifndef RQ_STORE_SPOOL_H
#define RQ_STORE_SPOOL_H

#include <stdbool.h>

#include "disk/files_io.h"

enum {
        SPOOL_BLOCK_BYTES      = 1024 * 1024,      /* so much stays in memory */
        SPOOL_MEMORY_BYTES_MAX = 32 * 1024 * 1024, /* while the file cannot be written */
};

typedef struct spool spool;

/* The file is made in folder_fd when it is first needed. NULL: out of memory. */
spool *spool_new(const files_io *io, int folder_fd);
spool *spool_free(spool *s); /* accepts NULL */

/* The caller appends whole records here, and then calls spool_settle(). */
rq_buf *spool_tail(spool *s);
/* Errors: those of the file, once memory holds more than its limit. */
rq_err spool_settle(spool *s);

bool spool_is_empty(const spool *s);
/* Moves the oldest block of records into an empty buffer. Errors: RQ_EIO, RQ_ECORRUPT, RQ_ENOMEM. */
rq_err spool_take_records(spool *s, rq_buf *ret_records);

#endif
