/* What a write adds to a database, as far as that is known before it runs (docs/internals/databases.md#size-limits).
 * Any thread may call. Sizes are lower bounds, so that a database's own dump always fits its limit. They never affect
 * an outcome. */
#ifndef RQ_PROTO_SIZE_LIMIT_H
#define RQ_PROTO_SIZE_LIMIT_H

#include "base/bytes.h"

#define SIZE_LIMIT_EXCEEDED_TEXT                                                                                       \
        "the database is larger than its size limit: delete rows, drop tables, or raise the limit"

enum {
        STORED_ROW_BYTES   = 4, /* cell pointer, payload size and header size */
        STORED_VALUE_BYTES = 1, /* its type, without its content */
};

/* The content of a text value; 0 if a column may store it as a number. */
uint64_t stored_text_bytes(rq_bytes text);

/* Reads SQL text in parts. {0} has read nothing. */
typedef struct sql_growth {
        bool may_grow;  /* some statement does more than read or delete */
        uint64_t bytes; /* of the rows that are listed after VALUES */

        uint8_t phase;  /* of the current statement */
        uint32_t depth; /* of parentheses */
        char open;      /* sql_lexeme.open */
        bool is_blob;   /* the last word was X */
} sql_growth;

/* Returns how many bytes it has read. Unless is_last, up to 32 remain, with which the next part must begin. */
size_t sql_growth_read(sql_growth *g, rq_bytes sql, bool is_last);

/* Whether a database uses at least 90 % of its limit. A limit of 0 is none. */
static inline bool size_limit_is_near(uint64_t limit, uint64_t bytes) {
        return limit != 0 && bytes >= limit - limit / 10;
}

/* Whether a database above its limit refuses this SQL. */
bool size_limit_refuses(rq_bytes sql);

/* How many bytes of pages a branch may write, or an open transaction on a nearly full disk: enough to rewrite all of a
 * database that has `bytes`, and to exceed its limit as an accepted write may. UINT64_MAX if the limit is 0. */
uint64_t size_limit_private_bytes(uint64_t limit, uint64_t bytes);

#endif
