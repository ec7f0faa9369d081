/* Finds where a statement ends, in text that may arrive in chunks. Like sqlite3_complete(), it knows quotes, comments
 * and the body of a trigger, and nothing else of SQL. It takes linear time. NUL is an ordinary symbol.
 *
 * The store splits loads with it, so a change of its results needs a new feature level. */
#ifndef RQ_BASE_SQL_SPLIT_H
#define RQ_BASE_SQL_SPLIT_H

#include <stdbool.h>

#include "base/bytes.h"

/* The progress in one statement. {0}: at its start. */
typedef struct sql_split {
        /* Set by the caller, and kept. Up to version 0.6, a load did not recognize a trigger after a byte order mark or
         * with a vertical tab between its keywords, and took those keywords in any order. */
        bool has_rules_of_0_6;
        uint8_t phase;
        char open;     /* the quote or comment that the text ends in, as sql_lexeme.open */
        bool is_ahead; /* the text ends in what may be the start of a token */
        size_t at;     /* the bytes that were read */
} sql_split;

/* text: from the start of the statement on, and at least as long as in the last call. Returns the size of the statement
 * with its semicolon, and resets *s. 0: the text ends before that. */
size_t sql_split_next(sql_split *s, rq_bytes text);

/* The size of the first statement of a complete text, with its semicolon if it has one. */
static inline size_t sql_split_first(rq_bytes text) { return sql_split_next(&(sql_split) {0}, text) ?: text.size; }

/* Whether the text so far has more than blanks and comments. */
static inline bool sql_split_has_begun(const sql_split *s) { return s->phase != 0 || s->is_ahead; }

/* Whether it has begun, or ends inside a comment. */
static inline bool sql_split_is_open(const sql_split *s) { return sql_split_has_begun(s) || s->open != 0; }

/* Whether a semicolon is missing, as in BEGIN INSERT INTO t VALUES(1). rest: follows the first word of a statement that
 * rq runs without SQLite, such as BEGIN. Such a text must go to SQLite, which rejects it. Released versions ignore
 * any extra text, so one unknown word doesn't count, nor do the words of other databases, as in COMMIT AND NO CHAIN.
 * COMMIT AND CHAIN does: the writes after it would be outside of a transaction. */
bool sql_hides_statement(rq_bytes rest);

#endif
