/* Facts about a store beyond its configuration: those learnt from its answers, so that no request has to fail for it
 * again, and whether it is silent. Shared by all that speak with this place, from any thread; gone with the last of
 * them. */
#ifndef RQ_BACKUP_STORE_NOTES_H
#define RQ_BACKUP_STORE_NOTES_H

#include <stdatomic.h>
#include <stdint.h>

/* How an S3 store knows that a body came whole. */
typedef enum s3_digest {
        S3_DIGEST_OPEN,   /* the quicker one, which is found out with the first large body */
        S3_DIGEST_SHA256,
        S3_DIGEST_MD5,
} s3_digest;

typedef struct store_notes {
        atomic_uint users;
        _Atomic s3_digest digest;
        atomic_uint silent_requests; /* that have got no further for STORE_SILENT_US */
} store_notes;

enum { STORE_SILENT_US = 45 * 1000 * 1000 };

store_notes *store_notes_new(void); /* NULL: no memory */
store_notes *store_notes_share(store_notes *notes);
store_notes *store_notes_leave(store_notes *notes); /* takes NULL, too; returns it */

#endif
