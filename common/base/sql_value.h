/* A parameter of a statement, as a client sent it. */
#ifndef RQ_SQL_VALUE_H
#define RQ_SQL_VALUE_H

#include <stdint.h>

#include "base/bytes.h"

enum { ELEMENTS_MAX = 1000000 }; /* statements and parameters of a request together */

typedef enum value_kind { VALUE_NULL, VALUE_INTEGER, VALUE_REAL, VALUE_TEXT, VALUE_BLOB } value_kind;

typedef struct value {
        value_kind kind;
        int64_t integer;
        double real;
        rq_bytes bytes; /* TEXT, BLOB */
} value;

#endif
