/* The digest by which a backup's content is known: BLAKE2b of the database file, 32 bytes, as "b2sum -l 256" prints it.
 * Much quicker than SHA-256 where the processor has no instructions for that, and every byte of an upload passes it. */
#ifndef RQ_BACKUP_CONTENT_DIGEST_H
#define RQ_BACKUP_CONTENT_DIGEST_H

#include "base/bytes.h"

enum { CONTENT_DIGEST_BYTES = 32 };

typedef struct content_digest content_digest;

content_digest *content_digest_new(void); /* NULL: no memory */
content_digest *content_digest_free(content_digest *d);
void content_digest_add(content_digest *d, rq_bytes bytes);
void content_digest_end(content_digest *d, uint8_t ret_digest[static CONTENT_DIGEST_BYTES]);

#endif
