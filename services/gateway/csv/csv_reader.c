#include "csv/csv_reader.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/cleanup.h"
#include "base/csv_number.h"
#include "base/hex.h"
#include "csv/csv_groups.h"
#include "csv/csv_notation.h"
#include "csv/csv_quotes.h"

enum {
        SAMPLE_BYTES = 64 * 1024, /* that are looked at to find out */
        NAME_BYTES   = 32,
        LONGEST_NAME_BYTES = 1000, /* that the store takes */
        SHOWN_BYTES  = 40,
        WHY_BYTES    = 160,
};

struct csv_reader {
        csv_options options;
        rows_writer *rows;
        csv_line current;
        csv_layout layout;
        bool is_decided;
        uint64_t line;
        size_t wanted;     /* a long value isn't looked at again before so many bytes of it are there */
        rq_buf scratch;
        csv_notation *notations; /* of each column; NULL: the options say how numbers are written */
};

csv_reader *csv_reader_new(const csv_options *options, rows_writer *rows) {
        csv_reader *r = calloc(1, sizeof *r);
        if (r == NULL)
                return NULL;
        *r = (csv_reader) { .options = *options,
                           .rows = rows,
                           .line = 1,
                           .current.fields = calloc(CSV_FIELDS_MAX + 1, sizeof(csv_field)) };
        const bool detects = options->decimal == '\0' && !options->is_literal;
        if (detects)
                r->notations = calloc(LOAD_ROWS_COLUMNS_MAX, sizeof *r->notations);
        return r->current.fields != NULL && (r->notations != NULL || !detects) ? r : csv_reader_free(r);
}

csv_reader *csv_reader_free(csv_reader *r) {
        if (r == NULL)
                return NULL;
        free(r->current.fields);
        free(r->notations);
        rq_buf_done(&r->scratch);
        free(r);
        return NULL;
}

unsigned csv_reader_end(csv_reader *r) {
        if (r->notations != NULL)
                csv_notation_decide(r->notations, r->layout.syntax.separator, r->rows);
        return (r->layout.is_named ? LOAD_ROWS_NAMED : 0u) | (r->layout.may_lack_names ? LOAD_ROWS_UNSURE : 0u);
}

static void pass(csv_reader *r, rq_bytes *in, size_t size) {
        r->line += csv_lines_in(rq_bytes_of(in->data, size), r->layout.syntax.end);
        *in = rq_bytes_of(in->data + size, in->size - size);
}

/* The value without doubled quotes and escapes. SIZE_MAX bytes: out of memory. */
static rq_bytes text_of(csv_reader *r, const csv_field *f) {
        const bool escapes = r->layout.syntax.escapes && f->size > 0 && memchr(f->at, '\\', f->size) != NULL;
        if (!f->has_doubled && !escapes)
                return rq_bytes_of(f->at, f->size);
        r->scratch.size = 0;
        return csv_field_append(f, escapes, &r->scratch) >= 0 ? rq_buf_bytes(&r->scratch)
                                                              : rq_bytes_of(NULL, SIZE_MAX);
}

/* --- the header -------------------------------------------------------------------- */

/* Names column i. The second one with the name id becomes id_2. Errors: RQ_ENOMEM; RQ_ETOOBIG (too many columns). */
static rq_err add_column(csv_reader *r, uint32_t i, rq_bytes name) {
        RQ_CLEANUP(rq_buf_done) rq_buf own = {0};
        char number[NAME_BYTES];
        if (i >= LOAD_ROWS_COLUMNS_MAX)
                return RQ_ETOOBIG;
        if (name.size == 0)
                name = rq_bytes_of(number, (size_t) snprintf(number, sizeof number, "c%u", i + 1));
        uint32_t at = rows_writer_column(r->rows, name);
        for (unsigned twin = 2; at < i; twin++) {
                own.size = 0;
                if (rq_buf_append_bytes(&own, name) < 0 || rq_buf_printf(&own, "_%u", twin) < 0)
                        return RQ_ENOMEM;
                at = rows_writer_column(r->rows, rq_buf_bytes(&own));
        }
        return at == i ? RQ_OK : RQ_ENOMEM;
}

