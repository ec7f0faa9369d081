/* .import, as sqlite3 has it, with the node's own reader of files. */
#include <fcntl.h>
#include <stdlib.h>
#include <strings.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/temporary.h"
#include "client/commands/data.h"
#include "client/core/answer_tree.h"
#include "client/core/first_line.h"
#include "client/sql/node_sql.h"
#include "interpreter/commands.h"

static const char *const options[] = { "separator=", "header=", "encoding=", "decimal=", "numbers=",
                                       "escape=",    "null=",   "on-error=", "ask=" };
enum { OPTION_SEPARATOR, OPTION_HEADER, OPTION_COUNT = sizeof options / sizeof options[0],
       OPTION_ASK = OPTION_COUNT - 1 };

typedef struct import {
        const char *file, *table;
        char *spooled;            /* where the output of a program is kept, which is then the file */
        unsigned long skip;       /* so many rows at the beginning aren't rows */
        bool is_csv;              /* .separator doesn't count */
        bool is_main;             /* --schema main */
        bool told[OPTION_COUNT];
        rq_buf path;
} import;

/* Takes NAME=VALUE. */
static rq_err take_option(session *s, import *m, const char *word) {
        size_t o = 0;
        while (o < OPTION_COUNT && strncmp(word, options[o], strlen(options[o])) != 0)
                o++;
        if (o == OPTION_COUNT) {
                session_error(s,
                              "there is no option %s: --csv, --skip N, separator=, header=, encoding=, decimal=, "
                              "numbers=, escape=, null=, on-error=, ask=",
                              word);
                return RQ_EINVAL;
        }
        m->told[o] = true;
        const rq_err r = rq_buf_printf(&m->path, "&%s", options[o]);
        return r < 0 ? r : rq_url_escape(&m->path, rq_bytes_text(word + strlen(options[o])));
}

/* sqlite3 has its options before, between and behind the names. */
static rq_err take_words(session *s, import *m, int count, char **words) {
        rq_err r = RQ_OK;
        for (int i = 1; i < count && r >= 0; i++) {
                const char *word = words[i], *flag = word + strspn(word, "-");
                const bool is_flag = flag != word && *flag != '\0';
                char *end = NULL;
                if (is_flag && strcmp(flag, "csv") == 0) {
                        m->is_csv = true;
                } else if (is_flag && strcmp(flag, "skip") == 0 && i + 1 < count) {
                        m->skip = strtoul(words[++i], &end, 10);
                        if (end == words[i] || *end != '\0' || words[i][0] == '-') {
                                session_error(s, "--skip takes a number of rows, not %s", words[i]);
                                return RQ_EINVAL;
                        }
                } else if (is_flag && strcmp(flag, "schema") == 0 && i + 1 < count) {
                        m->is_main = strcasecmp(words[++i], "main") == 0;
                        if (!m->is_main) {
                                session_error(s, "cannot import into schema %s: only main can be loaded into. Use an "
                                                 "ordinary table, and drop it afterwards", words[i]);
                                session_stop_script(s);
                                return RQ_EINVAL;
                        }
                } else if (is_flag && strcmp(flag, "v") == 0)
                        continue;
                else if (!is_flag && m->file == NULL)
                        m->file = word;
                else if (!is_flag && m->table == NULL)
                        m->table = word;
                else
                        r = take_option(s, m, word);
        }
        return r;
}

/* For a new table, the node detects the header, or asks. In an existing one, each line is a row, except one that has
 * the names of its columns. */
static const char *find_header(session *s, const import *m) {
        RQ_CLEANUP(http_answer_done) http_answer answer = {0};
        RQ_CLEANUP(answer_tree_done) answer_tree tree = {0};
        RQ_CLEANUP(rq_buf_done) rq_buf sql = {0};
        if (rq_buf_append_text(&sql, "SELECT name FROM pragma_table_info(") < 0 ||
            node_sql_quote(&sql, rq_bytes_text(m->table)) < 0 || rq_buf_append_text(&sql, ")") < 0)
                return "";
        const json_value *result = node_sql_read(s, rq_buf_bytes(&sql), true, &answer, &tree);
        if (result == NULL || rows_count(result) == 0)
                return "";
        if (m->skip > 0)
                return "&header=no";
        switch (first_line_look(m->file, json_member(result, "values"))) {
        case FIRST_LINE_IS_NAMES: return "&header=yes";
        case FIRST_LINE_IS_ROW: return "&header=no";
        default: return "";
        }
}

