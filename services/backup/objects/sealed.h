/* Objects that are encrypted on their way to a store, and decrypted on their way back, if there is a key. Otherwise as
 * object_store.h says. */
#ifndef RQ_BACKUP_SEALED_H
#define RQ_BACKUP_SEALED_H

#include "objects/encryption.h"

/* key: NULL: as they are; else it is copied. */
typedef struct sealed_put sealed_put;
rq_err sealed_put_begin(object_store *store, const encryption_key *key, const char *name, const object_meta *meta,
                        sealed_put **ret_put, rq_buf *problem);
rq_err sealed_put_piece(sealed_put *p, rq_bytes piece, rq_buf *problem);
rq_err sealed_put_finish(sealed_put *p, rq_buf *problem);
sealed_put *sealed_put_free(sealed_put *p);
uint64_t sealed_put_bytes(const sealed_put *p); /* that the store was given */

/* With a key, nothing is taken that anybody could have put there. key_file: NULL: none; is read only if the object
 * wants it. on_piece: its error ends it. Appends a fault of the content to *cause, and the store's words to *problem.
 * Errors: those of object_get() and opener_piece(); RQ_EACCES: the object is encrypted and there is no key, or the
 * other way round. */
rq_err sealed_get(object_store *store, const char *key_file, const char *name, object_meta *ret_meta,
                  object_piece_fn *on_piece, void *arg, rq_buf *cause, rq_buf *problem);

#endif