static bool is_missing_or_twice(const csv_line *l, uint32_t i) {
        const rq_bytes name = csv_trimmed(rq_bytes_of(l->fields[i].at, l->fields[i].size));
        bool is_twice = name.size == 0;
        for (uint32_t k = 0; k < l->count && !is_twice; k++)
                is_twice = k != i && rq_bytes_equal(name, csv_trimmed(rq_bytes_of(l->fields[k].at, l->fields[k].size)));
        return is_twice;
}

/* Names column i by the line at hand, and by what the lines above that say of it (groups). */
static rq_err name_column(csv_reader *r, uint32_t i, rq_buf *groups) {
        const csv_line *l = &r->current;
        if (!r->layout.is_named)
                return add_column(r, i, (rq_bytes) {0});
        const rq_bytes name = csv_trimmed(text_of(r, &l->fields[i]));
        if (name.size == SIZE_MAX)
                return RQ_ENOMEM;
        if (groups == NULL || groups[i].size + name.size > LONGEST_NAME_BYTES || !is_missing_or_twice(l, i))
                return add_column(r, i, name);
        const rq_err e = rq_buf_append_bytes(&groups[i], name);
        return e >= 0 ? add_column(r, i, csv_trimmed(rq_buf_bytes(&groups[i]))) : e;
}

/* Names the columns by the line at hand, if that is the header. */
static rq_err name_columns(csv_reader *r, rq_buf *groups, char problem[static CSV_PROBLEM_BYTES]) {
        const csv_line *l = &r->current;
        uint32_t names = r->layout.is_named ? l->count : r->layout.columns;
        while (r->layout.is_named && names > r->layout.used && l->fields[names - 1].size == 0)
                names--;
        for (uint32_t i = 0; i < names; i++) {
                const rq_err e = name_column(r, i, groups);
                if (e == RQ_ETOOBIG) {
                        (void) snprintf(problem, CSV_PROBLEM_BYTES, "line %llu: there are more than %d columns",
                                        (unsigned long long) r->line, LOAD_ROWS_COLUMNS_MAX);
                        return RQ_EINVAL;
                }
                if (e < 0)
                        return e;
        }
        return RQ_OK;
}

/* Reads each column's group from the lines above the header. NULL: there are none. */
static rq_err read_groups(csv_reader *r, rq_bytes in, rq_buf **ret_groups) {
        const csv_layout *l = &r->layout;
        if (l->groups_at == l->begins_at)
                return RQ_OK;
        *ret_groups = calloc(CSV_FIELDS_MAX, sizeof **ret_groups);
        return *ret_groups == NULL ? RQ_ENOMEM
                                   : csv_groups_read(rq_bytes_of(in.data + l->groups_at, l->begins_at - l->groups_at),
                                                     &l->syntax, &r->current, *ret_groups, l->used);
}

static void free_groups(rq_buf **groups) {
        for (uint32_t i = 0; *groups != NULL && i < CSV_FIELDS_MAX; i++)
                rq_buf_done(&(*groups)[i]);
        free(*groups);
}

/* How much of the file is looked at to find out how it is written. The same for each file, in
 * whatever pieces it comes. 0: more is needed. */
static size_t sample_size(rq_bytes in, bool last) {
        if (last && in.size < SAMPLE_BYTES)
                return in.size;
        if (in.size < SAMPLE_BYTES)
                return 0;
        const uint8_t *end = memchr(in.data, '\n', in.size);
        end = end != NULL ? end : memchr(in.data, '\r', in.size - 1);
        if (end == NULL)
                return last || in.size > LOAD_ROWS_RECORD_MAX ? in.size : 0;
        const size_t line = (size_t) (end - in.data) + 1;
        return line > SAMPLE_BYTES ? line : SAMPLE_BYTES;
}

