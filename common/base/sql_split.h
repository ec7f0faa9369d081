/* Finds where a statement ends in text that comes piece by piece. It knows of SQL what
 * sqlite3_complete() knows (quotes, comments, the body of a trigger), but looks at each byte once. */
#ifndef RQ_BASE_SQL_SPLIT_H
#define RQ_BASE_SQL_SPLIT_H

#include <stdbool.h>

#include "base/bytes.h"

/* What is known of the statement at hand. {0}: nothing yet. */
typedef struct sql_split {
        size_t at;          /* bytes of it that were looked at */
        bool is_other;      /* it isn't a trigger */
        bool is_trigger;
        bool behind_semicolon, behind_end; /* the last tokens, in a trigger */
} sql_split;

/* text: the statement from its beginning on, with more of it than the last time. whole: nothing
 * follows the text. True: the statement ends at *ret_size, behind its semicolon, or at the end of
 * the text without one (*ret_open). *s is {0} again. False: more text is needed; if whole, there is
 * no statement left. */
bool sql_split_next(sql_split *s, rq_bytes text, bool whole, size_t *ret_size, bool *ret_open);

#endif
