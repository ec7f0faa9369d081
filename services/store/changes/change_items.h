/* What a piece of recorded changes is made of: items, one behind the other. Pure: bytes in, bytes
 * out. A piece can be read without those before it. Format: docs/internals/disk-format-store.md, Changes. */
#ifndef RQ_STORE_CHANGE_ITEMS_H
#define RQ_STORE_CHANGE_ITEMS_H

#include <stdbool.h>

#include "base/bytes.h"

/* Numbers are never reused. */
typedef enum change_kind {
        CHANGE_ENTRY  = 1, /* the changes that follow are of this entry */
        CHANGE_TABLE  = 2, /* a table, by its number in this piece: they count from 0 */
        CHANGE_INSERT = 3,
        CHANGE_UPDATE = 4,
        CHANGE_DELETE = 5,
        CHANGE_SCHEMA = 6, /* SQL that has changed the schema */
        CHANGE_RELOAD = 7, /* the rows are others now, and aren't told: of one table, or of all */
        CHANGE_ORIGIN = 8, /* after CHANGE_ENTRY: the entry is an undo, or applies a branch */
        CHANGE_STATE  = 9, /* something outside tables and the schema. It has no place in the entry's sequence, and the
                            * change stream skips it. From SQL_RULES_0_5 on */
        CHANGE_CROSSING = 10, /* before a row's change: the name of the change that it cancels or repeats
                               * (undo/effects.h). From SQL_RULES_0_6 on */
} change_kind;

/* What an undo doesn't revert (omissions.h), with its name and detail. Numbers are never reused. */
typedef enum omission_kind {
        /* Recorded as CHANGE_STATE: */
        OMITTED_PRAGMA        = 0, /* user_version or application_id; the old value */
        OMITTED_SEQUENCE      = 1, /* a table whose row in sqlite_sequence a statement wrote; the old value */
        OMITTED_STATISTICS    = 2, /* sqlite_stat1 or the like */
        OMITTED_SETTING       = 3, /* its name; the arguments of rqctl that restore it */
        /* Derived from other changes: */
        OMITTED_TABLE         = 4, /* a table that is not selected */
        OMITTED_COLUMN        = 5, /* table.column, dropped since; the last index before the requests */
        OMITTED_SCHEMA        = 6, /* the statement */
        OMITTED_AUTOINCREMENT = 7, /* a table whose counter the undone inserts may have raised */
        OMISSION_KINDS,
} omission_kind;

typedef struct change_state { omission_kind kind; rq_bytes detail; } change_state;

/* What an entry undoes or applies. {0}: it is an ordinary write. */
typedef struct change_origin {
        uint64_t first, last; /* the entries that it undoes, or the writes of the branch */
        uint64_t branch;      /* a hash of the branch's id; 0: it is an undo */
} change_origin;

typedef enum change_value {
        VALUE_NULL = 0,
        VALUE_INTEGER = 1,
        VALUE_REAL = 2,
        VALUE_TEXT = 3,
        VALUE_BLOB = 4,
        VALUE_ABSENT = 5, /* the row doesn't have it: a generated column */
        VALUE_SAME = 6,   /* of a new row: as in the old one */
} change_value;

enum { CHANGE_NUMBER_BYTES_MAX = 10 };

/* Writing. Errors: RQ_ENOMEM. */
rq_err change_put_kind(rq_buf *buf, change_kind kind);
rq_err change_put_number(rq_buf *buf, uint64_t value);
rq_err change_put_signed(rq_buf *buf, int64_t value);
rq_err change_put_word(rq_buf *buf, uint64_t value); /* in eight bytes */
rq_err change_put_bytes(rq_buf *buf, rq_bytes bytes); /* with its size before it */
rq_err change_put_state(rq_buf *buf, rq_bytes name, change_state state);

/* Reading. at moves on. False: the bytes end too soon, or aren't a number. */
typedef struct change_reader {
        rq_bytes bytes;
        size_t at;
} change_reader;

static inline bool change_get_byte(change_reader *r, uint8_t *ret_value) {
        if (r->at >= r->bytes.size)
                return false;
        *ret_value = r->bytes.data[r->at++];
        return true;
}

static inline bool change_get_number(change_reader *r, uint64_t *ret_value) {
        uint64_t value = 0;
        uint8_t byte = 0x80;
        for (unsigned shift = 0; (byte & 0x80) != 0; shift += 7) {
                if (shift > 63 || !change_get_byte(r, &byte) || (shift == 63 && byte > 1))
                        return false;
                value |= (uint64_t) (byte & 0x7f) << shift;
        }
        *ret_value = value;
        return true;
}

static inline bool change_get_signed(change_reader *r, int64_t *ret_value) {
        uint64_t bits;
        if (!change_get_number(r, &bits))
                return false;
        *ret_value = (int64_t) (bits >> 1 ^ ((bits & 1) != 0 ? UINT64_MAX : 0));
        return true;
}

static inline bool change_get_word(change_reader *r, uint64_t *ret_value) {
        if (r->at > r->bytes.size || r->bytes.size - r->at < sizeof *ret_value)
                return false;
        *ret_value = rq_get_u64(r->bytes.data + r->at);
        r->at += sizeof *ret_value;
        return true;
}

static inline bool change_get_origin(change_reader *r, change_origin *ret_origin) {
        return change_get_number(r, &ret_origin->first) && change_get_number(r, &ret_origin->last) &&
               change_get_number(r, &ret_origin->branch);
}

/* Borrowed. */
static inline bool change_get_bytes(change_reader *r, rq_bytes *ret_bytes) {
        uint64_t size;
        if (!change_get_number(r, &size) || size > r->bytes.size - r->at)
                return false;
        *ret_bytes = rq_bytes_of(r->bytes.data + r->at, (size_t) size);
        r->at += (size_t) size;
        return true;
}

static inline bool change_get_state(change_reader *r, rq_bytes *ret_name, change_state *ret_state) {
        uint8_t kind;
        if (!change_get_byte(r, &kind) || kind >= OMISSION_KINDS)
                return false;
        ret_state->kind = (omission_kind) kind;
        return change_get_bytes(r, ret_name) && change_get_bytes(r, &ret_state->detail);
}

#endif