/* Reads the first lines, up to the first row of data. */
static rq_err decide(csv_reader *r, rq_bytes *in, size_t size, bool last, char problem[static CSV_PROBLEM_BYTES]) {
        csv_layout *l = &r->layout;
        RQ_CLEANUP(free_groups) rq_buf *groups = NULL;
        rq_err e = csv_layout_find(&r->options, rq_bytes_of(in->data, size), last && in->size < SAMPLE_BYTES,
                                   &r->current, l, problem);
        if (e >= 0)
                e = read_groups(r, *in, &groups);
        if (e < 0)
                return e;
        r->is_decided = true;
        if (l->writes_null) {
                r->options.null = rq_bytes_text("NULL");
                r->options.has_null = true;
        }
        pass(r, in, l->begins_at);
        size = l->is_named ? csv_line_split(&r->current, &l->syntax, *in, last) : 0;
        e = name_columns(r, groups, problem);
        pass(r, in, size);
        return e;
}

/* --- rows -------------------------------------------------------------------------- */

/* C:\new, but not C:\\new. */
static bool is_path(const csv_field *f) {
        return f->size > 3 && (f->at[0] | 0x20) >= 'a' && (f->at[0] | 0x20) <= 'z' && f->at[1] == ':' &&
               f->at[2] == '\\' && f->at[3] != '\\';
}

/* Whether all backslashes in the value may belong to signs like \n and \\. */
static bool may_be_escaped(const csv_field *f) {
        bool any = false;
        if (is_path(f))
                return false;
        for (size_t i = 0; i < f->size; i++) {
                if (f->at[i] != '\\')
                        continue;
                any = true;
                if (++i == f->size || strchr("\\0btnrvf", f->at[i] != '\0' ? f->at[i] : 'x') == NULL)
                        return false;
        }
        return any;
}

/* The same for MySQL's OUTFILE with commas, which puts a backslash only before itself, quotes, separators and line
 * ends. A value that it would have written otherwise says that no backslash of the file changes anything. */
static bool may_be_doubled(csv_reader *r, const csv_field *f) {
        const csv_syntax *s = &r->layout.syntax;
        bool any = false, fits = !f->has_doubled;
        if (!f->is_quoted && f->size == 2 && memcmp(f->at, "\\N", 2) == 0)
                return false;
        for (size_t i = 0; i < f->size && fits; i++) {
                if (f->at[i] != '\\')
                        continue;
                const uint8_t next = ++i < f->size ? f->at[i] : 'x';
                any = true;
                fits = next == '\\' || next == '"' || next == '0' || next == (uint8_t) s->separator ||
                       next == (uint8_t) s->end;
        }
        r->layout.may_double = fits;
        return any && fits;
}

static bool has_escaped_quote(const csv_line *l) {
        for (uint32_t i = 0; i < l->count; i++) {
                const csv_field *f = &l->fields[i];
                if (f->is_quoted && f->size > 0 && f->at[f->size - 1] == '\\')
                        return true;
        }
        return false;
}

/* Why the line is no row; NULL: it is one. */
static const char *find_fault(csv_reader *r, char why[static WHY_BYTES]) {
        const csv_line *l = &r->current;
        const uint32_t count = rows_writer_column_count(r->rows);
        if (l->is_odd)
                return has_escaped_quote(l) ? "text follows a closing quote: pass escape=backslash, because this file "
                                              "writes a quote inside a value as \\\""
                                            : "text follows a closing quote: write a quote inside a value as \"\"";
        if (l->count != count) {
                (void) snprintf(why, WHY_BYTES, "%u value%s, where there are %u columns", l->count,
                                l->count == 1 ? "" : "s", count);
                return why;
        }
        for (uint32_t i = 0; i < count; i++) {
                const csv_field *f = &l->fields[i];
                if (f->size == 4 && !f->is_quoted && !r->options.has_null && !r->options.decides &&
                    memcmp(f->at, "NULL", 4) == 0)
                        return "NULL may be a missing value or text: pass null=NULL, or null= if it is text";
                const bool may_escape = r->layout.may_escape && (!f->is_quoted || r->layout.has_null);
                if ((may_escape && f->size > 1 && memchr(f->at, '\\', f->size) != NULL && may_be_escaped(f)) ||
                    (r->layout.may_double && may_be_doubled(r, f))) {
                        const int size = f->size < SHOWN_BYTES ? (int) f->size : 0;
                        (void) snprintf(why, WHY_BYTES, "%.*s%sa backslash may be literal or start an escape, as in "
                                        "\\n: pass escape=none or escape=backslash",
                                        size, (const char *) f->at, size > 0 ? ": " : "");
                        return why;
                }
        }
        return NULL;
}

