#include "chain/base_catalog.h"

#include <zstd.h>

void base_catalog_done(base_catalog *b) {
        rq_buf_done(&b->held);
        rq_buf_done(&b->file);
}

static size_t due_bytes(const base_catalog *b) {
        switch (b->phase) {
        case BASE_AT_HEADER: return BASE_HEADER_BYTES;
        case BASE_AT_STATE: return IMAGE_STATE_HEAD_BYTES;
        case BASE_AT_BOUNDARY: return IMAGE_PART_HEAD_BYTES;
        case BASE_AT_PIECE: return IMAGE_PIECE_HEAD_BYTES;
        default: return b->piece.size;
        }
}

/* Only the store can read a database's size from its state. But a part's head has a checksum where that of a piece has
 * its flags, and a piece begins with the offset that is due. */
static rq_err take_boundary(base_catalog *b) {
        const uint8_t *head = b->held.data;
        image_part part;
        if (rq_get_u64(head) == b->offset && rq_get_u32(head + 16) <= IMAGE_PIECE_PACKED) {
                b->phase = BASE_AT_PIECE;
                return RQ_OK;
        }
        if (!image_part_decode(head, &part) || (part.database == 0) != (part.catalog_bytes > 0) ||
            part.catalog_bytes > CATALOG_BYTES_MAX)
                return RQ_ECORRUPT;
        b->offset = 0;
        b->catalog_bytes = part.catalog_bytes;
        b->phase = part.database != 0 ? BASE_AT_STATE : BASE_AT_PIECE;
        b->held.size = 0;
        return RQ_OK;
}

static rq_err take_piece(base_catalog *b) {
        if (!image_piece_decode(b->held.data, &b->piece) || b->piece.offset != b->offset)
                return RQ_ECORRUPT;
        b->offset += b->piece.raw_bytes;
        if (b->catalog_bytes == 0 && b->offset > b->largest_bytes)
                b->largest_bytes = b->offset;
        b->skipped_bytes = b->catalog_bytes == 0 ? b->piece.size : 0;
        b->phase = b->catalog_bytes == 0 ? BASE_AT_BOUNDARY : BASE_AT_CONTENT;
        return RQ_OK;
}

/* The file has a checksum of its own. */
static rq_err take_content(base_catalog *b) {
        const size_t size = b->piece.raw_bytes;
        const rq_err r = rq_buf_reserve(&b->file, size);
        if (r < 0)
                return r;
        if (!b->piece.packed)
                memcpy(b->file.data + b->file.size, b->held.data, size);
        else if (ZSTD_decompress(b->file.data + b->file.size, size, b->held.data, b->held.size) != size)
                return RQ_ECORRUPT;
        b->file.size += size;
        b->phase = b->file.size < b->catalog_bytes ? BASE_AT_PIECE : BASE_AT_END;
        return RQ_OK;
}

static rq_err take_held(base_catalog *b) {
        rq_err r = RQ_OK;
        switch (b->phase) {
        case BASE_AT_HEADER:
                r = base_file_decode(b->held.data, &b->facts);
                if (r >= 0)
                        b->phase = b->facts.is_set ? BASE_AT_STATE : BASE_AT_END;
                break;
        case BASE_AT_STATE:
                b->skipped_bytes = rq_get_u32(b->held.data);
                b->phase = BASE_AT_BOUNDARY;
                break;
        case BASE_AT_BOUNDARY: return take_boundary(b);
        case BASE_AT_PIECE: r = take_piece(b); break;
        default: r = take_content(b); break;
        }
        b->held.size = 0;
        return r;
}

rq_err base_catalog_put(base_catalog *b, rq_bytes bytes) {
        rq_err r = RQ_OK;
        for (size_t at = 0, size; r >= 0 && at < bytes.size && b->phase != BASE_AT_END; at += size) {
                const uint64_t wanted = b->skipped_bytes > 0 ? b->skipped_bytes : due_bytes(b) - b->held.size;
                size = wanted < bytes.size - at ? (size_t) wanted : bytes.size - at;
                if (b->skipped_bytes > 0) {
                        b->skipped_bytes -= size;
                        continue;
                }
                r = rq_buf_append(&b->held, bytes.data + at, size);
                if (r >= 0 && size == wanted)
                        r = take_held(b);
        }
        return r;
}

rq_err base_catalog_get(const base_catalog *b, database_catalog *ret_catalog) {
        if (b->phase != BASE_AT_END)
                return RQ_ECORRUPT;
        if (b->facts.is_set)
                return catalog_decode(rq_buf_bytes(&b->file), ret_catalog);
        *ret_catalog = (database_catalog) { .index = b->facts.index, .term = b->facts.term };
        return RQ_OK;
}
