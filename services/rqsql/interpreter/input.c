#include "interpreter/input.h"

#include <stdlib.h>
#include <strings.h>

#include "base/cleanup.h"
#include "base/sql_scan.h"
#include "client/show/text.h"
#include "client/sql/transaction.h"
#include "execute/dump_script.h"
#include "execute/row_group.h"
#include "execute/statement.h"
#include "interpreter/commands.h"

void input_drop(input *in) {
        in->text.size = 0;
        in->scan = (sql_split) {0};
}

static bool is_word(rq_bytes line, const char *word) {
        const size_t size = strlen(word);
        return line.size >= size && strncasecmp((const char *) line.data, word, size) == 0 &&
               (line.size == size || strspn((const char *) line.data + size, " \t\r\n;") == line.size - size);
}

static void echo(session *s, rq_bytes text) {
        while (text.size > 0 && strchr("\r\n", text.data[text.size - 1]) != NULL)
                text.size--;
        text_put_shown(s->out, text, true);
        (void) fputc('\n', s->out);
}

/* Whether the line is really several lines that end in CR. */
static bool has_inner_cr(rq_bytes line) {
        while (line.size > 0 && sql_scan_is_blank(line.data[line.size - 1]))
                line.size--;
        return line.size > 0 && memchr(line.data, '\r', line.size) != NULL;
}

/* Ends the input, because what follows may rely on the SQL that is not run. */
static void refuse_input(session *s, const char *why) {
        row_group_send(s);
        session_error(s, "%s", why);
        transaction_spoil(s);
        s->abandon = true;
        s->stop = s->stop || !s->interactive;
}

/* A command stands on a line of its own. */
static bool take_command(session *s, rq_bytes line) {
        while (line.size > 0 && (line.data[0] == ' ' || line.data[0] == '\t'))
                line = rq_bytes_of(line.data + 1, line.size - 1);
        const bool typed = s->interactive && s->source == NULL;
        if (typed && (is_word(line, "quit") || is_word(line, "exit"))) {
                s->stop = true;
                return true;
        }
        if (typed && is_word(line, "help"))
                line = rq_bytes_text(".help");
        if (line.size == 0 || (line.data[0] != '.' && line.data[0] != '\\'))
                return false;
        row_group_send(s);
        if (s->stop || s->abandon)
                return true;
        if (has_inner_cr(line)) {
                refuse_input(s, "a command's line ends in CR. Convert the line endings to LF or CRLF");
                return true;
        }
        if (s->echo)
                echo(s, line);
        command_run(s, line);
        return true;
}

/* As in sqlite3, the file of .once is for all statements of a line. Statements of a transaction may have their
 * results later. */
static void end_once(session *s) {
        if (!transaction_waits_here(s))
                session_end_once(s);
}

static bool begins_on_same_line(rq_bytes sql) {
        const size_t at = sql_scan_skip_space(sql, 0);
        return memchr(sql.data, '\n', at) == NULL;
}

/* An error in a transaction skips the rest of a typed line, as in sqlite3: that may commit what came before the error.
 * Returns whether this statement has failed or was skipped. */
static bool run_in_line(session *s, rq_bytes sql, bool follows_error) {
        if (follows_error && s->interactive && s->source == NULL && transaction_is_at_node(s) &&
            begins_on_same_line(sql)) {
                (void) fputs("Not run:", s->out);
                echo(s, sql);
                return true;
        }
        const bool had_failed = RQ_TAKE(s->failed, false);
        statement_run(s, sql);
        const bool has_failed = s->failed;
        s->failed |= had_failed;
        return has_failed;
}

