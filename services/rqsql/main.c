/* rqsql: a shell for people and scripts, over a node's HTTP API. */
#include <langinfo.h>
#include <locale.h>
#include <signal.h>
#include <stdlib.h>
#include <unistd.h>

#include "as_rqlite/as_rqlite.h"
#include "base/cleanup.h"
#include "base/sql_scan.h"
#include "client/io/password.h"
#include "client/io/text_file.h"
#include "client/show/text.h"
#include "client/sql/moments.h"
#include "client/sql/node_sql.h"
#include "client/sql/transaction.h"
#include "execute/fleet_query.h"
#include "interpreter/commands.h"
#include "interpreter/input.h"
#include "options.h"
#include "terminal/terminal.h"
#include "words.h"

enum { EXIT_CANCELLED = 130 };

static void on_cancel(int number) {
        (void) number;
        http_cancelled = 1;
}

/* Returns whether there is somebody to talk to. */
static bool greet(session *s) {
        RQ_CLEANUP(http_answer_done) http_answer answer = {0};
        RQ_CLEANUP(answer_tree_done) answer_tree tree = {0};
        const http_request request = { .method = "GET", .path = rq_bytes_text("status?key=build") };
        const json_value *build = NULL;
        char place[256];
        http_send(&s->http, &request, &answer);
        if (answer.status == 401 || answer.status == 403) { /* perhaps the user may query, and no more */
                RQ_CLEANUP(http_answer_done) http_answer second = {0};
                RQ_CLEANUP(answer_tree_done) answer_tree rows = {0};
                (void) node_sql_read(s, rq_bytes_text("SELECT 1"), false, &second, &rows);
        } else if (answer.status != 200) {
                session_refused(s, &answer, false);
        } else {
                const json_value *version = answer_tree_read(&tree, &answer.body, JSON_NO_BLOBS, &build) == RQ_OK
                                                    ? json_member(build, "version")
                                                    : NULL;
                (void) printf("Connected to %s", http_place(&s->http, place, sizeof place));
                if (version != NULL) {
                        (void) fputs(", version ", stdout);
                        text_put_shown(stdout, version->text, false);
                }
                (void) fputs(".\n", stdout);
                if (s->http.database.name[0] != '\0' && !s->has_sessions)
                        (void) node_sql_open_session(s, false); /* reports an unknown name */
        }
        if (answer.status != 0)
                (void) puts("A statement ends with a semicolon; .help lists the commands.");
        return answer.status != 0;
}

static const char *prompt(const session *s, bool open, char *text, size_t size) {
        const char *place = s->http.socket != NULL ? "rq" : s->http.hosts[s->http.host];
        const char *name = s->http.database.name;
        const int width = snprintf(text, size, "%s%s%s%s> ", place, name[0] != '\0' ? "/" : "", name,
                                   transaction_is_open(s) ? "*" : "");
        if (open)
                (void) snprintf(text, size, "%*s", width, "...> ");
        return text;
}

static void on_idle(void *arg) { transaction_keep(arg); }

/* All lines typed since the last statement ended become one entry of the history. */
static void talk(session *s) {
        input in = {0};
        known_words w = { .session = s, .begun = &in.text };
        terminal *t = terminal_open(words_complete, &w);
        if (t != NULL)
                terminal_on_idle(t, TRANSACTION_KEEP_S, on_idle, s);
        RQ_CLEANUP(rq_buf_done) rq_buf typed = {0};
        char text[256];
        while (t != NULL && !s->stop) {
                rq_bytes line;
                const terminal_event event = terminal_read(t, prompt(s, input_is_open(&in), text, sizeof text), &line);
                if (event == TERMINAL_END)
                        break;
                if (event == TERMINAL_CANCELLED) {
                        input_drop(&in);
                        typed.size = 0;
                        continue;
                }
                (void) rq_buf_append_bytes(&typed, line);
                input_take(&in, s, line);
                http_cancelled = 0;
                if (s->abandon)
                        input_drop(&in);
                s->abandon = false;
                if (!input_is_open(&in)) {
                        terminal_remember(t, rq_buf_bytes(&typed));
                        typed.size = 0;
                }
        }
        if (!s->stop)
                (void) puts("");
        transaction_done(s);
        input_drop(&in);
        rq_buf_done(&in.text);
        (void) terminal_close(t);
        words_done(&w);
}

static void run_text(session *s, const char *text) {
        FILE *file = fmemopen((void *) (uintptr_t) text, strlen(text), "r");
        if (file == NULL)
                return; /* an empty one */
        input_read(s, file, NULL);
        (void) fclose(file);
}

