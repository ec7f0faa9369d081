/* The shape of a statement for the journal: its text without literals, comments and superfluous
 * blanks. What a client's program put into the text (a password, a customer's name) must not end up
 * there. */
#ifndef RQ_BASE_SQL_SHAPE_H
#define RQ_BASE_SQL_SHAPE_H

#include <stdbool.h>

#include "base/bytes.h"

enum { SQL_SHAPE_BYTES_MAX = 1001 }; /* with the NUL */

/* Strings, blobs and numbers become "?". So does a word in double quotes behind VALUES, SET, WHERE,
 * ON, HAVING, THEN, ELSE or LIMIT, unless a dot joins it to another or SET assigns to it: SQLite
 * takes it for a string if no column has that name. A text that doesn't fit ends in "...". One
 * comment is kept: "rq console", with which the web console tags its own queries. */
void sql_shape(rq_bytes sql, char ret_shape[static SQL_SHAPE_BYTES_MAX]);

typedef struct sql_shape_context {
        int depth;           /* of parentheses */
        bool values;         /* a word in double quotes may be a string here */
        bool assignments;    /* in a SET clause */
        bool column_follows; /* the next token is the target of an assignment */
} sql_shape_context;

/* The same for a text of any length, in parts. {0} is the beginning. */
typedef struct sql_shape_cursor { size_t at; sql_shape_context context; } sql_shape_cursor;
/* Writes the next part, which ends in "..." if another follows. False: no part is left. */
bool sql_shape_next(rq_bytes sql, sql_shape_cursor *cursor, char ret_shape[static SQL_SHAPE_BYTES_MAX]);

/* Shortens lists in a shape, so that statements with long and short ones have the same: "(?, ?, ?)" becomes
 * "(?, ...)", and "(?, ...), (?, ...)" as well. Returns its size. */
size_t sql_shape_fold(char *shape);

#endif
