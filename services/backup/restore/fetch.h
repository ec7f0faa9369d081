/* An object of a store becomes a database file: fetched, decrypted, unpacked, checked. Synchronous, for a worker
 * thread; object_store_cancel() ends it. Memory doesn't grow with the size. */
#ifndef RQ_BACKUP_FETCH_H
#define RQ_BACKUP_FETCH_H

#include <stdatomic.h>

#include "objects/object_store.h"
#include "restore/database_check.h"
#include "restore/unpack.h"

typedef struct fetch_source {
        const object_place *place;
        object_store *store;       /* opened for that place */
        const char *key;           /* as the configuration names it: fetch_newest() may find a later one */
        const char *key_file;      /* of an encrypted one; NULL: none */
        atomic_uint_fast64_t *came; /* counts the bytes as they come; or NULL */
        bool scratch;              /* the file is deleted soon: it needn't be durable (unpack.h) */
} fetch_source;

typedef struct fetched {
        object_meta meta;
        unpacked content;
        database_facts database; /* tables are those of all databases; has_foreign_keys is the default one's */
        size_t named_count;      /* of the databases in an archive (archive.h) */
} fetched;

/* Which object is the newest: that of the name itself, or one with a time stamp before its last part, such as
 * 20260131120000_db.sqlite. *ret_key is the caller's to free(). Errors: those of object_store.h; RQ_ENOENT: none. */
rq_err fetch_newest(const fetch_source *source, char **ret_key, rq_buf *problem);

/* Makes the file at path (0600), or replaces it; it is durable on success, and gone on failure. stop: see
 * database_check.h. Errors: those of object_store.h, with a line in *problem that names object, cause and remedy, a NUL
 * behind it. */
rq_err fetch_database(const fetch_source *source, const char *path, const atomic_bool *stop, fetched *ret_fetched,
                      rq_buf *problem);

#endif