static void run_file(session *s, const char *name) {
        FILE *file = strcmp(name, "-") == 0 ? stdin : fopen(name, "re");
        if (file == NULL) {
                session_error(s, "%s: %s", name, strerror(errno));
                transaction_spoil(s);
                return;
        }
        input_read(s, file, name);
        if (file != stdin)
                (void) fclose(file);
}

static void ask_password(session *s) {
        char *question = NULL;
        if (s->http.user == NULL || s->http.password != NULL ||
            asprintf(&question, "Password of %s: ", s->http.user) < 0)
                return;
        s->http.password = password_ask(question);
        free(question);
}

/* Text is UTF-8 in the database; a terminal that isn't told so gets plain frames. */
static bool set_locale(void) {
        const char *own = setlocale(LC_CTYPE, "");
        if (own != NULL && strcmp(nl_langinfo(CODESET), "UTF-8") == 0)
                return true;
        (void) setlocale(LC_CTYPE, "C.UTF-8");
        return false;
}

static void run_in_one(session *s, const options *o) {
        s->stop = o->branch != NULL ? !moment_enter_branch(s, o->branch, o->as_of)
                                    : o->as_of != NULL && (!moment_enter(s, o->as_of) || !moment_settle(s));
        for (size_t i = 0; i < o->input_count && !s->stop; i++)
                (o->inputs[i].is_file ? run_file : run_text)(s, o->inputs[i].text);
        if (!o->goes_on || s->stop) {
                /* that was all */
        } else if (!o->batch && isatty(STDIN_FILENO) && isatty(STDOUT_FILENO)) {
                s->interactive = true;
                if (greet(s)) {
                        s->abandon = false;
                        talk(s);
                        s->failed = false; /* people have seen what failed */
                }
        } else {
                input_read(s, stdin, "stdin");
        }
        transaction_end_of_input(s);
}

static void run_in_many(session *s, const options *o) {
        RQ_CLEANUP(rq_buf_done) rq_buf text = {0};
        const bool is_file = o->input_count == 0 || o->inputs[0].is_file;
        const char *source = o->input_count > 0 ? o->inputs[0].text : "-";
        const char *problem = is_file ? text_file_read(source, &text) : NULL;
        const rq_bytes sql = is_file ? rq_buf_bytes(&text) : rq_bytes_text(source);
        size_t comment;
        s->bail = s->bail_is_chosen; /* the databases don't depend on each other */
        if (problem != NULL)
                session_error(s, "%s: %s", source, problem);
        else if (sql_scan_find_cr_comment(sql, &comment))
                session_error(s, SQL_SCAN_CR_COMMENT_TEXT);
        else
                fleet_query(s, &o->fleet, sql, o->writes);
}

int main(int argc, char **argv) {
        static session s; /* with what the options brought, it lives as long as the program */
        options o;
        if (strcmp(program_invocation_short_name, "rqlite") == 0)
                return as_rqlite_main(argc, argv);
        const bool utf8 = set_locale();
        s = (session) { .http = { .scheme = "http", .prefix = "" }, .out = stdout, .null_text = "NULL", .table = "t",
                        .bail = true };
        s.style = (row_style) { .form = utf8 && isatty(STDOUT_FILENO) ? ROWS_BOX : ROWS_TABLE,
                               .null_text = s.null_text,
                               .table = s.table };
        if (options_read(argc, argv, &s, &o) < 0)
                return EXIT_OPTIONS;
        if (o.help || o.version) {
                if (o.help)
                        options_print_help();
                else
                        (void) puts("rqsql " RQ_VERSION);
                return fflush(stdout) == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
        }
        session_write_to(&s, NULL);
        (void) sigaction(SIGINT, &(struct sigaction) { .sa_handler = on_cancel }, NULL);
        (void) signal(SIGPIPE, SIG_IGN); /* write() says it */
        ask_password(&s);
        if (http_open(&s.http) < 0) {
                (void) fputs("rqsql: out of memory\n", stderr);
                return EXIT_FAILURE;
        }
        if (o.fleet.patterns != NULL)
                run_in_many(&s, &o);
        else
                run_in_one(&s, &o);
        session_write_to(&s, NULL); /* closes the file of .output */
        if (fflush(stdout) != 0)
                s.failed = true;
        const bool cancelled = http_cancelled && !s.interactive;
        session_done(&s);
        return cancelled ? EXIT_CANCELLED : s.exit_code != 0 ? s.exit_code : s.failed ? EXIT_FAILURE : EXIT_SUCCESS;
}
