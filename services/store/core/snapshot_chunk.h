/* A piece of a database on its way to another node, as the store's threads queue it. Unpacked it
 * has SNAPSHOT_CHUNK_BYTES; the last one has fewer. */
#ifndef RQ_STORE_SNAPSHOT_CHUNK_H
#define RQ_STORE_SNAPSHOT_CHUNK_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include "base/bytes.h"
#include "base/checksum.h"

enum {
        SNAPSHOT_CHUNK_BYTES  = 256 * 1024,
        /* How much may be unacknowledged on the whole way from store to store. */
        SNAPSHOT_WINDOW_BYTES = 8 * 1024 * 1024,
};

typedef struct snapshot_chunk {
        struct snapshot_chunk *next;
        uint64_t offset;     /* in the database file */
        uint32_t raw_bytes;  /* unpacked */
        uint32_t crc;        /* CRC-32C of the unpacked bytes */
        bool packed;         /* by zstd */
        size_t size;         /* of data */
        uint8_t data[];
} snapshot_chunk;

/* An unpacked chunk with a copy of data; free() ends it. NULL: no memory. */
static inline snapshot_chunk *snapshot_chunk_of(uint64_t offset, rq_bytes data) {
        snapshot_chunk *c = malloc(sizeof *c + data.size);
        if (c == NULL)
                return NULL;
        *c = (snapshot_chunk) { .offset = offset, .raw_bytes = (uint32_t) data.size,
                                .crc = rq_crc32c(0, data.data, data.size), .size = data.size };
        memcpy(c->data, data.data, data.size);
        return c;
}

#endif
