/* A log record's header: the same bytes in the log, on the way to peers and to
 * the store. Readable without SQL or protobuf, so that a node that doesn't
 * know a kind can tell whether it may pass it (hazard 30).
 *
 *   0  u32 magic "rqR1"        4  u32 body_bytes
 *   8  u16 format version     10  u8 kind   11 u8 flags (bit 0: critical, bit 1: jump, bits 2-3: record_keys)
 *  12  u32 feature level: the lowest that understands this record
 *  16  u64 index              24  u64 term
 *  32  u64 clock_us           40  u64 seed
 *  48  u64 step budget        56  16 bytes database id
 *  72  u64 chunk group        80  u32 chunk number   84 u32 chunk flags (bit 0: last)
 *  88  u64 chunk hash
 *  96  u32 body CRC-32C      100  u32 CRC-32C of bytes 0..99
 * 104  body
 * All little-endian. Flag bits (also of a chunk) that this build doesn't know are
 * RQ_EVERSION: what they change can't be guessed.
 *
 * The feature level says which build can read the record, and by which rules it is applied: see record_kind_info.
 * A level that some member lacks would stop that member.
 *
 * A record that sets the entry clock has the previous clock in place of the chunk group.
 *
 * A jump (index_jump.h) has the number of indexes that it skips in place of the step budget. Those indexes precede its
 * own, and belong to it: it is the entry that is found at any of them. */
#ifndef RQ_PROTO_RECORD_H
#define RQ_PROTO_RECORD_H

#include <stdbool.h>
#include <stdint.h>

#include "base/bytes.h"
#include "base/err.h"
#include "base/rng.h"
#include "feature_levels.h"

enum {
        RECORD_MAGIC         = 0x31527172, /* "rqR1" */
        RECORD_VERSION       = 1,
        RECORD_HEADER_BYTES  = 104,
        RECORD_BODY_BYTES_MAX = 64 * 1024 * 1024 + 64 * 1024, /* a body of 64 MiB and its frame */
        RECORD_CRITICAL      = 1, /* flag: who doesn't know the kind must stop */
        RECORD_JUMP          = 2, /* flag, only in the encoding: record_header.skipped is not 0 */
};

/* In the flags of a cluster's first record: whether its default database enforces foreign keys. */
typedef enum record_keys {
        RECORD_KEYS_STAY       = 0, /* any other record; or a member was too old, so each node's -fk decides */
        RECORD_KEYS_ON         = 1 << 2,
        RECORD_KEYS_OFF        = 2 << 2,
        RECORD_KEYS_BY_DEFAULT = 3 << 2, /* on, but nobody has chosen that */
        RECORD_KEYS_MASK       = 3 << 2,
} record_keys;

/* Numbers are never reused. */
typedef enum record_kind {
        RECORD_NOOP          = 1,  /* first entry of a leader's term */
        RECORD_SQL           = 2,  /* body: SqlEntry */
        RECORD_BARRIER       = 3,  /* strong read */
        RECORD_LOAD_CHUNK    = 4,
        RECORD_ABORT_GROUP   = 5,
        RECORD_CONTROL       = 6,  /* body: left_out.h */
        RECORD_SESSION       = 7,
        RECORD_DIGEST        = 8,
        RECORD_CONFIGURATION = 9,
        RECORD_CHANGES       = 10,
        RECORD_SEALED        = 11, /* only in a witness's log: another record, encrypted (docs/internals/wire.md) */
        RECORD_CATALOG       = 12, /* body: CatalogChange */
        RECORD_DATABASE      = 13, /* body: database_record.h */
} record_kind;

typedef struct record_header {
        uint32_t body_bytes;
        uint8_t kind, flags;
        uint32_t feature_level;
        uint64_t index, term;
        uint64_t skipped;  /* unused indexes between the previous record and this one */
        uint64_t clock_us; /* max(last + 1, wall), except after a recovery, and where a record sets the clock */
        uint64_t seed;     /* of random() in this entry */
        uint64_t step_budget;
        rq_uuid database_id;
        uint64_t chunk_group, chunk_hash;
        uint32_t chunk_number;
        bool chunk_last;
        uint32_t body_crc;
} record_header;

typedef enum record_proposers {
        PROPOSED_BY_LEADER,  /* only the leader appends it, if anybody does */
        PROPOSED_BY_MEMBERS, /* a follower may also forward it */
        PROPOSED_BY_CLIENTS, /* other services may also propose it */
} record_proposers;

/* One row of the table in record.c. What a body needs in addition is in services/consensus/admission/features.c. */
typedef struct record_kind_info {
        uint32_t level;       /* the lowest feature level that may get it; of an unknown kind UINT32_MAX */
        uint32_t rules_level; /* from this level on, it carries the cluster's level, whose rules apply; 0: never */
        bool critical;        /* it has RECORD_CRITICAL */
        record_proposers proposers;
} record_kind_info;

const record_kind_info *record_kind_info_of(uint32_t kind); /* never NULL */
static inline uint32_t record_kind_level(record_kind kind) { return record_kind_info_of(kind)->level; }

/* Of a record that sets the entry clock: the clock of the entry before. 0: it is another record. */
static inline uint64_t record_clock_set_from_us(const record_header *h) {
        return h->kind == RECORD_CATALOG && h->feature_level >= CLOCK_LEVEL ? h->chunk_group : 0;
}

static inline uint64_t record_previous_index(const record_header *h) { return h->index - 1 - h->skipped; }

/* Of an encoded record that has been checked before, without decoding it again. */
static inline record_kind record_peek_kind(const uint8_t *record) { return (record_kind) record[10]; }
static inline size_t record_peek_bytes(const uint8_t *record) {
        return RECORD_HEADER_BYTES + (size_t) rq_get_u32(record + 4);
}
static inline uint64_t record_peek_index(const uint8_t *record) { return rq_get_u64(record + 16); }
static inline uint64_t record_peek_term(const uint8_t *record) { return rq_get_u64(record + 24); }
static inline uint64_t record_peek_seed(const uint8_t *record) { return rq_get_u64(record + 40); }
static inline uint64_t record_peek_clock_us(const uint8_t *record) { return rq_get_u64(record + 32); }
static inline uint64_t record_peek_previous_index(const uint8_t *record) {
        return record_peek_index(record) - 1 - ((record[11] & RECORD_JUMP) != 0 ? rq_get_u64(record + 48) : 0);
}

/* The last one of such records; NULL if there are none. */
const uint8_t *records_last(rq_bytes records);

/* Fills header->body_bytes and body_crc from body and writes the header. */
void record_header_encode(uint8_t out[static RECORD_HEADER_BYTES], record_header *header, rq_bytes body);

/* Errors: RQ_ECORRUPT (magic or checksum), RQ_EVERSION (format version, or an
 * unknown flag), RQ_ETOOBIG. */
rq_err record_header_decode(const uint8_t in[static RECORD_HEADER_BYTES], record_header *ret_header);

/* The record at the start of bytes, body checked. Borrowed from bytes.
 * Errors: as above; RQ_EAGAIN: bytes ends inside the record. */
rq_err record_decode(rq_bytes bytes, record_header *ret_header, rq_bytes *ret_body);

#endif
