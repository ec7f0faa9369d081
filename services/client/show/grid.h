/* Rows below each other in columns: box, table and markdown. */
#ifndef RQ_CLIENT_SHOW_GRID_H
#define RQ_CLIENT_SHOW_GRID_H

#include "show/rows.h"

/* As rows_put(); rows: the first, or NULL. */
rq_err grid_begin(rows_writer *w, const json_value *rows);
rq_err grid_more(rows_writer *w, const json_value *rows);
void grid_end(rows_writer *w, bool complete);

#endif
