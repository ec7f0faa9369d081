/* Records gather and become segments: when there are enough, or some time after the first, and no sooner than the one
 * before is stored, so a slow object store gets fewer and larger ones. Belongs to the loop's thread. */
#ifndef RQ_BACKUP_SEGMENT_UPLOAD_H
#define RQ_BACKUP_SEGMENT_UPLOAD_H

#include "chain/chain_id.h"
#include "objects/worker.h"

typedef struct segment_upload segment_upload;

typedef struct segment_upload_options {
        rq_loop *loop;
        worker *worker;
        const char *key; /* outlives it */
        /* All up to this entry is stored, and so many bytes of records that were taken since begin(); or it isn't, for
         * a reason: then nothing more is, until begin(). */
        void (*on_stored)(void *arg, uint64_t index, uint64_t clock_us, uint64_t taken_bytes);
        void (*on_failed)(void *arg, const char *why);
        void *arg;
} segment_upload_options;

rq_err segment_upload_new(const segment_upload_options *options, segment_upload **ret_upload);
segment_upload *segment_upload_free(segment_upload *s); /* after its worker */

/* Behind this entry; chain: copied. Drops the entries gathered so far. */
void segment_upload_begin(segment_upload *s, const chain_id *chain, uint64_t index, uint64_t term);
void segment_upload_stop(segment_upload *s);
/* Errors: RQ_EPROTO: they don't follow; RQ_ENOMEM. */
rq_err segment_upload_add(segment_upload *s, uint64_t first_index, rq_bytes records);

#endif
