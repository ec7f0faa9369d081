#include "show/records.h"

#include "base/cleanup.h"
#include "show/value.h"

/* --- line ----------------------------------------------------------------------- */

/* How wide the widest name is; SIZE_MAX: out of memory. */
static size_t widest_of(const row_style *style, const json_value *columns, rq_buf *text) {
        size_t widest = 0;
        for (const json_value *column = columns->first; column != NULL; column = column->next) {
                const size_t width = value_append_shown(text, style, column);
                text->size = 0;
                widest = width > widest ? width : widest;
        }
        return widest;
}

static rq_err put_line(FILE *out, const row_style *style, const json_value *columns, const json_value *row,
                       size_t widest, rq_buf *text) {
        const json_value *value = row->first;
        for (const json_value *column = columns->first; column != NULL && value != NULL;
             column = column->next, value = value->next) {
                const size_t width = value_append_shown(text, style, column);
                const json_value declared = value_declared(column, value);
                if (width == SIZE_MAX || rq_buf_append_text(text, " = ") < 0 ||
                    value_append_shown(text, style, &declared) == SIZE_MAX)
                        return RQ_ENOMEM;
                (void) fprintf(out, "%*s%.*s\n", (int) (widest - width), "", (int) text->size,
                               (const char *) text->data);
                text->size = 0;
        }
        return RQ_OK;
}

/* --- rows of values --------------------------------------------------------------- */

static rq_err append_separator(rq_buf *text, const row_style *style) {
        if (style->form == ROWS_COPY)
                return rq_buf_append(text, &style->copy->separator, 1);
        if (style->separator != NULL && style->form != ROWS_INSERT)
                return rq_buf_append_text(text, style->separator);
        return rq_buf_append(text, style->form == ROWS_LIST ? "|" : ",", 1);
}

static rq_err append_values(rq_buf *text, const row_style *style, const json_value *row, bool are_names) {
        rq_err r = RQ_OK;
        for (const json_value *value = row->first; value != NULL && r >= 0; value = value->next) {
                r = value_append(text, style, value, are_names);
                if (r >= 0 && value->next != NULL)
                        r = append_separator(text, style);
        }
        return r;
}

static rq_err put_row(FILE *out, const row_style *style, const json_value *row, bool are_names, rq_buf *text) {
        text->size = 0;
        const rq_err r = append_values(text, style, row, are_names);
        value_write(out, style, rq_buf_bytes(text));
        (void) fputs(style->row_end != NULL && style->form != ROWS_COPY ? style->row_end : "\n", out);
        return r;
}

/* --- CSV --------------------------------------------------------------------------- */

static bool is_empty(const json_value *row) {
        const json_value *value = row->first;
        while (value != NULL && value->kind == JSON_NULL)
                value = value->next;
        return value == NULL;
}

static void put_empty(rows_writer *w, const char *first) {
        (void) fputs(first, w->out);
        for (uint32_t i = 1; i < w->columns->count; i++)
                (void) fputs(w->style->separator != NULL ? w->style->separator : ",", w->out);
        (void) fputs(w->style->row_end != NULL ? w->style->row_end : "\n", w->out);
}

/* Readers of CSV take a line without any value for no row, so a row of NULLs begins with \N, as in the node's own CSV.
 * But if it is all that there is, a script has asked for a value, and expects nothing. */
static rq_err put_csv(rows_writer *w, const json_value *row, rq_buf *text) {
        if (w->holds_empty)
                put_empty(w, "\\N");
        w->holds_empty = w->count == 0 && is_empty(row);
        if (w->holds_empty)
                return RQ_OK;
        if (!is_empty(row))
                return put_row(w->out, w->style, row, false, text);
        put_empty(w, "\\N");
        return RQ_OK;
}

/* --- json, ndjson ----------------------------------------------------------------- */

static rq_err put_json_row(FILE *out, const row_style *style, const json_value *columns, const json_value *row,
                           rq_buf *text) {
        const json_value *value = row->first;
        rq_err r = RQ_OK;
        text->size = 0;
        for (const json_value *column = columns->first; column != NULL && value != NULL && r >= 0;
             column = column->next, value = value->next) {
                r = rq_buf_append(text, column == columns->first ? "{" : ",", 1);
                if (r >= 0)
                        r = value_append(text, style, column, true);
                if (r >= 0)
                        r = rq_buf_append(text, ":", 1);
                const json_value declared = value_declared(column, value);
                if (r >= 0)
                        r = value_append(text, style, &declared, false);
        }
        if (text->size > 0)
                (void) fwrite(text->data, 1, text->size, out);
        (void) fputc('}', out);
        return r;
}

/* --- insert ----------------------------------------------------------------------- */

static rq_err put_insert(FILE *out, const row_style *style, const json_value *columns, const json_value *row,
                         rq_buf *text) {
        text->size = 0;
        rq_err r = rq_buf_append_text(text, "INSERT INTO ");
        if (r >= 0)
                r = value_append_quoted(text, rq_bytes_text(style->table), '"');
        if (r >= 0)
                r = rq_buf_append_text(text, "(");
        if (r >= 0)
                r = append_values(text, style, columns, true);
        if (r >= 0)
                r = rq_buf_append_text(text, ") VALUES(");
        if (r >= 0)
                r = append_values(text, style, row, false);
        value_write(out, style, rq_buf_bytes(text));
        (void) fputs(");\n", out);
        return r;
}

/* --- all ------------------------------------------------------------------------ */

static bool begins_with_names(const row_style *style) {
        if (style->form == ROWS_COPY)
                return style->copy->header;
        return !style->without_names &&
               (style->form == ROWS_CSV || style->form == ROWS_LIST || style->form == ROWS_QUOTE);
}

rq_err records_begin(rows_writer *w, const json_value *rows) {
        RQ_CLEANUP(rq_buf_done) rq_buf text = {0};
        if (begins_with_names(w->style) && put_row(w->out, w->style, w->columns, true, &text) < 0)
                return RQ_ENOMEM;
        if (w->style->form == ROWS_JSON)
                (void) fputc('[', w->out);
        return records_more(w, rows);
}

rq_err records_more(rows_writer *w, const json_value *rows) {
        RQ_CLEANUP(rq_buf_done) rq_buf text = {0};
        FILE *out = w->out;
        const row_form form = w->style->form;
        const size_t widest = form == ROWS_LINE ? widest_of(w->style, w->columns, &text) : 0;
        rq_err r = widest != SIZE_MAX ? RQ_OK : RQ_ENOMEM;
        for (const json_value *row = rows; r == RQ_OK && row != NULL && !ferror(out); row = row->next, w->count++) {
                if (w->count > 0 && (form == ROWS_JSON || form == ROWS_LINE))
                        (void) fputs(form == ROWS_JSON ? ",\n" : "\n", out);
                if (form == ROWS_CSV)
                        r = put_csv(w, row, &text);
                else if (form == ROWS_INSERT)
                        r = put_insert(out, w->style, w->columns, row, &text);
                else if (form == ROWS_LINE)
                        r = put_line(out, w->style, w->columns, row, widest, &text);
                else if (form == ROWS_JSON || form == ROWS_NDJSON)
                        r = put_json_row(out, w->style, w->columns, row, &text);
                else
                        r = put_row(out, w->style, row, false, &text);
                if (form == ROWS_COPY)
                        ++*w->style->copied;
                if (form == ROWS_NDJSON)
                        (void) fputc('\n', out);
        }
        return r;
}

void records_end(rows_writer *w) {
        if (w->holds_empty)
                put_empty(w, "");
        if (w->style->form == ROWS_JSON)
                (void) fputs("]\n", w->out);
}
