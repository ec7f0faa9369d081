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
        bool needs_keys_choice;               /* a foreign key has an action, or cannot work */
} database_facts;

/* stop: true ends it soon with RQ_ECANCELED; or NULL. Errors, with a cause for people appended to *problem:
 * RQ_ECORRUPT, RQ_EIO, RQ_ENOMEM. */
rq_err database_check(const char *path, const atomic_bool *stop, database_facts *ret_facts, rq_buf *problem);

#endif
