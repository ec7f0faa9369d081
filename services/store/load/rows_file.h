/* Reads the records and values of a file of rows (proto/load_rows.h). */
#ifndef RQ_STORE_ROWS_FILE_H
#define RQ_STORE_ROWS_FILE_H

#include "load/load_problem.h"
#include "load_rows.h"

/* The unread part of a record. Reading past its end yields zeros, and sets is_broken. */
typedef struct rows_cursor { const uint8_t *at; size_t left; bool is_broken; } rows_cursor;

/* Borrows from the record. */
typedef struct rows_value {
        load_rows_tag tag;
        rq_bytes text;   /* of TEXT, NUMBER and BLOB */
        rq_bytes number; /* of NUMBER */
        int64_t integer;
        double real;
} rows_value;

/* Set the first three members, and zero the others. */
typedef struct rows_file {
        const files_io *io;
        int fd;
        load_problem *problem; /* gets all errors */
        rq_buf text;           /* read from the file; the owner frees it */
        size_t used;           /* of text */
        uint64_t read_at;
} rows_file;

uint64_t rows_take(rows_cursor *c, size_t size); /* a little-endian number */
rq_bytes rows_take_bytes(rows_cursor *c);
rows_value rows_take_value(rows_cursor *c);      /* NULL at the end of the row */

/* The two functions return false after an error. A record is valid until the next call. */
bool rows_file_table(rows_file *f, rows_cursor *ret_record);
bool rows_file_next(rows_file *f, uint8_t *ret_kind, rows_cursor *ret_record);

/* Goes to the first record. */
void rows_file_rewind(rows_file *f);

#endif
