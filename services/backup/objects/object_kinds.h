/* Private to this folder: what each kind of store does for object_store.c. */
#ifndef RQ_BACKUP_OBJECT_KINDS_H
#define RQ_BACKUP_OBJECT_KINDS_H

#include <stdatomic.h>

#include "objects/object_store.h"

/* As in object_store.h; keys are checked, and nothing is asked of a cancelled store. */
typedef struct object_functions {
        object_store *(*free)(object_store *store);
        rq_err (*put_begin)(object_store *store, const char *key, const object_meta *meta, object_put **ret_put,
                            rq_buf *problem);
        rq_err (*put_piece)(object_put *put, rq_bytes piece, rq_buf *problem);
        rq_err (*put_finish)(object_put *put, rq_buf *problem);
        object_put *(*put_free)(object_put *put);
        rq_err (*get)(object_store *store, const char *key, object_meta *ret_meta, object_piece_fn *on_piece, void *arg,
                      rq_buf *problem);
        rq_err (*head)(object_store *store, const char *key, object_meta *ret_meta, rq_buf *problem);
        rq_err (*list)(object_store *store, const char *prefix, object_found_fn *on_object, void *arg, rq_buf *problem);
        rq_err (*delete)(object_store *store, const char *key, rq_buf *problem);
        bool (*keeps_versions)(object_store *store); /* for ever; false: also if it can't be known. NULL: none does */
} object_functions;

/* The first member of what a kind allocates. */
struct object_store {
        const object_functions *functions;
        atomic_bool cancelled;
};

struct object_put {
        object_store *store;
        bool finished; /* tried, whatever came of it */
};

/* Takes text as the owner if it is a valid one. Otherwise the owner is unknown. */
void object_set_owner(object_meta *meta, const char *text);
/* text: decimal, or NULL for timeline 0, which is not stored. */
void object_set_timeline(object_meta *meta, const char *text);
/* The text is "on" or "off". NULL: the setting is unknown, which is not stored. */
void object_set_keys(object_meta *meta, const char *text);
const char *object_keys_text(const object_meta *meta);

/* The one line that the caller shows; comes to the error itself. */
#define object_complain(problem, error, ...) (rq_buf_printf(problem, __VA_ARGS__) < 0 ? RQ_ENOMEM : (error))

/* Errors: RQ_ENOMEM; the copy is then to be ended, too. */
rq_err object_place_copy(object_place *copy, const object_place *place);

rq_err file_store_open(const object_place *place, object_store **ret_store, rq_buf *problem);

rq_err s3_store_open(const object_place *place, object_store **ret_store, rq_buf *problem);
rq_err gcs_store_open(const object_place *place, object_store **ret_store, rq_buf *problem);

#endif