/* x'00FF', as our own CSV has it. */
static bool read_blob(csv_reader *r, const csv_field *f) {
        if (f->size < 3 || f->is_quoted || f->at[0] != 'x' || f->at[1] != '\'' || f->at[f->size - 1] != '\'' ||
            f->size % 2 == 0)
                return false;
        r->scratch.size = 0;
        if (rq_buf_reserve(&r->scratch, f->size) < 0)
                return false;
        for (size_t i = 2; i + 1 < f->size; i += 2) {
                const int high = rq_hex_digit(f->at[i]), low = rq_hex_digit(f->at[i + 1]);
                if (high < 0 || low < 0)
                        return false;
                r->scratch.data[r->scratch.size++] = (uint8_t) (high << 4 | low);
        }
        return true;
}

static bool is_null(const csv_reader *r, const csv_field *f) {
        const rq_bytes null = r->options.null;
        return (f->size == 2 && !f->is_quoted && memcmp(f->at, "\\N", 2) == 0) ||
               (null.size > 0 && f->size == null.size && (!f->is_quoted || r->layout.quotes_all) &&
                memcmp(f->at, null.data, null.size) == 0);
}

/* Blanks alone are a value only where separators, or a single column, tell which. */
static bool is_row(const csv_reader *r) {
        const csv_line *l = &r->current;
        return !csv_line_is_empty(l) &&
               (l->count > 1 || rows_writer_column_count(r->rows) == 1 || csv_line_filled(l) > 0);
}

static rq_err put_value(csv_reader *r, uint32_t column) {
        const csv_field *f = &r->current.fields[column];
        char number[CSV_NUMBER_BYTES];
        if (f->size == 0 && (!f->is_quoted || r->layout.quotes_all)) {
                rows_writer_empty(r->rows, r->layout.has_null || r->options.null.size > 0);
                return RQ_OK;
        }
        if (is_null(r, f)) {
                rows_writer_null(r->rows);
                return RQ_OK;
        }
        if (read_blob(r, f)) {
                rows_writer_blob(r->rows, rq_buf_bytes(&r->scratch));
                return RQ_OK;
        }
        rq_bytes text = text_of(r, f);
        if (text.size == SIZE_MAX)
                return RQ_ENOMEM;
        const bool is_declared = rows_writer_is_declared(r->rows, column);
        if (!is_declared && r->notations != NULL)
                csv_notation_add(&r->notations[column], text);
        if (!is_declared && r->options.decimal != '\0' && csv_number_read(text, r->options.decimal, number))
                rows_writer_number(r->rows, text, rq_bytes_text(number));
        else
                rows_writer_text(r->rows, text, true);
        return RQ_OK;
}

