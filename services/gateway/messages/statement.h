/* Writes statements (proto/value.proto) as they are read. A list of them is a run of fields, which
 * becomes part of a SqlEntry or of a Request as it is. The two differ only in the number of the
 * field. */
#ifndef RQ_GATEWAY_STATEMENT_H
#define RQ_GATEWAY_STATEMENT_H

#include <stdbool.h>
#include <stdint.h>

#include "base/bytes.h"
#include "base/sql_value.h"

enum { STATEMENTS_OF_ENTRY = 16, STATEMENTS_OF_QUERY = 1 }; /* field numbers */

/* The limit of one request's statements, encoded: more fits neither an entry of the log nor a
 * query. JSON of the same size may be above it, since an integer of two bytes takes six. */
enum { STATEMENTS_BYTES_MAX = 64 * 1024 * 1024 };
#define STATEMENTS_TOO_LARGE                                                                                           \
        "statements larger than the limit (64 MiB encoded as they are sent, 1000000 statements and parameters); send " \
        "fewer at a time, or use /db/load for bulk data"

/* Call statement_begin(), then statement_put_sql(), then statement_put_parameter() for each
 * parameter in order, then statement_finish() with what begin returned. Errors: RQ_ENOMEM. */
rq_err statement_begin(rq_buf *out, size_t *ret_start);
rq_err statement_put_sql(rq_buf *out, rq_bytes sql);
rq_err statement_put_parameter(rq_buf *out, rq_bytes name, const value *v);
rq_err statement_finish(rq_buf *out, size_t start);

/* Does all of this for a statement without parameters. */
rq_err statement_put(rq_buf *out, rq_bytes sql);

/* A run that was written in this way can be copied under a field number. The first function gives
 * the size of the copy, the second makes it and returns its end. */
size_t statements_size(rq_bytes run, uint32_t field);
uint8_t *statements_copy(uint8_t *p, rq_bytes run, uint32_t field);

/* Walks a run: gives the SQL of the statement at *at, and advances that. False: the end. */
bool statements_next(rq_bytes run, size_t *at, rq_bytes *ret_sql);

#endif
