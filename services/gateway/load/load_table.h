/* Turns a file of CSV or JSON, in UTF-8, into the stream of rows that the store takes
 * (proto/load_rows.h). */
#ifndef RQ_GATEWAY_LOAD_TABLE_H
#define RQ_GATEWAY_LOAD_TABLE_H

#include "core/params.h"

typedef struct load_table load_table;

enum { LOAD_TABLE_PROBLEM_BYTES = 360 };

/* Uses the parameters of a load but encoding. Errors: RQ_ENOMEM; RQ_EINVAL (one
 * of them is invalid, and ret_problem says which). */
rq_err load_table_new(const params *p, load_table **ret_table, char ret_problem[static LOAD_TABLE_PROBLEM_BYTES]);
load_table *load_table_free(load_table *t);

/* Takes what it can from text. Appends to out until that has out_max bytes, or a little more. last:
 * there is no more text. *ret_done: everything is in out. Errors: RQ_ENOMEM; RQ_EINVAL (see
 * ret_problem). */
rq_err load_table_read(load_table *t, rq_buf *text, bool last, rq_buf *out, size_t out_max, bool *ret_done,
                       char ret_problem[static LOAD_TABLE_PROBLEM_BYTES]);

/* See rows_writer_stored_bytes(). */
uint64_t load_table_stored_bytes(const load_table *t);

/* Ends the stream behind the rows that are there: for a look at the beginning of a file. Errors: RQ_ENOMEM. */
rq_err load_table_end(load_table *t, rq_buf *out);

#endif
