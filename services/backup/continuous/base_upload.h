/* A base copy on its way from rq-store to the object store: asks for a snapshot, and passes its pieces on as they come.
 * A slow object store slows the snapshot down, nothing else. Belongs to the loop's thread. */
#ifndef RQ_BACKUP_BASE_UPLOAD_H
#define RQ_BACKUP_BASE_UPLOAD_H

#include "chain/chain_names.h"
#include "ipc/ipc_dealer.h"
#include "objects/worker.h"

typedef struct base_upload base_upload;

typedef struct base_upload_options {
        worker *worker;          /* for this alone */
        const char *key;         /* outlives it */
        /* It is there, or (copy NULL) it isn't, for a reason. Not from within a call. */
        void (*on_end)(void *arg, const chain_name *copy, uint64_t bytes, const char *why);
        void *arg;
} base_upload_options;

rq_err base_upload_new(const base_upload_options *options, base_upload **ret_upload);
base_upload *base_upload_free(base_upload *b); /* cancelled, and after its worker */

/* store: connected; chain: copied. The copy is of min_index or later. Errors: those of ipc_dealer_send(). */
rq_err base_upload_begin(base_upload *b, ipc_dealer *store, const chain_id *chain, uint64_t min_index);
/* The size of the named databases, which the object store needs before the first head tells of a set. */
void base_upload_expect(base_upload *b, uint64_t named_bytes);
/* Of the last copy: it can be restored once the log is stored up to this entry. */
uint64_t base_upload_ceiling(const base_upload *b);
bool base_upload_is_active(const base_upload *b);
uint64_t base_upload_index(const base_upload *b); /* where the copy under way stands; 0: not known yet */
void base_upload_progress(const base_upload *b, uint64_t *ret_bytes, uint64_t *ret_stored); /* of the database; or 0 */
void base_upload_cancel(base_upload *b); /* on_end() isn't called */

/* Frames of rq-store. Errors: RQ_EPROTO, RQ_ENOMEM. */
rq_err base_upload_on_head(base_upload *b, const ipc_frame *frame);
rq_err base_upload_on_chunk(base_upload *b, const ipc_frame *frame);
rq_err base_upload_on_failed(base_upload *b, const ipc_frame *frame);
void base_upload_store_down(base_upload *b);

#endif
