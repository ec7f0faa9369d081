/* An object of a store becomes a database file: fetched, decrypted, unpacked, checked. Synchronous, for a worker
 * thread; object_store_cancel() ends it. Memory doesn't grow with the size. */
#ifndef RQ_BACKUP_FETCH_H
#define RQ_BACKUP_FETCH_H

#include <stdatomic.h>

#include "full/database_check.h"
#include "full/database_names.h"
#include "full/unpack.h"
#include "objects/object_store.h"

typedef struct fetch_source {
        const object_place *place;
        object_store *store;       /* opened for that place */
        const char *key;
        const char *key_file;      /* of an encrypted one; NULL: none */
        atomic_uint_fast64_t *came; /* counts the bytes as they come; or NULL */
        bool scratch;              /* the file is deleted soon: it needn't be durable (unpack.h) */
        bool allows_partial;       /* an archive may say that a database was not backed up */
        const char *only_database; /* the others of an archive may be unusable; or NULL */
} fetch_source;

typedef struct fetched {
        object_meta meta;
        unpacked content;
        /* tables are those of all databases. needs_keys_choice: not if an archive has the setting. */
        database_facts database;
        database_names names;
        const char *access_notice; /* of restored_access_notice() */
} fetched;

/* Such a backup is older than 0.8, or rqlite's, or has lost its metadata. Enforcing its keys could delete rows or
 * refuse writes, so -fk decides, as it did then. */
static inline bool fetched_lacks_keys_choice(const fetched *f) {
        return f->database.needs_keys_choice && f->meta.keys == OBJECT_KEYS_UNKNOWN;
}

#define DATABASE_KEYS_ADVICE                                                                                           \
        "This backup does not record whether foreign keys were enforced, so they are only if the nodes start with "    \
        "-fk. To enforce them later, run rqctl foreign-keys on"

static inline bool fetched_is_empty(const fetched *f) { return !f->database.has_tables; }

/* Makes the file at path (0600), or replaces it; it is durable on success, and gone on failure. stop: see
 * database_check.h. Errors: those of object_store.h, with a line in *problem that names object, cause and remedy, a NUL
 * behind it. */
rq_err fetch_database(const fetch_source *source, const char *path, const atomic_bool *stop, fetched *ret_fetched,
                      rq_buf *problem);

#endif
