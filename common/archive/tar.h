/* The header of a regular file in a ustar archive. */
#ifndef RQ_ARCHIVE_TAR_H
#define RQ_ARCHIVE_TAR_H

#include <stdbool.h>

#include "base/bytes.h"

enum { TAR_BLOCK_BYTES = 512, TAR_END_BYTES = 2 * TAR_BLOCK_BYTES, TAR_NAME_BYTES = 100 };

typedef struct tar_header {
        char name[TAR_NAME_BYTES + 1];
        uint64_t bytes;
} tar_header;

/* The number of zeros that follow a file of this size. */
static inline size_t tar_padding(uint64_t bytes) { return (size_t) (-bytes % TAR_BLOCK_BYTES); }

/* Errors: RQ_ENOMEM. */
rq_err tar_header_append(const tar_header *header, rq_buf *out);
/* False: its checksum is wrong. */
bool tar_header_read(const uint8_t block[static TAR_BLOCK_BYTES], tar_header *ret_header);

#endif
