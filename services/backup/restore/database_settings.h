/* What a backup keeps of a named database apart from its file, and which database a restore to one file takes. */
#ifndef RQ_BACKUP_DATABASE_SETTINGS_H
#define RQ_BACKUP_DATABASE_SETTINGS_H

#include "catalog.h"

typedef struct database_settings {
        char name[DATABASE_NAME_BYTES_MAX + 1];
        bool foreign_keys;
        uint64_t size_limit;
} database_settings;

/* Reads whether they are enforced from the result of COPY_FOREIGN_KEYS. Errors: RQ_EPROTO. */
rq_err database_settings_read_keys(database_settings *settings, rq_bytes report);

/* Chooses among the named databases of a backup. wanted: the value of --database, or NULL. *ret_position is count for
 * the default database. Errors, with a sentence: RQ_ENOENT, RQ_ECONFIG (there are several, and none is named). */
rq_err database_settings_choose(const database_settings *all, size_t count, const char *wanted, size_t *ret_position,
                                rq_buf *problem);

#endif
