#include "database_record.h"

enum { KIND_AT = 8 };

rq_err database_record_encode(const database_record *inner, rq_buf *out) {
        uint8_t head[DATABASE_RECORD_HEAD_BYTES];
        rq_put_u64(head, inner->database);
        rq_put_u64(head + KIND_AT, inner->kind);
        rq_err r = rq_buf_reserve(out, sizeof head + inner->body.size);
        if (r >= 0)
                r = rq_buf_append(out, head, sizeof head);
        return r < 0 ? r : rq_buf_append_bytes(out, inner->body);
}

rq_err database_record_decode(rq_bytes body, database_record *ret_inner) {
        if (body.size < DATABASE_RECORD_HEAD_BYTES || rq_get_u64(body.data) == DEFAULT_DATABASE)
                return RQ_EPROTO;
        const uint64_t kind = rq_get_u64(body.data + KIND_AT);
        if (kind != RECORD_SQL && kind != RECORD_LOAD_CHUNK && kind != RECORD_ABORT_GROUP && kind != RECORD_DIGEST)
                return RQ_EVERSION;
        *ret_inner = (database_record) {
                .database = rq_get_u64(body.data),
                .kind = (uint8_t) kind,
                .body = rq_bytes_of(body.data + DATABASE_RECORD_HEAD_BYTES, body.size - DATABASE_RECORD_HEAD_BYTES),
        };
        return RQ_OK;
}
