/* Checks the databases of a restored base copy. A node copies pages as they are, so its checksums don't reveal damage
 * that was already on the node's disk. Blocks. */
#ifndef RQ_BACKUP_BASE_CHECK_H
#define RQ_BACKUP_BASE_CHECK_H

#include <stdatomic.h>

#include "catalog.h"

typedef struct base_check_options {
        bool verifies;           /* a full check of every database, not a quick one of those that will be live */
        const char *database;    /* only this one is needed; NULL: all are */
        const atomic_bool *stop; /* with verifies: as for database_check() */
} base_check_options;

/* base_index: of the copy. catalog: as of the restore point.
 * Errors, with a sentence that names the database: RQ_ECORRUPT, RQ_EIO, RQ_ENOMEM, RQ_ECANCELED. */
rq_err base_check(const char *data_dir, uint64_t base_index, const database_catalog *catalog,
                  const base_check_options *options, rq_buf *problem);

#endif
