/* The answer to EXPLAIN QUERY PLAN as a tree, as sqlite3 shows it. */
#ifndef RQ_CLIENT_SHOW_PLAN_H
#define RQ_CLIENT_SHOW_PLAN_H

#include "show/rows.h"

/* Whether these are the columns of a plan, in a form that shows it as a tree: one for people, or a list. */
bool plan_is(const row_style *style, const json_value *columns);

/* As those of rows.h. */
rq_err plan_more(rows_writer *w, const json_value *rows);
void plan_end(rows_writer *w);

#endif
