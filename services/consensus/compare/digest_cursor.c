#include "compare/digest_cursor.h"

#include "base/cleanup.h"
#include "database_record.h"

enum { NUMBER_BYTES = 8 };

uint64_t digest_cursor_database(rq_bytes cursor) {
        return cursor.size > 0 ? rq_get_u64(cursor.data) : DEFAULT_DATABASE;
}

rq_err digest_cursor_set(rq_buf *cursor, uint64_t database) {
        uint8_t number[NUMBER_BYTES];
        rq_put_u64(number, database);
        cursor->size = 0;
        return rq_buf_append(cursor, number, sizeof number);
}

rq_err digest_cursor_propose(node_context *node, rq_bytes cursor, const digest_entry *piece, uint64_t deadline_us) {
        RQ_CLEANUP(rq_buf_done) rq_buf body = {0};
        const driver_proposal proposal = { .kind = RECORD_DIGEST, .deadline_us = deadline_us };
        const uint64_t database = digest_cursor_database(cursor);
        digest_entry entry = *piece;
        entry.position = cursor.size > 0 ? rq_bytes_of(cursor.data + NUMBER_BYTES, cursor.size - NUMBER_BYTES) : cursor;
        const rq_err r = digest_entry_encode(&entry, &body);
        if (r < 0)
                return r;
        return node_propose(node, database, &proposal, rq_buf_bytes(&body));
}

rq_err digest_cursor_advance(rq_buf *cursor, const Rq__Digest *said, rq_bytes next) {
        const bool leaves = said->end || next.size == 0;
        cursor->size = 0;
        if (leaves && said->next_database == DEFAULT_DATABASE)
                return RQ_OK;
        rq_err r = digest_cursor_set(cursor, leaves ? said->next_database : said->database);
        if (r >= 0 && !leaves)
                r = rq_buf_append_bytes(cursor, next);
        if (r < 0)
                cursor->size = 0;
        return r;
}
