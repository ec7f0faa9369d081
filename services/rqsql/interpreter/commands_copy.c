/* psql's \copy: rows from and to files of this machine, as PostgreSQL writes them. */
#include <stdlib.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "client/commands/data.h"
#include "client/io/new_file.h"
#include "client/show/value.h"
#include "client/session/target.h"
#include "client/sql/node_sql.h"
#include "client/sql/transaction.h"
#include "core/copy_rows.h"
#include "execute/statement.h"
#include "interpreter/commands.h"

static void say_count(session *s, uint64_t count) {
        (void) fprintf(session_notes(s), "COPY %llu\n", (unsigned long long) count);
}

/* As psql, which takes ~ for the home folder also in quotes. NULL: out of memory. */
static char *path_of(rq_bytes name) {
        const char *home = getenv("HOME");
        const bool in_home = home != NULL && name.size > 1 && memcmp(name.data, "~/", 2) == 0;
        char *path = NULL;
        if (asprintf(&path, "%s%.*s", in_home ? home : "", (int) name.size - in_home,
                     (const char *) name.data + in_home) < 0)
                return NULL;
        return path;
}

static rq_err put_name(rq_buf *sql, rq_bytes name) { return value_append_quoted(sql, name, '"'); }

/* --- out of the database ----------------------------------------------------------- */

/* With the table before it a name that no column has is an error, and no text. */
static rq_err put_query(rq_buf *sql, const copy_line *line) {
        if (line->query.size > 0)
                return rq_buf_append_bytes(sql, line->query);
        rq_err r = rq_buf_append_text(sql, line->columns.size > 0 ? "SELECT " : "SELECT *");
        for (size_t at = 0; at < line->columns.size && r >= 0;) {
                const rq_bytes name = rq_bytes_text((const char *) line->columns.data + at);
                r = at > 0 ? rq_buf_append_text(sql, ",") : RQ_OK;
                if (r >= 0)
                        r = put_name(sql, line->table);
                if (r >= 0)
                        r = rq_buf_append_text(sql, ".");
                if (r >= 0)
                        r = put_name(sql, name);
                at += name.size + 1;
        }
        if (r >= 0)
                r = rq_buf_append_text(sql, " FROM ");
        return r < 0 ? r : put_name(sql, line->table);
}

/* Returns whether all rows were written. */
static bool write_rows(session *s, const copy_line *line, FILE *out, uint64_t *ret_count) {
        RQ_CLEANUP(rq_buf_done) rq_buf sql = {0};
        FILE *const before = s->out;
        const row_style style = s->style;
        const bool failed = s->failed, timer = s->timer, unpaged = s->unpaged;
        if (put_query(&sql, line) < 0) {
                session_error(s, "out of memory");
                return false;
        }
        *ret_count = 0;
        s->style = (row_style) { .form = ROWS_COPY, .copy = &line->format, .copied = ret_count,
                                 .terminal = isatty(fileno(out)) };
        s->out = out;
        s->failed = s->timer = false;
        s->unpaged = true;
        statement_run(s, rq_buf_bytes(&sql));
        const bool done = !s->failed && !http_cancelled;
        s->failed |= failed;
        s->timer = timer;
        s->unpaged = unpaged;
        s->out = before;
        s->style = style;
        return done;
}

static void copy_to(session *s, const copy_line *line) {
        RQ_CLEANUP(rq_freep) char *path = path_of(line->name);
        uint64_t count;
        new_file file;
        if (path == NULL) {
                session_error(s, "out of memory");
        } else if (line->format.encoding.size > 0) {
                session_error(s, "\\copy writes UTF-8: iconv makes another encoding of it");
        } else if (line->place == COPY_STREAM || line->place == COPY_OWN_STREAM) {
                (void) write_rows(s, line, line->place == COPY_STREAM ? s->out : stdout, &count);
        } else if (line->place == COPY_PROGRAM) {
                FILE *program = session_start_program(path, "we");
                const bool done = program != NULL && write_rows(s, line, program, &count);
                if (program == NULL || pclose(program) != 0)
                        session_error(s, "the program has failed: %s", path);
                else if (done)
                        say_count(s, count);
        } else if (!new_file_open(&file, path)) {
                session_error(s, "%s: %s", path, strerror(errno));
        } else {
                const bool done = write_rows(s, line, file.file, &count);
                if (!new_file_close(&file, done))
                        session_error(s, "%s: %s", path, strerror(errno));
                else if (done)
                        say_count(s, count);
        }
}

/* --- into a table ------------------------------------------------------------------- */

typedef struct upload {
        copy_rows rows;
        rq_buf text;            /* that the request hasn't taken yet */
} upload;

