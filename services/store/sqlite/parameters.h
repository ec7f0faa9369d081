/* Binds a client's parameters to its statements: docs/reference/http-api.md#request-bodies. */
#ifndef RQ_STORE_PARAMETERS_H
#define RQ_STORE_PARAMETERS_H

#include <sqlite3.h>
#include <stdint.h>

#include "base/err.h"
#include "sql_rules.h"
#include "value.pb-c.h"

/* The parameters of one text. Its statements take values without a name one after the other. A
 * value with a name is for all statements. */
typedef struct parameter_cursor {
        Rq__Parameter **parameters;
        size_t count, at;
        bool is_last; /* no statement follows, so no value without a name may be left */
} parameter_cursor;

enum { PARAMETER_PROBLEM_BYTES = 256 };

/* problem: "", or a text for the client. Errors: RQ_ENOMEM. */
rq_err parameters_bind(sqlite3_stmt *stmt, parameter_cursor *cursor, sql_rules rules,
                       char problem[static PARAMETER_PROBLEM_BYTES]);

#endif
