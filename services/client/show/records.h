/* Rows one after the other: line, csv, json, ndjson and insert. */
#ifndef RQ_CLIENT_SHOW_RECORDS_H
#define RQ_CLIENT_SHOW_RECORDS_H

#include "show/rows.h"

/* As those of rows.h. */
rq_err records_begin(rows_writer *w, const json_value *rows);
rq_err records_more(rows_writer *w, const json_value *rows);
void records_end(rows_writer *w);

#endif
