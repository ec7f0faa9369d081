/* Writes a snapshot as a whole store directory, incoming/ (disk/incoming.h). The snapshot is a set of images in the
 * form of core/set_format.h, or a single image that is to replace a store with a catalog. One thread at a time. */
#ifndef RQ_STORE_SET_STAGING_H
#define RQ_STORE_SET_STAGING_H

#include "disk/state_file.h"

typedef struct set_staging set_staging;

typedef struct set_staging_options {
        const files_io *io;
        int folder_fd;
        bool is_set;
        uint64_t index, term;    /* of a set: its floor */
        state_file state;        /* of the default database, as announced */
        store_settings settings; /* this node's, which the default database keeps */
} set_staging_options;

/* Touches no file. Errors: RQ_ENOMEM. */
rq_err set_staging_new(const set_staging_options *options, set_staging **ret_staging);
set_staging *set_staging_free(set_staging *s); /* leaves the files; accepts NULL */

/* Takes the next chunk, unpacked. *ret_is_complete: it was the last one, and everything is checked and durable.
 * Errors, after which nothing more may be put: RQ_EPROTO (the parts are no valid set), RQ_ECORRUPT (an image is no
 * database), RQ_EDIVERGED (or not the announced one), RQ_ENOSPC, RQ_EIO, RQ_ENOMEM. */
rq_err set_staging_put(set_staging *s, rq_bytes chunk, bool *ret_is_complete);

#endif
