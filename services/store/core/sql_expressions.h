/* Finds expressions and function calls in the text of a schema. */
#ifndef RQ_STORE_SQL_EXPRESSIONS_H
#define RQ_STORE_SQL_EXPRESSIONS_H

#include <stdbool.h>

#include "base/bytes.h"

typedef struct sql_expression {
        bool is_check; /* false: it is that of a generated column */
        rq_bytes text; /* with its parentheses; borrowed from the SQL */
} sql_expression;

/* Finds the next CHECK or generated column of a CREATE TABLE that uses REGEXP. *at starts at 0. False: there is none.
 * Outcomes depend on this (sqlite/level_rise.h). */
bool sql_expressions_next_regexp(rq_bytes sql, size_t *at, sql_expression *ret_expression);

/* Whether the name occurs before an opening parenthesis, outside strings and comments. */
bool sql_expressions_call(rq_bytes sql, const char *function);

#endif