static rq_err add_separator(session *s, import *m) {
        if (s->style.separator == NULL || m->is_csv || m->told[OPTION_SEPARATOR])
                return RQ_OK;
        if (strlen(s->separator) != 1) {
                session_error(s, "the text of .separator has more than one character, and the separator of a file that "
                                 "is loaded has one: pass separator=");
                return RQ_EINVAL;
        }
        const rq_err r = rq_buf_append_text(&m->path, "&separator=");
        return r < 0 ? r : rq_url_escape(&m->path, rq_bytes_text(s->separator));
}

/* Its beginning is looked at first. */
static rq_err spool_program(session *s, import *m) {
        const int fd = asprintf(&m->spooled, "%s/rqsql-XXXXXX", rq_temporary_directory()) >= 0
                               ? mkostemp(m->spooled, O_CLOEXEC)
                               : -1;
        FILE *to = fd >= 0 ? fdopen(fd, "w") : NULL,
             *from = to != NULL ? session_start_program(m->file + 1, "re") : NULL;
        char piece[16384];
        size_t size;
        while (from != NULL && (size = fread(piece, 1, sizeof piece, from)) > 0 && !http_cancelled)
                if (fwrite(piece, 1, size, to) < size)
                        break;
        const bool is_written = to != NULL && fclose(to) == 0, has_ended = from != NULL && pclose(from) == 0;
        if (!is_written)
                session_error(s, "%s: %s", m->spooled != NULL ? m->spooled : "", strerror(errno));
        else if (!has_ended)
                session_error(s, "the program has failed: %s", m->file + 1);
        m->file = m->spooled;
        return is_written && has_ended ? RQ_OK : RQ_EINVAL;
}

/* Nodes before version 0.5 reject ask=numbers. */
static bool knows_ask_numbers(session *s) {
        RQ_CLEANUP(http_answer_done) http_answer answer = {0};
        http_send(&s->http, &(http_request) { .method = "GET", .path = rq_bytes_text("version") }, &answer);
        if (answer.status != 200 || rq_buf_append(&answer.body, "", 1) < 0)
                return answer.status != 404;
        return strverscmp((const char *) answer.body.data, "rq 0.5") >= 0;
}

static rq_err run(session *s, import *m, int count, char **words) {
        rq_err r = take_words(s, m, count, words);
        if (r >= 0 && m->table == NULL) {
                session_error(s, "usage: .import [--skip N] FILE TABLE [OPTION=VALUE...]");
                return RQ_EINVAL;
        }
        if (r >= 0)
                r = rq_buf_append_text(&m->path, "&table=");
        if (r >= 0)
                r = rq_url_escape(&m->path, rq_bytes_text(m->table));
        if (r >= 0)
                r = add_separator(s, m);
        if (r < 0)
                return r;
        if (!node_can_import(s)) {
                session_error(s, "this node can't import: only rq's do, from version 0.2 on");
                return RQ_EINVAL;
        }
        if (!m->is_main && !node_sql_may_load_into(s, rq_bytes_text(m->table)))
                return RQ_EINVAL;
        if (m->file[0] == '|' && (r = spool_program(s, m)) < 0)
                return r;
        if (!m->told[OPTION_ASK])
                r = rq_buf_append_text(&m->path, knows_ask_numbers(s) ? "&ask=numbers" : "&ask=no");
        if (r >= 0 && !m->told[OPTION_HEADER])
                r = rq_buf_append_text(&m->path, find_header(s, m));
        if (r >= 0)
                load_file(s, rq_buf_bytes(&m->path), m->file, m->skip, "Imported:");
        return r;
}

void command_import(session *s, int count, char **words) {
        import m = {0};
        rq_err r = rq_buf_append_text(&m.path, "db/load?");
        if (r >= 0)
                r = run(s, &m, count, words);
        if (r == RQ_ENOMEM)
                session_error(s, "out of memory");
        if (m.spooled != NULL)
                (void) unlink(m.spooled);
        free(m.spooled);
        rq_buf_done(&m.path);
}
