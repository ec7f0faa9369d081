/* Objects with a name in a store: a folder, S3 and what speaks like it, Google Cloud Storage. Knows nothing of
 * databases.
 *
 * Calls block, so they are for a worker thread; one store is used by one thread at a time. Each call tries again by
 * itself after what may pass (a broken connection, an answer that says "later"), with growing pauses, and gives up on a
 * connection that is silent. Memory: up to 32 MiB a store, at any size of an object (scratch_dir).
 *
 * Errors of all calls, with one line in *problem that names the place, the cause and, where there is one, the remedy
 * (a NUL follows its bytes):
 *   RQ_ENOENT    no such object, bucket or folder
 *   RQ_EACCES    credentials refused, expired, or not allowed to do this
 *   RQ_ETIMEOUT  nobody answered in time
 *   RQ_EIO       the store or the way to it failed, also when asked again
 *   RQ_ETLS      its certificate isn't trusted
 *   RQ_ENOSPC    the store is full
 *   RQ_ECONFIG   the place can't be one
 *   RQ_ECORRUPT  came or arrived otherwise than sent
 *   RQ_ECANCELED object_store_cancel()
 *   RQ_ENOMEM    *problem may be empty
 *
 * A key is any text up to 1024 bytes; in a folder it is a path below it, so no part between slashes is empty, "." or
 * "..". */
#ifndef RQ_BACKUP_OBJECT_STORE_H
#define RQ_BACKUP_OBJECT_STORE_H

#include <stdbool.h>

#include "base/bytes.h"
#include "base/err.h"

typedef enum object_kind { OBJECT_FILE, OBJECT_S3, OBJECT_GCS } object_kind;

/* Where objects are. NULL: not given. */
typedef struct object_place {
        object_kind kind;
        char *dir;               /* file: absolute */
        char *bucket;            /* S3, GCS */
        char *endpoint;          /* S3, GCS: with or without "https://"; NULL: the one of Amazon, of Google */
        char *region;            /* S3 */
        char *access_key_id;     /* S3: both or none of the two; none: looked for elsewhere (credentials.h) */
        char *secret_access_key;
        char *credentials_path;  /* GCS: the file of a service account */
        char *ca_file;           /* S3, GCS: who vouches for the server, instead of the system's */
        char *scratch_dir;       /* S3: where parts wait that are too large for memory; NULL: in memory all the same */
        bool force_path_style;   /* S3: the bucket is part of the path, not of the host's name */
        struct store_notes *notes; /* S3, GCS: shared by the stores that are opened with it; NULL: each has its own */
} object_place;

/* Frees the texts, and leaves no secret in memory. */
void object_place_done(object_place *place);

/* In words, that a request to this place gets no further, while it is still tried; "": none, or not for long. From any
 * thread. */
const char *object_place_silence(const object_place *place);

enum { OBJECT_OWNER_BYTES = 40 };

typedef enum object_keys { OBJECT_KEYS_UNKNOWN, OBJECT_KEYS_ON, OBJECT_KEYS_OFF } object_keys;

typedef struct object_meta {
        uint64_t size;           /* when an object is put: the most bytes that it will have, about; 0: not known */
        int64_t modified_ms;     /* Unix time; not used when an object is put */
        bool has_id;
        uint64_t id;             /* kept with the object, where rqlite keeps it: the index of a backup */
        char owner[OBJECT_OWNER_BYTES]; /* likewise, with an id: letters, digits and '-'; "": none is known */
        uint32_t timeline;       /* likewise: rises when the owner's ids fall, as after a rollback of its directory */
        object_keys keys;        /* likewise: whether the default database enforced foreign keys */
} object_meta;

static inline uint64_t object_modified_us(const object_meta *meta) {
        return meta->modified_ms > 0 ? (uint64_t) meta->modified_ms * 1000 : 0;
}

typedef struct object_store object_store;
typedef struct object_put object_put;

/* Copies what it needs of place. Asks no server. */
rq_err object_store_open(const object_place *place, object_store **ret_store, rq_buf *problem);
object_store *object_store_free(object_store *store);

/* From any thread: the call under way ends soon with RQ_ECANCELED, and each later one at once. */
void object_store_cancel(object_store *store);

/* Upload in pieces of any size: the object is there whole after object_put_finish(), or not at all; one that was there
 * stays until then. meta may be NULL. The put borrows the store. */
rq_err object_put_begin(object_store *store, const char *key, const object_meta *meta, object_put **ret_put,
                        rq_buf *problem);
rq_err object_put_piece(object_put *put, rq_bytes piece, rq_buf *problem);
rq_err object_put_finish(object_put *put, rq_buf *problem);
object_put *object_put_free(object_put *put); /* without finish: given up, nothing stays */

/* Gives the object's bytes to on_piece, in order; goes on where it was after a broken connection, and never mixes two
 * versions of an object. An error of on_piece ends it and is returned; *problem is then on_piece's to write.
 * ret_meta may be NULL; it is set before the first piece. */
typedef rq_err object_piece_fn(void *arg, rq_bytes piece);
rq_err object_get(object_store *store, const char *key, object_meta *ret_meta, object_piece_fn *on_piece, void *arg,
                  rq_buf *problem);

rq_err object_head(object_store *store, const char *key, object_meta *ret_meta, rq_buf *problem);

/* All objects whose key begins with prefix, by key (as bytes). Their id and owner aren't known (has_id is false):
 * object_head() tells them. on_object may use the store. */
typedef rq_err object_found_fn(void *arg, const char *key, const object_meta *meta);
rq_err object_list(object_store *store, const char *prefix, object_found_fn *on_object, void *arg, rq_buf *problem);

/* It is no error if it isn't there. */
rq_err object_delete(object_store *store, const char *key, rq_buf *problem);

/* What an operator should know of the place itself: that it keeps each object that was replaced or deleted, for ever.
 * Appends a line feed and a line, or nothing: all is well, or the credentials may not look. Errors: RQ_ENOMEM. */
rq_err object_store_advice(object_store *store, rq_buf *line);

/* "s3://bucket/key", "http://host:9000/bucket/key", "gs://bucket/key", "dir:/folder, file:key": rqlite's words for it.
 * Appends. Errors: RQ_ENOMEM. */
rq_err object_place_text(const object_place *place, const char *key, rq_buf *text);

#endif
