/* Reduces the SQL of a load, which arrives in chunks, to what each statement acts on. An outline has no comments and no
 * content of strings, and that of an INSERT or REPLACE ends with "VALUES(...)". Other values remain, so it must pass
 * sql_shape.h before it is logged. Memory use is constant. No I/O. */
#ifndef RQ_GATEWAY_LOAD_OUTLINE_H
#define RQ_GATEWAY_LOAD_OUTLINE_H

#include "base/bytes.h"
#include "base/sql_split.h"

enum { LOAD_OUTLINE_BYTES_MAX = 64 * 1024 };

/* is_cut: the outline had more than LOAD_OUTLINE_BYTES_MAX, and this is its beginning. */
typedef void load_outline_handler(void *arg, rq_bytes outline, bool is_cut);

/* Set the first two members, and zero the rest. */
typedef struct load_outline {
        load_outline_handler *on_statement;
        void *arg;

        /* Private. */
        char open;     /* as in sql_lexeme, at the end of the last chunk */
        uint8_t held;  /* the last chunk's last byte, if it may be half of a comment's delimiter; else 0 */
        bool is_in_values, is_cut;
        sql_split split;
        size_t size;
        uint8_t text[LOAD_OUTLINE_BYTES_MAX];
} load_outline;

/* Calls the handler for each statement that ends in this chunk. */
void load_outline_take(load_outline *o, rq_bytes chunk, bool is_last);

#endif
