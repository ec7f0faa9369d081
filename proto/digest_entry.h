/* Body of a log record of kind DIGEST: each store digests this piece of its content, as it is right behind
 * this entry, and the nodes compare (docs/internals/repair.md#comparison). It changes nothing, and a build that
 * doesn't know it passes over it.
 *
 *   0  u32 version, 1      4  u32 rows, at most      8  u32 bytes, at most
 *  12  position to begin at: bytes that only stores read (compare/content_digest.h)
 *
 * Version 2 is for a comparison that somebody waits for: a piece ends with its table, so that its digest is that of
 * one table. It has u64 tag, not 0, before the position: which comparison it belongs to. */
#ifndef RQ_PROTO_DIGEST_ENTRY_H
#define RQ_PROTO_DIGEST_ENTRY_H

#include "base/bytes.h"
#include "base/err.h"

enum {
        DIGEST_ENTRY_HEAD_BYTES = 12,
        DIGEST_ENTRY_VERSION = 1,
        DIGEST_ENTRY_TAGGED = 2,
        DIGEST_POSITION_BYTES_MAX = 64 * 1024,
};

typedef struct digest_entry {
        uint32_t rows_max, bytes_max; /* not 0 */
        uint64_t tag;                 /* 0: version 1 */
        rq_bytes position;            /* borrowed */
} digest_entry;

/* Errors: RQ_ENOMEM. */
rq_err digest_entry_encode(const digest_entry *entry, rq_buf *ret_body);
/* Errors: RQ_EPROTO, RQ_EVERSION: nothing is digested. */
rq_err digest_entry_decode(rq_bytes body, digest_entry *ret_entry);

#endif
