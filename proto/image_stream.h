/* A database file in pieces: what a base copy of the continuous backup has behind its header
 * (docs/internals/disk-format-backup.md), and what "rq-store restore" reads.
 *
 *   u32 s, u32 flags (1: it begins a set), s bytes: the file's state (docs/internals/disk-format-store.md)
 *   pieces, ascending and without a hole, up to the bytes that the state names:
 *     0 u64 offset   8 u32 bytes unpacked, 1 to 262144   12 u32 CRC-32C of them
 *    16 u32 flags (1: packed by zstd)   20 u32 n   24 n bytes
 *
 * A set (docs/internals/databases.md) continues after the default database with one part for each named database, by
 * rising number, and one for the catalog. Its last 8 bytes are its *ceiling*: the highest index of any part.
 *     0 u64 number of the database; 0: the catalog   8 u64 bytes of the catalog file, else 0
 *    16 u32 CRC-32C of these   20 the state and pieces of the database, or the pieces of the catalog file
 * All little-endian. */
#ifndef RQ_PROTO_IMAGE_STREAM_H
#define RQ_PROTO_IMAGE_STREAM_H

#include <stdbool.h>

#include "base/bytes.h"
#include "base/checksum.h"

enum {
        IMAGE_STATE_HEAD_BYTES  = 8,
        IMAGE_STATE_BYTES_MAX   = 1024 * 1024,
        IMAGE_PIECE_HEAD_BYTES  = 24,
        IMAGE_PIECE_BYTES_MAX   = 256 * 1024, /* unpacked, and packed */
        IMAGE_PIECE_PACKED      = 1,
        IMAGE_BEGINS_SET        = 1,
        IMAGE_PART_HEAD_BYTES   = 20,
        IMAGE_CEILING_BYTES     = 8,
};

typedef struct image_part { uint64_t database, catalog_bytes; } image_part;

static inline void image_part_encode(uint8_t out[static IMAGE_PART_HEAD_BYTES], const image_part *part) {
        rq_put_u64(out, part->database);
        rq_put_u64(out + 8, part->catalog_bytes);
        rq_put_u32(out + 16, rq_crc32c(0, out, 16));
}

/* False: it is damaged. */
static inline bool image_part_decode(const uint8_t in[static IMAGE_PART_HEAD_BYTES], image_part *ret_part) {
        *ret_part = (image_part) { .database = rq_get_u64(in), .catalog_bytes = rq_get_u64(in + 8) };
        return rq_get_u32(in + 16) == rq_crc32c(0, in, 16);
}

typedef struct image_piece {
        uint64_t offset;
        uint32_t raw_bytes, crc, size;
        bool packed;
} image_piece;

static inline void image_piece_encode(uint8_t out[static IMAGE_PIECE_HEAD_BYTES], const image_piece *piece) {
        rq_put_u64(out, piece->offset);
        rq_put_u32(out + 8, piece->raw_bytes);
        rq_put_u32(out + 12, piece->crc);
        rq_put_u32(out + 16, piece->packed ? IMAGE_PIECE_PACKED : 0);
        rq_put_u32(out + 20, piece->size);
}

/* False: no such piece. */
static inline bool image_piece_decode(const uint8_t in[static IMAGE_PIECE_HEAD_BYTES], image_piece *ret_piece) {
        *ret_piece = (image_piece) { .offset = rq_get_u64(in), .raw_bytes = rq_get_u32(in + 8),
                                     .crc = rq_get_u32(in + 12), .packed = rq_get_u32(in + 16) == IMAGE_PIECE_PACKED,
                                     .size = rq_get_u32(in + 20) };
        return rq_get_u32(in + 16) <= IMAGE_PIECE_PACKED && ret_piece->raw_bytes > 0 && ret_piece->size > 0 &&
               ret_piece->raw_bytes <= IMAGE_PIECE_BYTES_MAX &&
               (ret_piece->packed ? ret_piece->size < ret_piece->raw_bytes : ret_piece->size == ret_piece->raw_bytes);
}

#endif
