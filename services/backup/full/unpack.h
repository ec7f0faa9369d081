/* The bytes of a backup become a database file or an archive (archive.h): gzip or plain, as its first bytes tell.
 * Any other file is refused at once, before the rest of it comes. Synchronous; holds half a MiB, whatever the size. */
#ifndef RQ_BACKUP_UNPACK_H
#define RQ_BACKUP_UNPACK_H

#include <stdbool.h>
#include <stdint.h>

#include "base/bytes.h"
#include "base/err.h"
#include "full/content_digest.h"

typedef struct unpacked {
        uint64_t bytes;                        /* of the database file */
        bool packed;
        bool sealed;                           /* its writer has noted a digest (seal.h), and it is this one */
        uint8_t digest[CONTENT_DIGEST_BYTES];   /* of these bytes */
} unpacked;

typedef struct unpack unpack;

/* Writes to fd from its beginning; borrowed. Errors: RQ_ENOMEM. */
rq_err unpack_new(int fd, unpack **ret_unpack);
unpack *unpack_free(unpack *u);
/* The file is deleted soon: it leaves a tenth of the disk to the node, and doesn't pile up before it is written. */
void unpack_is_scratch(unpack *u);

/* The next bytes. Errors, with a cause for people appended to *problem: RQ_ECORRUPT (no database, or damaged),
 * RQ_ENOSPC, RQ_EIO, RQ_ENOMEM. */
rq_err unpack_add(unpack *u, rq_bytes piece, rq_buf *problem);

/* That was all. Errors: also RQ_ECORRUPT if it isn't. */
rq_err unpack_end(unpack *u, unpacked *ret_facts, rq_buf *problem);

#endif
