/* What a client of libSQL's protocol Hrana asks of a stream, in whatever encoding it came: statements, conditions,
 * requests. All of it lies in an arena, and texts beside it, until the answer is written. */
#ifndef RQ_HRANA_REQUEST_H
#define RQ_HRANA_REQUEST_H

#include <stdbool.h>
#include <stdint.h>

#include "base/bytes.h"
#include "base/parameter_name.h"
#include "base/sql_value.h"

/* SQL itself, or that which the client stored under an id. */
typedef struct hrana_sql {
        bool has_text, has_id;
        rq_bytes text;
        int32_t id;
} hrana_sql;

typedef struct hrana_argument {
        rq_bytes name;           /* as the client sent it (base/parameter_name.h); empty: by position */
        value value;
} hrana_argument;

typedef struct hrana_statement {
        hrana_sql sql;
        hrana_argument *arguments;
        uint32_t argument_count;
        bool drops_rows;         /* the client doesn't want them */
} hrana_statement;

typedef enum hrana_condition_kind { HRANA_OK, HRANA_ERROR, HRANA_NOT, HRANA_AND, HRANA_OR,
                                    HRANA_IS_AUTOCOMMIT } hrana_condition_kind;

typedef struct hrana_condition {
        hrana_condition_kind kind;
        uint32_t step;                        /* HRANA_OK, HRANA_ERROR */
        const struct hrana_condition *first;  /* of those it is about: HRANA_NOT has one */
        const struct hrana_condition *next;   /* of the same AND or OR */
} hrana_condition;

typedef struct hrana_step {
        const hrana_condition *condition;     /* NULL: always */
        hrana_statement statement;
} hrana_step;

typedef enum hrana_kind {
        HRANA_CLOSE, HRANA_EXECUTE, HRANA_BATCH, HRANA_SEQUENCE, HRANA_DESCRIBE, HRANA_STORE_SQL, HRANA_CLOSE_SQL,
        HRANA_GET_AUTOCOMMIT,
        /* Of a WebSocket only. */
        HRANA_OPEN_STREAM,
        HRANA_CLOSE_STREAM,
        HRANA_OPEN_CURSOR,
        HRANA_FETCH_CURSOR,
        HRANA_CLOSE_CURSOR,
        HRANA_KINDS,
} hrana_kind;

typedef struct hrana_request {
        hrana_kind kind;
        int32_t id, stream, cursor;           /* of a WebSocket only */
        hrana_statement statement;            /* HRANA_EXECUTE; of others its sql only */
        const hrana_step *steps;              /* HRANA_BATCH, HRANA_OPEN_CURSOR */
        uint32_t step_count;
        uint32_t entries_max;                 /* HRANA_FETCH_CURSOR */
} hrana_request;

/* As the protocol calls it. */
const char *hrana_kind_name(hrana_kind kind);

enum {
        HRANA_CONDITION_DEPTH_MAX = 64,
        HRANA_PROBLEM_BYTES       = 160,
};

#endif
