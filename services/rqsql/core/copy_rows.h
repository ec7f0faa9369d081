/* Rows as PostgreSQL's COPY writes them become CSV that a node loads, whatever signs they are written with. */
#ifndef RQ_RQSQL_CORE_COPY_ROWS_H
#define RQ_RQSQL_CORE_COPY_ROWS_H

#include <stdint.h>
#include <stdio.h>

#include "client/core/copy_line.h"

/* The parameters of /db/load for it. */
#define COPY_ROWS_PARAMETERS "&separator=comma&escape=backslash&null=%5CN"

typedef struct copy_rows {
        FILE *in;
        const copy_format *format;
        uint64_t lines;         /* read so far */
        bool ended;             /* by the end of the file, or by \. on a line of its own */
        char problem[COPY_PROBLEM_BYTES];
} copy_rows;

/* Appends the next row to out. It takes as many lines there as in the file, so that errors name the right one. False:
 * there is none, or it can't be read (problem). */
bool copy_rows_next(copy_rows *r, rq_buf *out);

#endif
