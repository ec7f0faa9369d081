/* The nodes' status documents, and tables made of them. */
#ifndef RQ_RQCTL_TASK_DOCUMENTS_H
#define RQ_RQCTL_TASK_DOCUMENTS_H

#include "client/io/document.h"
#include "task/control.h"

/* Says why document_ask() has failed. */
void document_refused(control *c, const http_answer *answer);

/* "a.b.c"; NULL: there is none. */
const json_value *document_find(const json_value *value, const char *path);

/* The first item of a member that is an array, or NULL. */
const json_value *document_first(const json_value *object, const char *member);

bool document_is(const json_value *value, const char *text);
static inline bool document_is_true(const json_value *value) { return value != NULL && value->kind == JSON_TRUE; }
uint64_t document_number(const json_value *value); /* 0: it is none */

/* Appends a cell to a row, which begins as "["; NULL: nothing is known. */
void cell_put(rq_buf *row, const json_value *value);
void cell_put_text(rq_buf *row, const char *text);

/* The strings of an array, separated by commas. */
void cell_put_list(rq_buf *row, const json_value *array);
/* Moves a row to the list for table_show(), and begins the next one. */
void row_end(rq_buf *rows, rq_buf *row);

/* For people without its scheme. */
void cell_put_address(rq_buf *row, const json_value *url, bool whole);

/* columns: names as a JSON array; rows: arrays with commas between them. */
void table_show(control *c, const char *columns, rq_bytes rows);

#endif
