#include "load/load_table.h"

#include <stdio.h>
#include <stdlib.h>

#include "csv/csv_reader.h"
#include "load/json_records.h"
#include "load_rows.h"
#include "server/fields.h"

enum {
        BLANKS_MAX = 1024 * 1024, /* before the first character; they are kept until it comes */
        BEGINNING_BYTES = 3,      /* tell what it is */
};

struct load_table {
        rq_buf name, null, numbers;
        bool skips;
        csv_options options;
        rows_writer *rows;
        csv_reader *csv;    /* one of both, as soon as something is there */
        json_records *json;
        uint64_t bytes;     /* of the stream so far */
        bool is_done;
};

/* Finds the value among the words. If it is none of them, the complaint lists them all. */
static rq_err choose(const char *name, rq_bytes value, const char *const *words, size_t *ret_choice,
                     char problem[static LOAD_TABLE_PROBLEM_BYTES]) {
        char all[64] = "";
        *ret_choice = 0;
        if (value.size == 0)
                return RQ_OK;
        for (size_t i = 0; words[i] != NULL; i++) {
                if (rq_bytes_equal(value, rq_bytes_text(words[i]))) {
                        *ret_choice = i + 1;
                        return RQ_OK;
                }
                (void) snprintf(all + strlen(all), sizeof all - strlen(all), "%s%s", i > 0 ? ", " : "", words[i]);
        }
        (void) snprintf(problem, LOAD_TABLE_PROBLEM_BYTES, "%s must be one of %s", name, all);
        return RQ_EINVAL;
}

/* These two also take what any flag takes. */
static rq_bytes yes_or_no(const params *p, param_id id, rq_bytes value) {
        const flag_value flag = params_has(p, id) ? field_flag(value) : FLAG_INVALID;
        return flag == FLAG_INVALID ? value : rq_bytes_text(flag == FLAG_ON ? "yes" : "no");
}

static rq_err read_options(load_table *t, const params *p, char problem[static LOAD_TABLE_PROBLEM_BYTES]) {
        static const char *const separators[] = { "comma", "semicolon", "tab", "pipe", NULL }, *const headers[] = {
                "yes", "no", NULL
        };
        static const char *const decimals[] = { "point", "comma", NULL }, *const on_error[] = { "stop", "skip", NULL },
                                 *const escapes[] = { "backslash", "none", NULL },
                                 *const asks[] = { "yes", "no", "numbers", NULL };
        const rq_bytes header = yes_or_no(p, PARAM_HEADER, p->header), ask = yes_or_no(p, PARAM_ASK, p->ask);
        size_t choice;
        rq_err r = RQ_OK;
        if (p->separator.size == 1 && p->separator.data[0] != '"' && p->separator.data[0] != '\n' &&
            p->separator.data[0] != '\r')
                t->options.separator = (char) p->separator.data[0];
        else if ((r = choose("separator", p->separator, separators, &choice, problem)) >= 0)
                t->options.separator = "\0,;\t|"[choice];
        if (r >= 0 && (r = choose("header", header, headers, &choice, problem)) >= 0)
                t->options.header = choice == 0 ? CSV_HEADER_FIND : choice == 1 ? CSV_HEADER_YES : CSV_HEADER_NO;
        if (r >= 0 && (r = choose("decimal", p->decimal, decimals, &choice, problem)) >= 0)
                t->options.decimal = "\0.,"[choice];
        if (r >= 0 && (r = choose("escape", p->escape, escapes, &choice, problem)) >= 0)
                t->options.escape = choice == 0   ? CSV_ESCAPE_FIND
                                    : choice == 1 ? CSV_ESCAPE_BACKSLASH
                                                  : CSV_ESCAPE_NONE;
        t->options.has_null = p->has_null;
        if (r >= 0 && (r = choose("on-error", p->on_error, on_error, &choice, problem)) >= 0)
                t->skips = choice == 2;
        if (r >= 0 && (r = choose("ask", ask, asks, &choice, problem)) >= 0) {
                t->options.decides = choice >= 2;
                t->options.is_literal = choice == 2;
        }
        return r;
}

rq_err load_table_new(const params *p, load_table **ret_table, char ret_problem[static LOAD_TABLE_PROBLEM_BYTES]) {
        load_table *t = calloc(1, sizeof *t);
        if (t == NULL)
                return RQ_ENOMEM;
        rq_err r = read_options(t, p, ret_problem);
        if (r >= 0)
                r = rq_buf_append_bytes(&t->name, p->table);
        if (r >= 0)
                r = rq_buf_append_bytes(&t->null, p->null);
        if (r >= 0)
                r = rq_buf_append_bytes(&t->numbers, p->numbers);
        t->options.null = rq_buf_bytes(&t->null);
        if (r >= 0 && (t->rows = rows_writer_new()) == NULL)
                r = RQ_ENOMEM;
        if (r < 0) {
                (void) load_table_free(t);
                return r;
        }
        rows_writer_declare_numbers(t->rows, rq_buf_bytes(&t->numbers), t->options.decimal);
        *ret_table = t;
        return RQ_OK;
}

