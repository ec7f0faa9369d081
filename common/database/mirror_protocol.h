/* What rqctl mirror and a node exchange through POST /db/pages (docs/internals/mirrors.md). Versions before 0.7 use
 * page_stream.h instead. All numbers are little-endian, and pages count from 1.
 *
 * A request:
 *    0 "rqMQ"   4 u8 kind   5 u8 flags (1: waits, 2: takes deltas)   6 u16 zero
 *    8 u64 index   16 u64 since   24 u64 source   32 u32 first   36 u32 end   40 u32 size
 *   44 ranges, ascending and disjoint: u32 first page, u32 count
 *
 * A response consists of zstd frames. Their contents, joined, are:
 *    0 "rqMR"   4 u32 page size   8 u64 index   16 16 bytes: the database's id   32 u64 source   40 u64 digest
 *   48 u32 pages   52 u32 schema cookie
 *   56 If pages is 0, nothing follows. For MIRROR_SUMS, a u64 for each group. Otherwise records, ascending by page:
 *        u32 page number, the page's bytes
 *      and last: u32 zero, u32 the page at which the next request continues, or 0.
 *
 * If the request takes deltas, a skippable frame may precede a frame. It has ascending page numbers, each as a LEB128
 * varint of its distance from the one before, or from 0. The next frame is then compressed with these pages, as of the
 * request's index, as its prefix. The first frame, with the head, has none. Page 1 is always blanked
 * (page_hash.h). */
#ifndef RQ_DATABASE_MIRROR_PROTOCOL_H
#define RQ_DATABASE_MIRROR_PROTOCOL_H

#include <stdbool.h>

#include "base/bytes.h"
#include "base/err.h"
#include "base/rng.h"

enum {
        MIRROR_REQUEST_BYTES = 44,
        MIRROR_RANGE_BYTES   = 8,
        MIRROR_HEAD_BYTES    = 56,
        MIRROR_RECORD_BYTES  = 4, /* before the page */
        MIRROR_LIST_BYTES    = 8, /* before the numbers in a skippable frame */
        MIRROR_END_BYTES     = 8,

        MIRROR_NO_SOURCE  = 2, /* a request for it gets only the head: all sources are odd */
        MIRROR_RANGES_MAX = 1024,
        MIRROR_GROUPS_MAX = 32768,
        MIRROR_CHUNK_MIN  = 32 * 1024,
        MIRROR_CHUNK_MAX  = 1024 * 1024,
        MIRROR_PREFIX_MAX = 256 * 1024, /* bytes */
};

/* The first three ask for each page from `first` up to `end` that has changed after `since`, or is in a range. They
 * differ in how much one response may hold, and in which queue of the node they wait. */
typedef enum mirror_kind {
        MIRROR_UPDATE, /* a few pages */
        MIRROR_CHUNK,  /* about `size` compressed bytes */
        MIRROR_WHOLE,  /* all of them, for a mirror that doesn't catch up in chunks */
        MIRROR_SUMS,   /* no pages: the sum of the hashes of each group of `size` pages in the ranges */
        MIRROR_KINDS,
} mirror_kind;

typedef struct page_range { uint32_t first, count; } page_range;

typedef struct mirror_request {
        mirror_kind kind;
        bool waits;        /* while the database is as at `index`. A timeout is no error: 204 */
        bool takes_deltas;
        uint64_t index;    /* of the mirror's file; 0: it has none yet */
        uint64_t since;    /* 0: all pages count as changed */
        uint64_t source;   /* unless it is 0, any other source returns only its head, without pages */
        uint32_t first, end; /* end 0: up to the last page */
        uint32_t size;
        rq_bytes ranges;   /* borrowed */
} mirror_request;

/* The state of the database that a response comes from. */
typedef struct mirror_head {
        uint32_t page_size;
        uint64_t index;
        rq_uuid database_id;
        uint64_t source; /* identifies the node's files. Another source may have other pages at the same index */
        uint64_t digest; /* the sum of all page hashes */
        uint32_t pages;  /* 0: ask again. The node is still hashing, or isn't the requested source */
        uint32_t cookie;
} mirror_head;

/* False: it is none, or exceeds a limit. */
bool mirror_request_decode(rq_bytes from, mirror_request *ret_request);
rq_err mirror_request_encode(const mirror_request *request, rq_buf *out); /* appends. Errors: RQ_ENOMEM */

bool mirror_head_decode(const uint8_t in[static MIRROR_HEAD_BYTES], mirror_head *ret_head);
void mirror_head_encode(uint8_t out[static MIRROR_HEAD_BYTES], const mirror_head *head);

/* A range's last group may be smaller than the others. */
static inline uint32_t page_range_groups(page_range range, uint32_t size) { return (range.count - 1) / size + 1; }

/* Removes the first group from a range, and returns it. */
static inline page_range page_range_take(page_range *rest, uint32_t size) {
        const page_range group = { rest->first, rest->count < size ? rest->count : size };
        *rest = (page_range) { rest->first + group.count, rest->count - group.count };
        return group;
}

static inline size_t page_ranges_count(rq_bytes ranges) { return ranges.size / MIRROR_RANGE_BYTES; }

static inline page_range page_ranges_at(rq_bytes ranges, size_t at) {
        const uint8_t *p = ranges.data + at * MIRROR_RANGE_BYTES;
        return (page_range) { rq_get_u32(p), rq_get_u32(p + 4) };
}

/* Appends a range after all others, or extends the last one. Errors: RQ_ENOMEM. */
rq_err page_ranges_add(rq_buf *ranges, page_range range);

#endif