void input_take(input *in, session *s, rq_bytes lines) {
        size_t start = 0, comment;
        in->line++;
        if (!input_is_open(in)) {
                in->text.size = 0;
                in->scan = (sql_split) {0};
                s->line = in->line;
                if (take_command(s, lines))
                        return;
        }
        if (rq_buf_append_bytes(&in->text, lines) < 0) {
                session_error(s, "out of memory");
                s->stop = true;
        }
        if (has_inner_cr(lines) && sql_scan_find_cr_comment(rq_buf_bytes(&in->text), &comment)) {
                s->line = in->line;
                refuse_input(s, SQL_SCAN_CR_COMMENT_TEXT);
        }
        bool has_run = false, has_failed = false;
        while (!s->stop && !s->abandon) {
                const bool was_open = input_is_open(in);
                const rq_bytes rest = rq_bytes_of(in->text.data + start, in->text.size - start);
                const size_t size = sql_split_next(&in->scan, rest);
                if (!was_open)
                        in->first = in->line;
                s->line = in->first;
                if (size == 0)
                        break;
                if (s->echo && !has_run)
                        echo(s, rq_buf_bytes(&in->text));
                has_failed = run_in_line(s, rq_bytes_of(in->text.data + start, size), has_failed);
                has_run = true;
                start += size;
        }
        if (has_run)
                end_once(s);
        rq_buf_consume(&in->text, start);
}

void input_end(input *in, session *s) {
        if (sql_split_has_begun(&in->scan) && !s->stop && !s->abandon) {
                s->line = in->first;
                if (s->echo)
                        echo(s, rq_buf_bytes(&in->text));
                statement_run(s, rq_buf_bytes(&in->text));
                end_once(s);
        }
        input_drop(in);
        rq_buf_done(&in->text);
}

/* Whether a dump may go to the node as a load. Within a transaction its statements belong to that. */
static bool may_load(const session *s, const input *in) {
        return !input_is_open(in) && s->source != NULL && !transaction_is_open(s);
}

static bool goes_on(const session *s) { return !s->stop && !s->abandon && !http_cancelled; }

/* Says after Ctrl-C from which line on nothing was sent, so that people know where to go on. */
static void say_unsent(session *s, const input *in, FILE *file) {
        const size_t line = s->line;
        if (!http_cancelled || s->source == NULL || feof(file) || row_group_waits(s))
                return; /* waiting rows say it themselves */
        row_group_send(s);
        s->line = input_is_open(in) ? in->first : in->line + 1;
        session_error(s, "from here on nothing was sent");
        s->line = line;
}

void input_read(session *s, FILE *file, const char *source) {
        RQ_CLEANUP(script_lines_done) script_lines lines = { .file = file };
        const char *const outer = s->source;
        FILE *const outer_file = s->reading;
        const size_t outer_line = s->line;
        ssize_t size;
        input in = {0};
        s->source = source;
        s->reading = file;
        while (goes_on(s)) {
                row_group_send_if_idle(s, file);
                size = goes_on(s) ? script_next_line(&lines) : -1;
                if (size < 0)
                        break;
                /* Leaves out a byte order mark. Files that were joined have several. */
                if (!input_is_open(&in) && size >= 3 && memcmp(lines.line, "\xEF\xBB\xBF", 3) == 0) {
                        size -= 3;
                        memmove(lines.line, lines.line + 3, (size_t) size + 1);
                }
                if (may_load(s, &in) && dump_script_begins(&lines)) {
                        row_group_send(s);
                        s->line = ++in.line;
                        in.line += goes_on(s) ? dump_script_load(s, &lines) : 0;
                        continue;
                }
                input_take(&in, s, rq_bytes_of(lines.line, (size_t) size));
                in.line += s->rows_read;
                s->rows_read = 0;
        }
        if (http_cancelled && source != NULL)
                transaction_spoil(s); /* a part of the file isn't the whole */
        s->abandon = s->abandon || http_cancelled;
        s->stop = s->stop || (http_cancelled && !s->interactive);
        if (ferror(file) && !http_cancelled) {
                session_error(s, "reading stopped: %s", strerror(errno));
                input_drop(&in); /* half a statement may do what the whole one doesn't: DELETE without its WHERE */
                transaction_spoil(s);
        }
        say_unsent(s, &in, file);
        input_end(&in, s);
        row_group_send(s);
        s->source = outer;
        s->reading = outer_file;
        s->line = outer_line;
}
