/* The context of a place in a statement, for completion: which tables it names, and what stands before the place. Pure
 * text, which may be wrong or unfinished. */
#ifndef RQ_RQSQL_CORE_SQL_CONTEXT_H
#define RQ_RQSQL_CORE_SQL_CONTEXT_H

#include "base/bytes.h"

enum { SQL_CONTEXT_TABLES = 32 };

/* All texts point into the statement. */
typedef struct sql_context {
        bool is_text;           /* the place is within a string or a comment */
        bool wants_table;       /* behind FROM, JOIN, INTO, UPDATE or TABLE */
        rq_bytes owner;         /* a table or its other name: t, in t.name; empty: none */
        struct { rq_bytes name, other; } tables[SQL_CONTEXT_TABLES]; /* other: AS o, or what follows anyway */
        size_t table_count;
} sql_context;

/* text: the lines around the place, with one statement or more; at: where the word at the place begins. */
sql_context sql_context_at(rq_bytes text, size_t at);

#endif
