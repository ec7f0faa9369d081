#include "core/json_writer.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/assert.h"
#include "core/number_text.h"
#include "core/typed_rows.h"

json_writer *json_writer_new(void) {
        return calloc(1, sizeof(json_writer));
}

json_writer *json_writer_free(json_writer *w) {
        if (w == NULL)
                return NULL;
        rq_buf_done(&w->out);
        rq_buf_done(&w->lead);
        rq_buf_done(&w->row_start);
        rq_buf_done(&w->row_end);
        rq_buf_done(&w->row_next);
        rq_buf_done(&w->row);
        free(w->columns);
        free(w->shown);
        free(w->cell_ends);
        free(w);
        return NULL;
}

static void put_integer(json_writer *w, int64_t value) {
        uint8_t text[JSON_INTEGER_ROOM];
        uint8_t *end = json_integer_put(text, value);
        check(w, rq_buf_append(&w->out, text, (size_t) (end - text)));
}

static void empty(rq_buf *buf) {
        if (buf->capacity > KEPT_BYTES)
                rq_buf_done(buf);
        buf->size = 0;
}

void json_begin(json_writer *w, const json_options *options) {
        empty(&w->out);
        empty(&w->row);
        w->failed = false;
        w->options = *options;
        if (options->typed)
                w->options = (json_options) { .typed = true, .is_lossy = options->is_lossy, .codes = options->codes };
        w->status.error = w->status.request_error = w->cause = ERROR_NONE;
        w->status.session[0] = '\0';
        w->code = ERROR_SQLITE_ERROR;
        w->offset = -1;
        json_note_changes(w, 0, false, 0);
        w->result_count = 0;
        w->in_rows = false;
        put(w, "{");
        break_line(w, 1);
        put(w, "\"results\"");
        put(w, colon(w));
        put(w, "[");
}

void json_restart(json_writer *w) {
        const json_options options = w->options;
        const error_code first = w->status.error;
        json_begin(w, &options);
        w->status.error = first;
}

json_mark json_get_mark(const json_writer *w) {
        rq_assert(!w->in_rows);
        return (json_mark) { .size = w->out.size, .result_count = w->result_count };
}

void json_rewind(json_writer *w, json_mark mark) {
        rq_assert(!w->in_rows && mark.size <= w->out.size);
        w->out.size = mark.size;
        w->result_count = mark.result_count;
}

void json_result_begin(json_writer *w) {
        rq_assert(!w->in_rows);
        if (w->result_count++ > 0)
                put(w, ",");
        break_line(w, RESULT_LEVEL);
        put(w, w->options.typed ? "\n{" : "{");
        w->key_count = 0;
}

void json_note_changes(json_writer *w, int64_t rows_affected, bool inserted, int64_t last_insert_id) {
        w->changes = rows_affected;
        w->inserted = inserted;
        w->last_id = last_insert_id;
}

void json_note_code(json_writer *w, error_code code) { w->code = code; }

void json_note_cause(json_writer *w, error_code cause) { w->cause = cause; }

/* Returns the code of the error that is being written, and records it in the status. */
static error_code take_code(json_writer *w) {
        const error_code code = w->cause != ERROR_NONE ? w->cause : w->code;
        if (w->status.error == ERROR_NONE)
                w->status.error = code;
        w->code = ERROR_SQLITE_ERROR;
        w->cause = ERROR_NONE;
        return code;
}

void json_note_offset(json_writer *w, size_t offset) { w->offset = (int64_t) offset; }

/* Writes what follows the rows of a typed result. */
void json_typed_end(json_writer *w) {
        check(w, typed_changes(&w->out, w->changes, w->inserted, w->last_id));
        put(w, "}");
        json_note_changes(w, 0, false, 0);
}

void json_typed_end_failed(json_writer *w, const char *text) {
        const char *primary = error_code_name(error_code_primary(w->code));
        const char *extended = error_code_name(take_code(w));
        check(w, typed_error(&w->out, text, primary, w->options.codes ? extended : NULL, w->offset));
        put(w, "}");
        json_note_changes(w, 0, false, 0);
        w->offset = -1;
}

static void typed_without_rows(json_writer *w) {
        put(w, "\"cols\":[],\"rows\":[\n],");
        json_typed_end(w);
}

void json_result_key(json_writer *w, const char *key) {
        if (w->key_count++ > 0)
                put(w, ",");
        break_line(w, KEY_LEVEL);
        put(w, "\"");
        put(w, key);
        put(w, "\"");
        put(w, colon(w));
}

void json_result_end(json_writer *w) {
        if (w->key_count > 0)
                break_line(w, RESULT_LEVEL);
        put(w, "}");
}

void json_result_error(json_writer *w, const char *text) {
        const error_code code = take_code(w);
        json_result_key(w, "error");
        put_string(w, text);
        if (!w->options.codes)
                return;
        json_result_key(w, "code");
        put_string(w, error_code_name(code));
}

