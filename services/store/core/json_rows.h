/* Writes results as the JSON that clients get (docs/http-api.md), into a buffer that the caller
 * empties when it likes. Knows values, not statements: sqlite/stmt_rows.c feeds it from SQLite.
 *
 * A document begins with json_begin and ends with json_end. Between them, each statement has one of
 * json_write_result, json_error_result and json_empty_result; or it has json_rows_begin, then
 * json_row and json_cell_*... for each row, and json_rows_end. The only error is lack of memory.
 * json_failed() tells of it from then on, and what was written is void. */
#ifndef RQ_STORE_JSON_ROWS_H
#define RQ_STORE_JSON_ROWS_H

#include <stdbool.h>
#include <stdint.h>

#include "base/bytes.h"
#include "result.h"

typedef struct json_options {
        bool associative, timings, pretty, blob_array;
        bool typed; /* results as in core/typed_rows.h; then none of the options above counts */
        bool is_lossy; /* for entries before the rule results_keep_values: conversions may change a value */
        bool codes; /* errors have "code", or in typed form also "extended_code" */
        bool repeats_error; /* an error of the whole request is also the last result, if no other one has an error */
} json_options;

/* How a column's cells are shown. Its declared type (lower-cased) says that. */
typedef enum json_column_kind {
        JSON_COLUMN_PLAIN,
        JSON_COLUMN_BOOLEAN,  /* boolean: 1 and 0 as true and false */
        JSON_COLUMN_TIME,     /* date, datetime, timestamp: RFC 3339 */
        JSON_COLUMN_TEXTUAL,  /* text, json, varchar...: a BLOB of UTF-8 is shown as string */
} json_column_kind;

typedef struct json_column {
        const char *name;      /* borrowed until json_rows_end */
        /* Declared type, in any case of letters; NULL: there is none, and the first row shows what
         * it is. */
        const char *type;
} json_column;

typedef struct json_writer json_writer;

json_writer *json_writer_new(void);                    /* NULL: out of memory */
json_writer *json_writer_free(json_writer *w);

/* Begins a document. What was in the buffer is dropped. */
void json_begin(json_writer *w, const json_options *options);

/* Begins the same document again. Its status keeps the first error. */
void json_restart(json_writer *w);

/* A position between two results. json_reset_bytes() invalidates it. */
typedef struct json_mark {
        size_t size;
        uint32_t result_count;
} json_mark;

json_mark json_get_mark(const json_writer *w);
/* Discards the results after the mark. The status keeps the first error. */
void json_rewind(json_writer *w, json_mark mark);

/* The result of a statement that returns no rows. It may have changed nothing ({}). inserted:
 * last_insert_id is shown. In associative form "rows":null is shown last. elapsed_ns is shown with
 * the option timings. */
void json_write_result(json_writer *w, bool inserted, int64_t last_insert_id, int64_t rows_affected,
                       uint64_t elapsed_ns);
/* {"error":...}; with of_query, in associative form: {"rows":[],"error":...}. */
void json_error_result(json_writer *w, const char *text, bool of_query);
/* {} ; in associative form {"rows":[]} (of_query) or {"rows":null}. */
void json_empty_result(json_writer *w, bool of_query);

/* Begins the rows of a statement. first_types: the storage classes of the first row's cells
 * ("integer", "real", "text", "blob", "" for NULL), for columns without a declared type; NULL:
 * there are no rows. Both arrays have column_count members. */
void json_rows_begin(json_writer *w, const json_column *columns, uint32_t column_count, const char *const *first_types);
void json_row(json_writer *w); /* begins the next row; its cells follow in column order */
void json_cell_null(json_writer *w);
void json_cell_integer(json_writer *w, int64_t value);
void json_cell_real(json_writer *w, double value);
void json_cell_text(json_writer *w, rq_bytes value);
void json_cell_blob(json_writer *w, rq_bytes value);
bool json_cell_blob_is_base64(const json_writer *w); /* of the next cell */
void json_rows_end(json_writer *w, uint64_t elapsed_ns);
/* Ends the rows of a statement that failed on the way: "error" follows what was written, in the
 * same object. */
void json_rows_failed(json_writer *w, const char *text);

/* What a statement is, which is written instead of a result, in typed form. parameters: their
 * names; NULL for a parameter without one. */
typedef struct json_description {
        const char *const *parameters;
        uint32_t parameter_count;
        const json_column *columns;
        uint32_t column_count;
        bool explains, reads; /* it is an EXPLAIN; it changes nothing */
} json_description;
void json_described(json_writer *w, const json_description *d);

/* What typed results tell of changes. To be called before the statement's rows end, or before its
 * error is written. */
void json_note_changes(json_writer *w, int64_t rows_affected, bool inserted, int64_t last_insert_id);
/* SQLite's code of the next error; without this call it is SQLITE_ERROR. */
void json_note_code(json_writer *w, error_code code);
/* The code that the next error is reported with instead, unless ERROR_NONE. The "code" of a typed result stays the
 * primary one of json_note_code(). */
void json_note_cause(json_writer *w, error_code cause);
/* Where in the statement's text the next error is, for typed results. Without this call nobody knows. */
void json_note_offset(json_writer *w, size_t offset);

/* Ends "results". error: the error of the whole request, or NULL. The gateway writes the closing
 * brace (proto/README.md, Results). */
void json_end(json_writer *w, const char *error);

/* Behind that: what the session of the request remembers. */
void json_put_session(json_writer *w, const char *notes);
/* Likewise: members that are JSON already, each after a comma. */
void json_put_members(json_writer *w, const char *members);

/* Likewise: which past state was read, and whether it has every change up to the requested point. */
void json_put_as_of(json_writer *w, uint64_t index, const char *time, bool is_complete);

/* What was written since json_begin or the last json_reset_bytes. The caller may send it and reset
 * the buffer at any time between calls. */
rq_bytes json_bytes(const json_writer *w);
void json_reset_bytes(json_writer *w);
bool json_failed(const json_writer *w);
/* The errors and the session state of the document so far. Borrowed until the next json_begin. */
const result_status *json_status(const json_writer *w);

#endif