load_table *load_table_free(load_table *t) {
        if (t == NULL)
                return NULL;
        t->csv = csv_reader_free(t->csv);
        t->json = json_records_free(t->json);
        t->rows = rows_writer_free(t->rows);
        rq_buf_done(&t->name);
        rq_buf_done(&t->null);
        rq_buf_done(&t->numbers);
        free(t);
        return NULL;
}

/* Finds out whether this is JSON, which begins with a bracket behind blanks, or CSV. */
static rq_err begin(load_table *t, rq_bytes text, bool last, rq_buf *out,
                    char problem[static LOAD_TABLE_PROBLEM_BYTES]) {
        static const char *const not_in_files[] = { "//", "/*", "```" }; /* comments in JSON; text copied from a page */
        size_t at = 0;
        while (at < text.size && (text.data[at] <= ' '))
                at++;
        if (text.size - at < BEGINNING_BYTES && !last && at <= BLANKS_MAX)
                return RQ_OK;
        if (at == text.size) {
                (void) snprintf(problem, LOAD_TABLE_PROBLEM_BYTES,
                                at <= BLANKS_MAX ? "the file is empty"
                                                 : "the file begins with more than 1 MiB of blanks");
                return RQ_EINVAL;
        }
        for (size_t i = 0; i < sizeof not_in_files / sizeof not_in_files[0]; i++) {
                if (text.size - at >= strlen(not_in_files[i]) &&
                    memcmp(text.data + at, not_in_files[i], strlen(not_in_files[i])) == 0) {
                        (void) snprintf(problem, LOAD_TABLE_PROBLEM_BYTES,
                                        "the file begins with %s, which is neither CSV nor JSON: remove the text "
                                        "around the data",
                                        not_in_files[i]);
                        return RQ_EINVAL;
                }
        }
        if (text.data[at] == '{' || text.data[at] == '[')
                t->json = json_records_new(t->rows);
        else
                t->csv = csv_reader_new(&t->options, t->rows);
        if (t->json == NULL && t->csv == NULL)
                return RQ_ENOMEM;
        return rq_buf_append(out, LOAD_ROWS_MAGIC, LOAD_ROWS_MAGIC_BYTES);
}

rq_err load_table_end(load_table *t, rq_buf *out) {
        const unsigned flags = t->json != NULL  ? LOAD_ROWS_NAMED | LOAD_ROWS_DEFAULTS
                               : t->csv != NULL ? csv_reader_end(t->csv) | LOAD_ROWS_UNTYPED
                                                : 0u;
        t->is_done = true;
        const unsigned chosen = (t->skips ? LOAD_ROWS_SKIPS : 0u) | (t->options.is_literal ? LOAD_ROWS_KEEPS_TEXT : 0u);
        return rows_writer_finish(t->rows, out, t->bytes, rq_buf_bytes(&t->name), flags | chosen);
}

static rq_err check_numbers(const load_table *t, char problem[static LOAD_TABLE_PROBLEM_BYTES]) {
        enum { SHOWN_BYTES = 100 };
        rq_bytes entry;
        if (!rows_writer_lacks_declared(t->rows, &entry))
                return RQ_OK;
        (void) snprintf(problem, LOAD_TABLE_PROBLEM_BYTES,
                        "the file has no column '%.*s': in numbers=, list names or positions, such as qty,@3",
                        (int) (entry.size < SHOWN_BYTES ? entry.size : SHOWN_BYTES), (const char *) entry.data);
        return RQ_EINVAL;
}

rq_err load_table_read(load_table *t, rq_buf *text, bool last, rq_buf *out, size_t out_max, bool *ret_done,
                       char ret_problem[static LOAD_TABLE_PROBLEM_BYTES]) {
        rq_bytes in = rq_buf_bytes(text);
        size_t before = out->size;
        rq_err r = t->csv == NULL && t->json == NULL ? begin(t, in, last, out, ret_problem) : RQ_OK;
        if (r >= 0 && t->csv != NULL)
                r = csv_reader_read(t->csv, &in, last, out, out_max, ret_problem);
        else if (r >= 0 && t->json != NULL)
                r = json_records_read(t->json, &in, last, out, out_max, ret_problem);
        rq_buf_consume(text, text->size - in.size);
        t->bytes += out->size - before;
        if (r >= 0 && last && text->size == 0 && !t->is_done)
                r = check_numbers(t, ret_problem) ?: load_table_end(t, out);
        *ret_done = t->is_done;
        return r;
}

uint64_t load_table_stored_bytes(const load_table *t) { return rows_writer_stored_bytes(t->rows); }