void json_result_time(json_writer *w, uint64_t elapsed_ns) {
        if (!w->options.timings || elapsed_ns == 0)
                return;
        /* This computes as Go's Duration.Seconds does, so that the digits are the same. */
        double seconds = (double) (elapsed_ns / 1000000000) + (double) (elapsed_ns % 1000000000) / 1e9;
        uint8_t text[JSON_REAL_ROOM];
        uint8_t *end = json_real_put(text, seconds);
        json_result_key(w, "time");
        check(w, rq_buf_append(&w->out, text, (size_t) (end - text)));
}

void json_write_result(json_writer *w, bool inserted, int64_t last_insert_id, int64_t rows_affected,
                       uint64_t elapsed_ns) {
        json_result_begin(w);
        if (w->options.typed) {
                json_note_changes(w, rows_affected, inserted, last_insert_id);
                typed_without_rows(w);
                return;
        }
        if (inserted && last_insert_id != 0) {
                json_result_key(w, "last_insert_id");
                put_integer(w, last_insert_id);
        }
        if (rows_affected != 0) {
                json_result_key(w, "rows_affected");
                put_integer(w, rows_affected);
        }
        json_result_time(w, elapsed_ns);
        if (w->options.associative) {
                json_result_key(w, "rows");
                put(w, "null");
        }
        json_result_end(w);
}

void json_error_result(json_writer *w, const char *text, bool of_query) {
        json_result_begin(w);
        if (w->options.typed) {
                json_typed_end_failed(w, text);
                return;
        }
        if (w->options.associative && of_query) {
                json_result_key(w, "rows");
                put(w, "[]");
        }
        json_result_error(w, text);
        json_result_end(w);
}

void json_empty_result(json_writer *w, bool of_query) {
        json_result_begin(w);
        if (w->options.typed) {
                typed_without_rows(w);
                return;
        }
        if (w->options.associative) {
                json_result_key(w, "rows");
                put(w, of_query ? "[]" : "null");
        }
        json_result_end(w);
}

/* Writes a member of the document itself. */
static void put_member(json_writer *w, const char *quoted_key, const char *text) {
        put(w, ",");
        break_line(w, 1);
        put(w, quoted_key);
        put(w, colon(w));
        put_string(w, text);
}

void json_end(json_writer *w, const char *error) {
        rq_assert(!w->in_rows);
        if (error != NULL && w->options.repeats_error && w->status.error == ERROR_NONE) {
                const error_code code = w->code, cause = w->cause;
                json_error_result(w, error, false);
                w->code = code;
                w->cause = cause;
        }
        if (w->result_count > 0)
                break_line(w, 1);
        put(w, w->options.typed ? "\n]" : "]");
        if (error == NULL)
                return;
        const error_code code = w->status.request_error = take_code(w);
        put_member(w, "\"error\"", error);
        /* A disallowed pragma keeps the general code that version 0.3 gave it. */
        const bool is_denial = code == ERROR_SQLITE_READONLY ||
                               (code == ERROR_SQLITE_AUTH && strcmp(error, "disallowed pragma") != 0);
        const bool is_of_statement = is_denial || error_code_is_duplicate_key(code);
        if (w->options.codes && w->options.typed)
                put_member(w, "\"code\"",
                           error_code_name(is_of_statement ? error_code_primary(code) : ERROR_SQLITE_ERROR));
        if (w->options.codes)
                put_member(w, w->options.typed ? "\"extended_code\"" : "\"code\"", error_code_name(code));
}

void json_put_session(json_writer *w, const char *notes) {
        const size_t size = strlen(notes) + 1;
        rq_assert(size <= sizeof w->status.session);
        memcpy(w->status.session, notes, size);
        put_member(w, "\"session\"", notes);
}

void json_put_members(json_writer *w, const char *members) { put(w, members); }

void json_put_as_of(json_writer *w, uint64_t index, const char *time, bool is_complete) {
        char text[160], incomplete[32] = "";
        if (!is_complete)
                (void) snprintf(incomplete, sizeof incomplete, ",\"incomplete\"%strue", colon(w));
        (void) snprintf(text, sizeof text, "\"as_of\"%s{\"index\"%s%llu,\"time\"%s\"%s\"%s}", colon(w), colon(w),
                        (unsigned long long) index, colon(w), time, incomplete);
        put(w, ",");
        break_line(w, 1);
        put(w, text);
}

rq_bytes json_bytes(const json_writer *w) {
        return rq_buf_bytes(&w->out);
}

void json_reset_bytes(json_writer *w) {
        empty(&w->out);
}

bool json_failed(const json_writer *w) {
        return w->failed;
}

const result_status *json_status(const json_writer *w) {
        return &w->status;
}
