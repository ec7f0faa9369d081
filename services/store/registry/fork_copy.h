/* Makes the directory of a fork from a read snapshot of its source. Synchronous; any thread. */
#ifndef RQ_STORE_FORK_COPY_H
#define RQ_STORE_FORK_COPY_H

#include <sqlite3.h>
#include <stdatomic.h>

#include "core/store_state.h"
#include "disk/files_io.h"

typedef struct fork_copy {
        const files_io *io;
        int databases_fd;
        const char *databases_path;
        sqlite3 *snapshot;       /* with an open transaction */
        store_state source;      /* what the snapshot sees. Its index is the fork's number */
        store_settings settings; /* the source's */
        const atomic_bool *stop;
} fork_copy;

/* The directory gets its name last, so it is complete if it exists. It is durable on return. After an error the call
 * may be repeated. Errors: RQ_ECANCELED (*stop), RQ_ENOSPC, RQ_EIO, RQ_ENOMEM, RQ_ECORRUPT. */
rq_err fork_copy_run(const fork_copy *copy);

#endif
