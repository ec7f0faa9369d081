/* A set of images as one sequence of bytes, in which it travels to another node (docs/internals/wire.md). Pure.
 *
 *   offer   0 magic "RQIMGSET"   8 the default database's state
 *   part    a chunk with the header, then the chunks of its content. The catalog is the last part
 *   header  0 u32 kind (1 image, 2 catalog)   4 u32 0   8 u64 number of the database   16 u64 bytes of the content
 *          24 of an image: its state
 * All little-endian. */
#ifndef RQ_STORE_SET_FORMAT_H
#define RQ_STORE_SET_FORMAT_H

#include <stdbool.h>

#include "base/bytes.h"
#include "base/err.h"

#define SET_OFFER_MAGIC "RQIMGSET"

enum { SET_OFFER_MAGIC_BYTES = 8, SET_HEADER_BYTES = 24, SET_PART_IMAGE = 1, SET_PART_CATALOG = 2 };

typedef struct set_header {
        bool is_catalog;
        uint64_t database, bytes;
        rq_bytes state; /* borrowed */
} set_header;

/* Whether the offer is that of a set. If so, *offer is left with the state. */
static inline bool set_offer_unwrap(rq_bytes *offer) {
        if (offer->size < SET_OFFER_MAGIC_BYTES || memcmp(offer->data, SET_OFFER_MAGIC, SET_OFFER_MAGIC_BYTES) != 0)
                return false;
        *offer = rq_bytes_of(offer->data + SET_OFFER_MAGIC_BYTES, offer->size - SET_OFFER_MAGIC_BYTES);
        return true;
}

/* Appends it. Errors: RQ_ENOMEM. */
static inline rq_err set_header_encode(const set_header *header, rq_buf *out) {
        uint8_t fixed[SET_HEADER_BYTES];
        rq_put_u64(fixed, header->is_catalog ? SET_PART_CATALOG : SET_PART_IMAGE);
        rq_put_u64(fixed + 8, header->database);
        rq_put_u64(fixed + 16, header->bytes);
        const rq_err r = rq_buf_append(out, fixed, sizeof fixed);
        return r < 0 ? r : rq_buf_append_bytes(out, header->state);
}

static inline bool set_header_decode(rq_bytes chunk, set_header *ret_header) {
        if (chunk.size < SET_HEADER_BYTES)
                return false;
        const uint64_t kind = rq_get_u64(chunk.data);
        *ret_header = (set_header) {
                .is_catalog = kind == SET_PART_CATALOG, .database = rq_get_u64(chunk.data + 8),
                .bytes = rq_get_u64(chunk.data + 16),
                .state = rq_bytes_of(chunk.data + SET_HEADER_BYTES, chunk.size - SET_HEADER_BYTES),
        };
        return (kind == SET_PART_IMAGE || kind == SET_PART_CATALOG) && ret_header->bytes > 0;
}

#endif
