/* rqctl: parses the options, finds the task, checks that they fit, asks for confirmation, and runs the task. */
#include <getopt.h>
#include <locale.h>
#include <signal.h>
#include <stdlib.h>

#include "archive/tasks.h"
#include "base/assert.h"
#include "base/cleanup.h"
#include "client/io/password.h"
#include "client/sql/moments.h"
#include "help.h"
#include "options.h"
#include "task_table.h"
#include "validation.h"

enum { EXIT_OPTIONS = 2, EXIT_CANCELLED = 130 };

static void init_session(session *s) {
        *s = (session) { .http = { .scheme = "http", .prefix = "" }, .null_text = "", .table = "t",
                         .has_no_script = true, .is_damaged = control_copy_is_damaged };
        s->style = (row_style) { .form = ROWS_TABLE, .null_text = s->null_text, .table = s->table };
}

static int show_help(const session *s, int count, char **words) {
        int name_words = 0;
        const control_task *task = task_named(count, words, &name_words);
        const bool is_general = task == NULL && (count == 0 || !help_print_subcommands(words[0]));
        if (task != NULL)
                help_print_task(task);
        else if (is_general)
                help_print();
        const bool is_written = fflush(stdout) == 0;
        if (task == NULL && count > (is_general ? 0 : 1)) /* last, where a terminal still shows it */
                task_report_unknown(s, count, words);
        return is_written ? EXIT_SUCCESS : EXIT_FAILURE;
}

/* Sets c->target, and returns the task's question, or NULL. */
static const char *find_target(control *c, const control_task *task) {
        if (!task->changes_database || control_uses_archive(c))
                return task->question;
        c->target = target_database_find(&c->s);
        const bool has_note = c->target.note[0] != '\0',
                   is_selected = c->s.http.database.name[0] != '\0' || (has_note && !c->target.is_fallback);
        if (task->question_for_all == NULL || is_selected)
                return task->question;
        c->target = (target_database) {0};
        if (has_note)
                c->target = (target_database) { .note = " (all databases)" };
        return task->question_for_all;
}

static bool agreed(const control *c, const control_task *task, const char *form, const char *argument) {
        RQ_CLEANUP(rq_freep) char *question = NULL;
        if (form == NULL || control_uses_archive(c))
                return true;
        if (asprintf(&question, c->databases.with_owner ? "Drop the database %s, and permanently remove the users and "
                                                          "roles that exist only for it?" : form, argument) < 0)
                question = NULL;
        return question != NULL && control_agreed(c, task->name, question);
}

static void on_cancel(int number) {
        (void) number;
        http_cancelled = 1;
}

static bool open_client(session *s) {
        (void) sigaction(SIGINT, &(struct sigaction) { .sa_handler = on_cancel }, NULL);
        (void) signal(SIGPIPE, SIG_IGN);
        if (s->http.user != NULL && s->http.password == NULL)
                s->http.password = password_ask("Password: ");
        if (http_open(&s->http) >= 0)
                return true;
        session_error(s, "out of memory");
        return false;
}

/* A command that rqsql shares knows neither --as-of nor --json, so both are handled here. */
static void run_shared_command(control *c, const control_task *task, int count, char **words) {
        rq_assert(task->shell != NULL && !control_uses_archive(c));
        if (c->as_of != NULL && (!moment_enter(&c->s, c->as_of) || !moment_settle(&c->s))) {
                c->s.failed = true;
                return;
        }
        task->shell(&c->s, count, words);
        const bool has_output = count > 1 && strcmp(words[1], "-") == 0; /* which is nothing but the copy */
        if (!c->s.failed && !has_output && (c->s.style.form == ROWS_JSON || task->done != NULL))
                control_done(c, "%s", task->done != NULL ? task->done : "");
}

/* Flushes the output and closes the session. Returns the exit status. */
static int finish(control *c) {
        if (fflush(stdout) != 0) {
                if (errno != EPIPE && !c->s.failed)
                        session_error(&c->s, "cannot write the output: %s", strerror(errno));
                c->s.failed = true;
        }
        session_done(&c->s);
        if (c->is_misused)
                return EXIT_OPTIONS;
        return http_cancelled && !c->watch ? EXIT_CANCELLED : c->s.failed ? EXIT_FAILURE : EXIT_SUCCESS;
}

/* count and words: as for control_run. Returns the exit status. */
static int run_task(control *c, const control_task *task, int count, char **words) {
        rq_assert(count >= 1 && words[count] == NULL);
        if (!check_usage(c, task, words[1]))
                return EXIT_OPTIONS;
        if (c->s.http.database.name[0] != '\0' && (c->all || !task->takes_database))
                c->s.http.database = (database_choice) {0};
        if (!open_client(&c->s))
                return EXIT_FAILURE;
        const control_run run = control_uses_archive(c) ? task->run_all : task->run;
        if (!agreed(c, task, find_target(c, task), words[1]) || http_cancelled)
                c->s.failed = true;
        else if (run != NULL)
                run(c, count, words);
        else
                run_shared_command(c, task, count, words);
        return finish(c);
}

int main(int argc, char **argv) {
        static control c;
        (void) setlocale(LC_CTYPE, "");
        init_session(&c.s);
        if (options_parse(&c, argc, argv) < 0)
                return EXIT_OPTIONS;
        session_write_to(&c.s, NULL);
        argv += optind;
        argc -= optind;
        if (argc > 0 && strcmp(argv[0], "help") == 0)
                return show_help(&c.s, argc - 1, argv + 1);
        if (c.help)
                return show_help(&c.s, argc, argv);
        int name_words = 0;
        const control_task *task = task_find(&c, argc, argv, &name_words);
        return task != NULL ? run_task(&c, task, argc - name_words + 1, argv + name_words - 1) : EXIT_OPTIONS;
}