static rq_err put_row(csv_reader *r, rq_buf *out) {
        const uint32_t count = rows_writer_column_count(r->rows);
        csv_line *l = &r->current;
        char why[WHY_BYTES];
        for (uint32_t i = 1; i < l->count && r->layout.has_blanks; i++)
                for (csv_field *f = &l->fields[i]; !f->is_quoted && f->size > 0 && f->at[0] == ' '; f->at++)
                        f->size--;
        while (l->count > count && l->fields[l->count - 1].size == 0)
                l->count--;
        const char *fault = find_fault(r, why);
        if (fault != NULL)
                return rows_writer_bad(r->rows, out, r->line, fault);
        rows_writer_begin(r->rows, out, r->line);
        for (uint32_t i = 0; i < count; i++)
                if (put_value(r, i) < 0)
                        return RQ_ENOMEM;
        return rows_writer_end(r->rows);
}

/* Splits the line at the beginning of in. If it is the first one with quotes around a value, and there are tabs, they
 * may turn out to be text. */
static size_t split(csv_reader *r, rq_bytes in, bool last) {
        csv_layout *l = &r->layout;
        const size_t size = csv_line_split(&r->current, &l->syntax, in, last);
        bool is_quoted = size == 0 && (last || in.size > LOAD_ROWS_RECORD_MAX);
        for (uint32_t i = 0; i < r->current.count && size > 0 && l->lacks_quotes; i++)
                is_quoted |= r->current.fields[i].is_quoted;
        if (!l->lacks_quotes || !is_quoted)
                return size;
        l->lacks_quotes = false;
        l->syntax.quotes_are_text = r->current.is_odd ||
                                    csv_quotes_must_be_text(size > 0 ? rq_bytes_of(in.data, size) : in,
                                                            last || size > 0, l->syntax, &r->current);
        return csv_line_split(&r->current, &l->syntax, in, last);
}

/* Semicolons come from where the comma is the decimal sign, and commas from elsewhere. */
static rq_err check_groups(const csv_reader *r, char problem[static CSV_PROBLEM_BYTES]) {
        const char *value;
        rq_bytes column;
        const char separator = r->layout.syntax.separator;
        if (r->options.decimal != '\0' || separator == ',' || r->options.is_literal ||
            !rows_writer_has_groups(r->rows, separator == ';', &column, &value))
                return RQ_OK;
        (void) snprintf(problem, CSV_PROBLEM_BYTES,
                        "column %.*s: the point in %s may be a decimal point or a thousands separator: pass "
                        "decimal=point or decimal=comma",
                        (int) (column.size < NAME_BYTES ? column.size : NAME_BYTES), (const char *) column.data, value);
        return RQ_EINVAL;
}

rq_err csv_reader_read(csv_reader *r, rq_bytes *in, bool last, rq_buf *out, size_t out_max,
                       char ret_problem[static CSV_PROBLEM_BYTES]) {
        rq_err e = RQ_OK;
        if (in->size < r->wanted && !last)
                return RQ_OK;
        r->wanted = 0;
        const size_t sample = r->is_decided ? 0 : sample_size(*in, last);
        if (sample > 0)
                e = decide(r, in, sample, last, ret_problem);
        while (e >= 0 && r->is_decided && in->size > 0 && out->size < out_max) {
                size_t size = split(r, *in, last);
                if (size == 0 && !last && in->size <= LOAD_ROWS_RECORD_MAX) {
                        r->wanted = in->size + in->size / 2;
                        return RQ_OK;
                }
                if (size == 0) {
                        (void) snprintf(ret_problem, CSV_PROBLEM_BYTES,
                                        "line %llu: %sa quote opens a value, and none closes it",
                                        (unsigned long long) r->line, last ? "" : "a row of more than 64 MiB, or ");
                        return RQ_EINVAL;
                }
                if (is_row(r))
                        e = put_row(r, out);
                if (e >= 0) /* an error names the line on which its row begins */
                        pass(r, in, size);
        }
        if (e == RQ_ETOOBIG) {
                (void) snprintf(ret_problem, CSV_PROBLEM_BYTES, "line %llu: a row of more than 64 MiB",
                                (unsigned long long) r->line);
                return RQ_EINVAL;
        }
        return e >= 0 && last && in->size == 0 ? check_groups(r, ret_problem) : e;
}
