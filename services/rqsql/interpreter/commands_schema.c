#include <sys/ioctl.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "client/show/text.h"
#include "client/sql/node_sql.h"
#include "interpreter/commands.h"

static void put(const session *s, rq_bytes text) {
        if (s->style.terminal)
                text_put_shown(s->out, text, true);
        else
                (void) fwrite(text.data, 1, text.size, s->out);
}

/* --- names in columns ------------------------------------------------------------- */

enum { GAP = 2, WINDOW = 80 };

static size_t window_columns(void) {
        struct winsize window = {0};
        return ioctl(STDOUT_FILENO, TIOCGWINSZ, &window) == 0 && window.ws_col > 0 ? window.ws_col : WINDOW;
}

/* Below each other, as in sqlite3, and in as many columns as the window has room for. */
static void put_columns(const session *s, const json_value *rows) {
        RQ_CLEANUP(rq_buf_done) rq_buf text = {0};
        const size_t count = rows->count;
        const json_value **all = calloc(count + 1, sizeof *all);
        size_t widest = 1, i = 0;
        for (const json_value *row = rows->first; row != NULL && all != NULL; row = row->next) {
                if (row->first == NULL)
                        continue;
                all[i++] = row->first;
                const size_t width = text_append_shown(&text, row->first->text);
                widest = width != SIZE_MAX && width > widest ? width : widest;
                text.size = 0;
        }
        const size_t fit = (window_columns() + GAP) / (widest + GAP), columns = fit > 0 ? fit : 1,
                     lines = (i + columns - 1) / columns;
        for (size_t line = 0; line < lines; line++)
                for (size_t at = line; at < i; at += lines) {
                        text.size = 0;
                        const size_t width = text_append_shown(&text, all[at]->text);
                        (void) fwrite(text.data, 1, text.size, s->out);
                        if (at + lines < i)
                                (void) fprintf(s->out, "%*s", (int) (widest + GAP - width), "");
                        else
                                (void) fputc('\n', s->out);
                }
        free(all);
}

/* --- questions about the schema --------------------------------------------------- */

/* Writes the one column that a query of the schema has; after each value: after, or NULL: they are names. */
static void list(session *s, const char *query, const char *column, const char *pattern, const char *order,
                 const char *after) {
        RQ_CLEANUP(rq_buf_done) rq_buf sql = {0};
        RQ_CLEANUP(http_answer_done) http_answer answer = {0};
        RQ_CLEANUP(answer_tree_done) answer_tree tree = {0};
        rq_err r = rq_buf_append_text(&sql, query);
        if (r == RQ_OK && pattern != NULL)
                r = rq_buf_printf(&sql, " AND %s LIKE ", column);
        if (r == RQ_OK && pattern != NULL)
                r = node_sql_quote(&sql, rq_bytes_text(pattern));
        if (r == RQ_OK)
                r = rq_buf_printf(&sql, " ORDER BY %s", order);
        if (r < 0) {
                session_error(s, "%s", rq_err_text(r));
                return;
        }
        const json_value *values = json_member(node_sql_read(s, rq_buf_bytes(&sql), false, &answer, &tree), "values");
        if (values != NULL && after == NULL && s->style.terminal) {
                put_columns(s, values);
                return;
        }
        for (const json_value *row = values != NULL ? values->first : NULL; row != NULL; row = row->next) {
                if (row->first == NULL)
                        continue;
                put(s, row->first->text);
                (void) fputs(after != NULL ? after : "\n", s->out);
        }
}

static const char by_table[] = "tbl_name, type DESC, name";

void command_tables(session *s, int count, char **words) {
        list(s,
             "SELECT name FROM sqlite_master WHERE type IN ('table', 'view') AND name NOT LIKE 'sqlite~_%' ESCAPE '~'",
             "name", count > 1 ? words[1] : NULL, by_table, NULL);
}

void command_views(session *s, int count, char **words) {
        list(s, "SELECT name FROM sqlite_master WHERE type = 'view'", "name", count > 1 ? words[1] : NULL, by_table,
             NULL);
}

void command_indexes(session *s, int count, char **words) {
        list(s, "SELECT name FROM sqlite_master WHERE type = 'index'", "tbl_name", count > 1 ? words[1] : NULL,
             by_table, NULL);
}

/* In the order in which all of it was made, so that it can run again. Virtual tables make their own tables then. */
void command_schema(session *s, int count, char **words) {
        list(s,
             "SELECT sql FROM sqlite_master WHERE sql IS NOT NULL AND name NOT LIKE 'sqlite~_%' ESCAPE '~' AND "
             "tbl_name NOT IN (SELECT name FROM pragma_table_list WHERE schema = 'main' AND type = 'shadow')",
             "tbl_name", count > 1 ? words[1] : NULL, "rowid", ";\n");
}

void command_describe(session *s, int count, char **words) {
        RQ_CLEANUP(rq_buf_done) rq_buf sql = {0};
        RQ_CLEANUP(http_answer_done) http_answer answer = {0};
        RQ_CLEANUP(answer_tree_done) answer_tree tree = {0};
        const bool all = strcmp(words[0], "\\d+") == 0;
        if (count == 1) {
                command_tables(s, count, words);
                return;
        }
        if (rq_buf_append_text(
                    &sql,
                    "SELECT name AS \"column\", type, CASE WHEN \"notnull\" THEN 'not null' ELSE '' END AS \"null\", "
                    "dflt_value AS \"default\", CASE WHEN pk THEN pk ELSE '' END AS \"primary key\" FROM "
                    "pragma_table_info(") < 0 ||
            node_sql_quote(&sql, rq_bytes_text(words[1])) < 0 || rq_buf_append_text(&sql, ")") < 0) {
                session_error(s, "%s", rq_err_text(RQ_ENOMEM));
                return;
        }
        const json_value *result = node_sql_read_with_temporary(s, rq_buf_bytes(&sql), false, &answer, &tree);
        if (result == NULL)
                return;
        if (rows_count(result) == 0) {
                session_error(s, "there is no table %s", words[1]);
                return;
        }
        (void) rows_put(s->out, &s->style, result);
        list(s,
             all ? "SELECT sql FROM sqlite_master WHERE sql IS NOT NULL"
                 : "SELECT sql FROM sqlite_master WHERE type IN ('index', 'trigger') AND sql IS NOT NULL",
             "tbl_name", words[1], "rowid", ";\n");
}
