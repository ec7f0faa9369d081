/* One value as text, in every form that .mode and \copy have. No other code writes values. */
#ifndef RQ_CLIENT_SHOW_VALUE_H
#define RQ_CLIENT_SHOW_VALUE_H

#include "show/rows.h"

/* Appends the value as programs read it in style's form. is_name: it names a column. Errors: RQ_ENOMEM. */
rq_err value_append(rq_buf *to, const row_style *style, const json_value *value, bool is_name);

/* Appends what people see of it on one line, and returns its width; SIZE_MAX: out of memory. */
size_t value_append_shown(rq_buf *to, const row_style *style, const json_value *value);

/* The value as people and JSON have it: 1 and 0 are true and false if the column is declared BOOLEAN. */
json_value value_declared(const json_value *column, const json_value *value);

/* Appends text between quotes, with each quote within it doubled. Errors: RQ_ENOMEM. */
rq_err value_append_quoted(rq_buf *to, rq_bytes text, char quote);

/* Writes what was made of values. On a terminal no byte of the database may steer it: there it is shown. */
void value_write(FILE *out, const row_style *style, rq_bytes text);

#endif
