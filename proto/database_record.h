/* Body of a RECORD_DATABASE, which holds a record for a database other than the default one.
 *
 *   0  u64 number of the database, not 0
 *   8  u8 kind of the inner record: SQL, LOAD_CHUNK, ABORT_GROUP or DIGEST      9  7 zero bytes
 *  16  body of the inner record
 *
 * The header is the one that the inner record would have, except for kind, size and checksums. Any thread may call. */
#ifndef RQ_PROTO_DATABASE_RECORD_H
#define RQ_PROTO_DATABASE_RECORD_H

#include "record.h"

enum { DEFAULT_DATABASE = 0, DATABASE_RECORD_HEAD_BYTES = 16 };

typedef struct database_record {
        uint64_t database;
        uint8_t kind;
        rq_bytes body; /* borrowed */
} database_record;

/* Appends the body of a RECORD_DATABASE. Errors: RQ_ENOMEM. */
rq_err database_record_encode(const database_record *inner, rq_buf *out);

/* Errors: RQ_EPROTO (too short, or for database 0), RQ_EVERSION (an inner kind or flag that this build lacks). */
rq_err database_record_decode(rq_bytes body, database_record *ret_inner);

/* The inner kind of a RECORD_DATABASE; of any other record its own. */
static inline uint8_t database_record_inner_kind(uint8_t kind, rq_bytes body) {
        database_record inner;
        return kind == RECORD_DATABASE && database_record_decode(body, &inner) >= 0 ? inner.kind : kind;
}

#endif
