/* The digest that a backup carries, so that it proves itself on any machine: a gzip member without content behind the
 * others, whose comment has it. gunzip passes it by, and so does rqlite. */
#ifndef RQ_BACKUP_SEAL_H
#define RQ_BACKUP_SEAL_H

#include <stdbool.h>
#include <stdint.h>

#include "base/bytes.h"
#include "base/err.h"
#include "full/content_digest.h"

enum { SEAL_COMMENT_BYTES = 11 + 2 * CONTENT_DIGEST_BYTES + 1 };

/* Appends that member to *packed. digest: of the database file, unpacked. Errors: RQ_ENOMEM. */
rq_err seal_append(const uint8_t digest[static CONTENT_DIGEST_BYTES], rq_buf *packed);

/* The comment of any gzip member, with a NUL behind it. False: it is no seal. */
bool seal_read(const char *comment, uint8_t ret_digest[static CONTENT_DIGEST_BYTES]);

#endif
