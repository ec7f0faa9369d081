/* Writes the rows of a file as the store takes them (proto/load_rows.h), and learns what their
 * columns look like. */
#ifndef RQ_GATEWAY_ROWS_WRITER_H
#define RQ_GATEWAY_ROWS_WRITER_H

#include <stdbool.h>
#include <stdint.h>

#include "base/bytes.h"
#include "load_rows.h"

typedef struct rows_writer rows_writer;

rows_writer *rows_writer_new(void); /* NULL: out of memory */
rows_writer *rows_writer_free(rows_writer *w);

/* Declares columns as numeric; call it before the first column is named. list: names or positions (@1), separated by
 * commas; borrowed. decimal: '.', ',', or 0 if the client hasn't said. The texts of these columns become numbers, or
 * NULL if they mark a missing value. Any other text makes the row a bad one. */
void rows_writer_declare_numbers(rows_writer *w, rq_bytes list, char decimal);
bool rows_writer_is_declared(const rows_writer *w, uint32_t i);
/* Finds an entry of that list that no column matches. */
bool rows_writer_lacks_declared(const rows_writer *w, rq_bytes *ret_entry);

/* The number of the column with this name, which is a new one if the name is new. UINT32_MAX: there
 * are too many columns, or memory is out. */
uint32_t rows_writer_column(rows_writer *w, rq_bytes name);
uint32_t rows_writer_column_count(const rows_writer *w);

/* A row is rows_writer_begin(), a value for each column in order (the last ones may be missing),
 * and rows_writer_end(). It is appended to out. rows_writer_end() tells of errors: RQ_ENOMEM,
 * RQ_ETOOBIG (the row is larger than LOAD_ROWS_RECORD_MAX). */
void rows_writer_begin(rows_writer *w, rq_buf *out, uint64_t line);
void rows_writer_null(rows_writer *w);
/* With LOAD_ROWS_DEFAULTS, rows_writer_null() stands for the column's default, and this for NULL. */
void rows_writer_explicit_null(rows_writer *w);
/* The file has nothing at this place. has_null: it has a sign for NULL. */
void rows_writer_empty(rows_writer *w, bool has_null);
/* may_be_number: for CSV, where "12" may be one. */
void rows_writer_text(rows_writer *w, rq_bytes text, bool may_be_number);
/* For "1.234,50", which may stand for 1234.50: the store takes the number if the column is for
 * numbers, else the text. */
void rows_writer_number(rows_writer *w, rq_bytes text, rq_bytes number);
/* Whether 1.200 may be 1200: all points of some column stand before three digits, and decimal commas are likely, or
 * some are there. Gives the name of the column and a value of it. */
bool rows_writer_has_groups(const rows_writer *w, bool likely, rq_bytes *ret_column, const char **ret_value);
void rows_writer_blob(rows_writer *w, rq_bytes bytes);
void rows_writer_integer(rows_writer *w, int64_t value);
void rows_writer_real(rows_writer *w, double value);
rq_err rows_writer_end(rows_writer *w);

/* A lower bound of the space that the rows so far take in a database. */
uint64_t rows_writer_stored_bytes(const rows_writer *w);

/* Writes, instead of a row, why the line isn't one. */
rq_err rows_writer_bad(rows_writer *w, rq_buf *out, uint64_t line, const char *why);

/* Says how the texts of a column write numbers. is_real: a new table declares the column REAL. example is borrowed
 * until rows_writer_finish(). */
void rows_writer_set_notation(rows_writer *w, uint32_t i, load_rows_notation notation, bool is_real,
                              const char *example);

/* To be called behind all rows. flags: LOAD_ROWS_SKIPS and the like. at: where in the stream the end of out is. */
rq_err rows_writer_finish(rows_writer *w, rq_buf *out, uint64_t at, rq_bytes table, unsigned flags);

#endif
