/* Is a file a whole, sound SQLite database? Nothing is written; the file may be hostile. Synchronous, of bounded
 * memory. */
#ifndef RQ_BACKUP_DATABASE_CHECK_H
#define RQ_BACKUP_DATABASE_CHECK_H

#include <stdatomic.h>
#include <stdint.h>

#include "base/bytes.h"
#include "base/err.h"

enum { DATABASE_MISSING_BYTES = 128 };

typedef struct database_facts {
        char missing[DATABASE_MISSING_BYTES]; /* of an extension: so not all could be checked; "": nothing */
        uint32_t tables;                      /* of the user */
        bool has_tables;                      /* also of SQLite or rq */
        bool has_foreign_keys;                /* a table declares one */
} database_facts;

/* For whoever restores a file that has foreign keys into a new cluster. */
#define DATABASE_KEYS_ADVICE                                                                                           \
        "A full backup does not record whether foreign keys are enforced. Unless the nodes start with -fk, run rqctl " \
        "foreign-keys on before clients write"

/* stop: true ends it soon with RQ_ECANCELED; or NULL. Errors, with a cause for people appended to *problem:
 * RQ_ECORRUPT, RQ_EIO, RQ_ENOMEM. */
rq_err database_check(const char *path, const atomic_bool *stop, database_facts *ret_facts, rq_buf *problem);

#endif