static ssize_t on_read(void *arg, char *to, size_t size) {
        upload *u = arg;
        while (u->text.size < size && copy_rows_next(&u->rows, &u->text))
                ;
        if (u->rows.problem[0] != '\0') {
                errno = EIO;
                return -1;
        }
        size = u->text.size < size ? u->text.size : size;
        memcpy(to, u->text.data, size);
        rq_buf_consume(&u->text, size);
        return (ssize_t) size;
}

/* A load would make a new table, but psql's users expect an error. */
static bool has_table(session *s, rq_bytes table) {
        RQ_CLEANUP(http_answer_done) http_answer answer = {0};
        RQ_CLEANUP(answer_tree_done) answer_tree tree = {0};
        RQ_CLEANUP(rq_buf_done) rq_buf sql = {0};
        if (rq_buf_append_text(&sql, "SELECT name FROM pragma_table_info(") < 0 || node_sql_quote(&sql, table) < 0 ||
            rq_buf_append_text(&sql, ") LIMIT 1") < 0) {
                session_error(s, "out of memory");
                return false;
        }
        const json_value *result = node_sql_read(s, rq_buf_bytes(&sql), false, &answer, &tree);
        if (result != NULL && rows_count(result) == 0)
                session_error(s, "there is no table %.*s: create it first, or use .import, which does",
                              (int) table.size, (const char *) table.data);
        return result != NULL && rows_count(result) > 0;
}

/* Takes the file's own header away, and writes one if columns were named: else values go by their places. *ret_shift:
 * how many lines what follows is further down than in the file. */
static rq_err put_header(upload *u, const copy_line *line, size_t *ret_shift) {
        if (line->format.header)
                (void) copy_rows_next(&u->rows, &u->text);
        u->text.size = 0;
        rq_err r = RQ_OK;
        for (size_t at = 0; at < line->columns.size && r >= 0;) {
                const rq_bytes name = rq_bytes_text((const char *) line->columns.data + at);
                r = rq_buf_append_text(&u->text, at > 0 ? ",\"" : "\"");
                for (size_t i = 0; i < name.size && r >= 0; i++)
                        r = rq_buf_printf(&u->text, "%s%c", name.data[i] == '"' || name.data[i] == '\\' ? "\\" : "",
                                          name.data[i]);
                if (r >= 0)
                        r = rq_buf_append_text(&u->text, "\"");
                at += name.size + 1;
        }
        *ret_shift = line->columns.size > 0 && u->rows.lines == 0;
        for (size_t i = 0; i < u->rows.lines + *ret_shift && r >= 0; i++)
                r = rq_buf_append_text(&u->text, "\n");
        return r;
}

/* The node counts the lines of what it got. */
static void correct_line(rq_buf *text, size_t shift) {
        static const char word[] = "line ";
        char *at = text->size > 0 && shift > 0 ? memmem(text->data, text->size, word, sizeof word - 1) : NULL;
        if (at == NULL)
                return;
        char number[24] = "", corrected[24];
        const size_t from = (size_t) (at - (char *) text->data) + sizeof word - 1;
        size_t digits = 0;
        while (from + digits < text->size && digits + 1 < sizeof number && text->data[from + digits] >= '0' &&
               text->data[from + digits] <= '9')
                number[digits] = (char) text->data[from + digits], digits++;
        if (digits == 0)
                return;
        const size_t size = (size_t) snprintf(corrected, sizeof corrected, "%llu", strtoull(number, NULL, 10) - shift);
        memcpy(text->data + from, corrected, size);
        memmove(text->data + from + size, text->data + from + digits, text->size - from - digits);
        text->size -= digits - size;
}

static void say_loaded(session *s, http_answer *answer) {
        RQ_CLEANUP(answer_tree_done) answer_tree tree = {0};
        const json_value *root = NULL;
        if (answer_tree_read(&tree, &answer->body, JSON_NO_BLOBS, &root) < 0) {
                session_error(s, "what answers there is no node: its answer isn't JSON as it should be");
                return;
        }
        const json_value *results = json_member(root, "results"), *result = results != NULL ? results->first : NULL;
        const json_value *error = json_member(result, "error"), *rows = json_member(result, "rows_affected");
        if (error != NULL)
                session_error(s, "%.*s", (int) error->text.size, (const char *) error->text.data);
        else
                (void) fprintf(session_notes(s), "COPY %.*s%s\n", rows != NULL ? (int) rows->text.size : 1,
                               rows != NULL ? (const char *) rows->text.data : "0", target_database_find(s).note);
}

/* Whether the node's error suggests options of a load, which \copy doesn't take. */
static bool suggests_options(rq_bytes error) {
        static const char option[] = "ask=no";
        return error.size > 0 && memmem(error.data, error.size, option, sizeof option - 1) != NULL;
}

