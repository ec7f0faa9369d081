/* The thread that speaks with the object store: one job at a time. All calls are the loop's; none waits, but for
 * transfer_free(). */
#ifndef RQ_BACKUP_TRANSFER_H
#define RQ_BACKUP_TRANSFER_H

#include <stdbool.h>

#include "base/bytes.h"
#include "config/backup_file.h"
#include "full/content_digest.h"
#include "loop/loop.h"

typedef struct transfer transfer;

typedef enum transfer_kind {
        TRANSFER_LOOK,   /* what is the newest backup there? */
        TRANSFER_UPLOAD, /* of the bytes that are fed */
} transfer_kind;

enum { TRANSFER_PROBLEM_BYTES = 600, TRANSFER_NAME_BYTES = 1025 };

typedef struct transfer_job {
        transfer_kind kind;
        char cluster[OBJECT_OWNER_BYTES];      /* whose backup it is, or is looked for; "": not known */
        /* UPLOAD: */
        uint64_t id;                           /* of the backup */
        uint64_t index;                        /* of the copy: no earlier backup of this cluster has an id above it */
        uint64_t bytes;                        /* of the database, about */
        object_keys keys;                      /* read after the copy began; a later switch causes another backup */
        bool forced;                           /* goes on if another cluster's backup can't be kept */
        bool is_partial;                       /* it has a name of its own, and replaces no whole backup */
} transfer_job;

typedef struct transfer_result {
        transfer_kind kind;
        rq_err err;                            /* RQ_OK: LOOK: there is one; LOOK, RQ_ENOENT: none */
        char problem[TRANSFER_PROBLEM_BYTES];  /* with another error */
        bool has_id;                           /* LOOK */
        uint64_t id;                           /* of the newest one */
        uint32_t timeline;                     /* LOOK */
        uint64_t modified_wall_us;             /* LOOK */
        char owner[OBJECT_OWNER_BYTES];        /* LOOK: the cluster that made it; "": it doesn't say */
        bool is_others;                        /* LOOK: that is another one */
        uint64_t bytes;                        /* UPLOAD: of the object */
        char name[TRANSFER_NAME_BYTES];        /* of the object */
        char kept[TRANSFER_NAME_BYTES];        /* UPLOAD: the copy of another cluster's backup (kept.h); "": none */
        uint8_t digest[CONTENT_DIGEST_BYTES]; /* UPLOAD: of the bytes that were fed */
} transfer_result;

/* config: borrowed. wake is signalled when transfer_taken() or transfer_ended() has news. */
rq_err transfer_new(const backup_config *config, rq_wake *wake, transfer **ret_transfer);
transfer *transfer_free(transfer *t);

/* From here on bytes are taken for an upload that begins later. */
void transfer_prepare(transfer *t);
/* Copies the bytes. Errors: RQ_ENOMEM. */
rq_err transfer_feed(transfer *t, rq_bytes bytes);
void transfer_feed_end(transfer *t, rq_err end);   /* below 0: they aren't whole, and nothing is to come of them */

/* The last job has ended. An upload comes after a look, and knows what that has found. */
void transfer_begin(transfer *t, const transfer_job *job);
void transfer_cancel(transfer *t); /* the job ends soon, with RQ_ECANCELED */
bool transfer_ended(transfer *t, transfer_result *ret_result); /* once for each job */

uint64_t transfer_taken(transfer *t);      /* bytes that were fed and aren't needed any more, since the last call */
uint64_t transfer_sent(const transfer *t); /* so far, by the upload under way, as they leave */

#endif
