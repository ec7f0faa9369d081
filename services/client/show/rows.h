/* The rows of a result in the forms of .mode. */
#ifndef RQ_CLIENT_SHOW_ROWS_H
#define RQ_CLIENT_SHOW_ROWS_H

#include <stdbool.h>
#include <stdio.h>

#include "core/copy_line.h"
#include "core/answer_tree.h"

typedef enum row_form { ROWS_BOX, ROWS_TABLE, ROWS_MARKDOWN, ROWS_LINE, ROWS_LIST, ROWS_CSV, ROWS_JSON, ROWS_NDJSON,
                        ROWS_INSERT, ROWS_QUOTE, ROW_FORM_COUNT, ROWS_COPY /* of \copy; it has no name */ } row_form;

/* Name of a form, as .mode takes it. */
const char *row_form_name(row_form form);

/* Errors: RQ_ENOENT. "column", rqlite's word, is ROWS_TABLE. */
rq_err row_form_named(const char *name, row_form *ret_form);

/* For people; the others are for programs, which want rows and nothing else. */
static inline bool row_form_is_for_people(row_form form) { return form <= ROWS_LINE; }

typedef struct row_style {
        row_form form;
        const char *null_text;  /* shown for NULL in the forms for people */
        const char *list_null;  /* the same in ROWS_LIST, or NULL: nothing */
        const char *table;      /* of ROWS_INSERT */
        bool terminal;          /* out is one: no byte of the database may steer it */
        bool colour;
        bool without_names;     /* of the columns, in tables and CSV */
        bool blob_arrays;       /* a BLOB in JSON: numbers instead of base64 */
        bool escapes_formulas;  /* in ROWS_CSV: text that a spreadsheet would run gets a ' before it */
        const char *separator, *row_end; /* of ROWS_LIST and ROWS_CSV; NULL: their own */
        const int *widths;      /* of .width, for the first columns of a table; 0: as wide as its values */
        size_t width_count;
        const copy_format *copy;         /* of ROWS_COPY */
        uint64_t *copied;                /* counts its rows */
} row_style;

/* A result that comes piece by piece. */
typedef struct rows_writer {
        FILE *out;
        const row_style *style;
        const json_value *columns;
        size_t *widths;         /* of the columns of a table */
        struct grid_cell *cells; /* of the row at hand */
        uint64_t count;         /* rows so far */
        bool is_plan;           /* of a query: it is shown as a tree */
        struct plan *plan;
        bool holds_empty;       /* of CSV: the first row has only NULLs, and isn't written yet */
} rows_writer;

/* Writes columns, which live until rows_end(), and the first rows (rows: the first of them, or NULL). Tables get
 * columns as wide as these rows need, and wider ones when later rows need them. Errors of all: RQ_ENOMEM; what the
 * file says is the caller's to look at. */
rq_err rows_begin(rows_writer *w, FILE *out, const row_style *style, const json_value *columns, const json_value *rows);
rq_err rows_more(rows_writer *w, const json_value *rows);
void rows_end(rows_writer *w, bool complete); /* else it is left open, so that nobody takes it for complete */

/* Writes a result that has columns. Errors: RQ_ENOMEM; what the file says is the caller's to look at. */
rq_err rows_put(FILE *out, const row_style *style, const json_value *result);

/* Writes a result without rows. */
void rows_put_none(FILE *out, const row_style *style, const json_value *columns);

/* Number of its rows. */
size_t rows_count(const json_value *result);

#endif