static rq_err put_path(rq_buf *path, const copy_line *line) {
        rq_err r = rq_buf_append_text(path, "db/load?table=");
        if (r >= 0)
                r = rq_url_escape(path, line->table);
        if (r >= 0)
                r = rq_buf_printf(path, "%s&header=%s%s", COPY_ROWS_PARAMETERS, line->columns.size > 0 ? "yes" : "no",
                                  line->format.encoding.size > 0 ? "&encoding=" : "");
        return r < 0 ? r : rq_url_escape(path, line->format.encoding);
}

static void load(session *s, const copy_line *line, const char *name, upload *u) {
        RQ_CLEANUP(http_answer_done) http_answer answer = {0};
        RQ_CLEANUP(rq_buf_done) rq_buf path = {0};
        static const cookie_io_functions_t functions = { .read = on_read };
        size_t shift = 0;
        if (put_path(&path, line) < 0 || put_header(u, line, &shift) < 0) {
                session_error(s, "out of memory");
                return;
        }
        const bool any = copy_rows_next(&u->rows, &u->text);
        FILE *file = any ? fopencookie(u, "r", functions) : NULL;
        if (file != NULL) {
                http_send(&s->http,
                          &(http_request) { .method = "POST",
                                            .path = rq_buf_bytes(&path),
                                            .type = "application/octet-stream",
                                            .upload = file,
                                            .endless = true },
                          &answer);
                (void) fclose(file);
                correct_line(&answer.body, shift);
        }
        const bool needs_import = suggests_options(rq_buf_bytes(&answer.body));
        if (u->rows.problem[0] != '\0')
                session_error(s, "%s: %s", name, u->rows.problem);
        else if (any && file == NULL)
                session_error(s, "out of memory");
        else if (!any)
                say_count(s, 0);
        else if (answer.status != 200)
                session_refused(s, &answer, true);
        else
                say_loaded(s, &answer);
        if (needs_import && !s->json_errors)
                (void) fputs("Hint: these options belong to .import, not to \\copy. For example: .import FILE TABLE "
                             "ask=no\n", stderr);
}

static FILE *open_source(session *s, const copy_line *line, const char *path) {
        if (line->place == COPY_PROGRAM)
                return session_start_program(path, "re");
        if (line->place == COPY_FILE)
                return fopen(path, "re");
        if (s->interactive && (line->place == COPY_OWN_STREAM || s->reading == NULL))
                (void) fputs("Type the rows, and \\. on a line of its own behind them.\n", s->out);
        return line->place == COPY_STREAM && s->reading != NULL ? s->reading : stdin;
}

/* A load that is refused here is missing in a transaction whose statements wait: that mustn't be committed without
 * it. */
static bool may_load(session *s, const copy_line *line) {
        if (!transaction_lets_load(s))
                return false;
        if (!node_can_import(s)) {
                session_error(s, "this node can't load rows: only rq's do, from version 0.2 on");
                return false;
        }
        return node_sql_may_load_into(s, line->table) && has_table(s, line->table);
}

static void copy_from(session *s, const copy_line *line) {
        RQ_CLEANUP(rq_freep) char *path = path_of(line->name);
        RQ_CLEANUP(rq_buf_done) rq_buf rest = {0};
        const bool is_stream = line->place == COPY_STREAM || line->place == COPY_OWN_STREAM,
                   is_within = is_stream && s->reading != NULL, /* the rows are there, whatever is done with them */
                   may = may_load(s, line);
        FILE *in = path != NULL && (may || is_within) ? open_source(s, line, path) : NULL;
        if (in == NULL) {
                if (may)
                        session_error(s, "%s: %s", path != NULL ? path : "", strerror(errno));
                return;
        }
        upload u = { .rows = { .in = in, .format = &line->format } };
        if (may)
                load(s, line, is_stream ? "stdin" : path, &u);
        while (is_within && copy_rows_next(&u.rows, &rest))
                rest.size = 0;
        rq_buf_done(&u.text);
        if (is_within)
                s->rows_read += u.rows.lines;
        if (is_stream)
                clearerr(in);
        else if (line->place == COPY_FILE)
                (void) fclose(in);
        else if (pclose(in) != 0)
                session_error(s, "the program has failed: %s", path);
}

void command_copy(session *s, rq_bytes text) {
        char problem[COPY_PROBLEM_BYTES];
        copy_line line;
        if (copy_line_read(text, &line, problem) < 0) {
                session_error(s, "%s", problem);
                return;
        }
        if (!line.from && transaction_waits_here(s))
                session_error(s, "the statements of the transaction wait for COMMIT: end it first");
        else
                (line.from ? copy_from : copy_to)(s, &line);
        copy_line_done(&line);
}
