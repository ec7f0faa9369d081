/* The same program under the name rqlite: prompts and output are exactly those of rqlite's shell, so that scripts can
 * read them. Each line is a request, and the semicolon is optional. Unlike there, the exit status reports errors. */
#ifndef RQ_RQSQL_AS_RQLITE_AS_RQLITE_H
#define RQ_RQSQL_AS_RQLITE_AS_RQLITE_H

#include "client/core/answer_tree.h"
#include "client/session/session.h"

enum { EXIT_OPTIONS = 2 }; /* the exit status after invalid options, under either name */

/* Returns the exit status. */
int as_rqlite_main(int argc, char **argv);

typedef enum table_form { TABLE_COLUMN, TABLE_CSV, TABLE_JSON, TABLE_LINE } table_form;

/* result has columns, types and values. Errors: RQ_ENOMEM. */
rq_err table_put(FILE *out, const json_value *result, table_form form);

/* "key: value" lines, sorted, nested ones further in; what is null is left out. */
void document_put(FILE *out, const json_value *object, int depth);

#endif
