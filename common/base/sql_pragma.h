/* Reads a PRAGMA statement and its boolean value as SQLite does (sqlite.org/pragma.html#syntax).
 *
 * The store applies log entries with these functions, so a change of their results needs a new feature level. */
#ifndef RQ_BASE_SQL_PRAGMA_H
#define RQ_BASE_SQL_PRAGMA_H

#include <stdbool.h>

#include "base/bytes.h"

/* Borrowed from the text. Names and values lack their quotes, but a doubled quote stays doubled. */
typedef struct sql_pragma {
        rq_bytes schema;  /* empty: none is named */
        rq_bytes name;
        bool has_value;
        rq_bytes value;   /* a number keeps its minus sign, but not its plus sign */
        char value_quote; /* the closing quote; 0: the value has none */
        rq_bytes rest;    /* the text from the statement's semicolon on */
} sql_pragma;

/* Reads the statement at the start of the text, after any blanks and comments. False: it is not a well-formed PRAGMA.
 * Any word counts as a name or a value, although SQLite rejects some keywords there. */
bool sql_pragma_read(rq_bytes sql, sql_pragma *ret_pragma);

typedef enum sql_boolean {
        SQL_BOOLEAN_OFF,
        SQL_BOOLEAN_ON,
        SQL_BOOLEAN_UNKNOWN, /* such as -1 or a misspelled word. SQLite treats it as off */
} sql_boolean;

sql_boolean sql_pragma_boolean(rq_bytes value);

/* Whether it would change how the database file is written. rqlite's clients expect such a request to fail as a
 * whole. */
bool sql_pragma_is_disallowed(const sql_pragma *pragma);

#endif
