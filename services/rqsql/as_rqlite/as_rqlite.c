#include "as_rqlite/as_rqlite.h"

#include <ctype.h>
#include <getopt.h>
#include <locale.h>
#include <signal.h>
#include <stdlib.h>
#include <strings.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/sql_scan.h"
#include "base/json_text.h"
#include "client/commands/cluster.h"
#include "client/commands/data.h"
#include "client/options/connection.h"
#include "client/show/text.h"
#include "interpreter/commands.h"
#include "terminal/terminal.h"

static const char unknown_file[] = "please specify %s";

typedef struct shell {
        session s;
        table_form form;
        char output_name[512];  /* of .output */
} shell;

static const char *const form_names[] = { "column", "csv", "json", "line" };
enum { FORMS = sizeof form_names / sizeof form_names[0], WORDS = 3 };

/* --- results --------------------------------------------------------------------------- */

/* No byte of the database steers a terminal: there, and only there, it is shown otherwise than by rqlite's shell. */
static void put_result(shell *sh, const json_value *result) {
        session *s = &sh->s;
        char *text = NULL;
        size_t size = 0;
        FILE *memory = s->style.terminal ? open_memstream(&text, &size) : NULL;
        if (table_put(memory != NULL ? memory : s->out, result, sh->form) < 0)
                session_error(s, "out of memory");
        if (memory != NULL && fclose(memory) == 0)
                text_put_shown(s->out, rq_bytes_of(text, size), true);
        free(text);
}

static void put_changes(const shell *sh, const json_value *result) {
        const json_value *rows = json_member(result, "rows_affected"), *id = json_member(result, "last_insert_id"),
                         *time = json_member(result, "time");
        const char *number = rows != NULL ? (const char *) rows->text.data : "0";
        const int size = rows != NULL ? (int) rows->text.size : 1;
        const bool many = size > 1 || (number[0] != '0' && number[0] != '1');
        (void) fprintf(sh->s.out, "%.*s row%s affected", size, number, many ? "s" : "");
        if (sh->s.timer)
                (void) fprintf(sh->s.out, " (%f sec)",
                               time != NULL ? strtod((const char *) time->text.data, NULL) : 0.0);
        (void) fputc('\n', sh->s.out);
        if (sh->s.changes)
                (void) fprintf(sh->s.out, "last insert ID: %.*s\n", id != NULL ? (int) id->text.size : 1,
                               id != NULL ? (const char *) id->text.data : "0");
}

/* checked: a query of the shell's own, whose errors are the shell's. */
static void show(shell *sh, const http_answer *answer, const json_value *root, bool checked) {
        session *s = &sh->s;
        const json_value *error = json_member(root, "error"), *results = json_member(root, "results");
        const uint32_t count = results != NULL ? results->count : 0;
        (void) answer;
        if (error != NULL && error->text.size > 0) {
                session_error(s, "%.*s", (int) error->text.size, (const char *) error->text.data);
                return;
        }
        if (count != 1) {
                session_error(s, "unexpected results length: %u", count);
                return;
        }
        const json_value *result = results->first;
        error = json_member(result, "error");
        s->failed |= error != NULL;
        if (error != NULL && checked)
                session_error(s, "%.*s", (int) error->text.size, (const char *) error->text.data);
        else if (error != NULL)
                (void) fprintf(s->out, "Error: %.*s\n", (int) error->text.size, (const char *) error->text.data);
        else if (json_member(result, "columns") == NULL && json_member(result, "types") == NULL)
                put_changes(sh, result);
        else {
                const json_value *time = json_member(result, "time");
                put_result(sh, result);
                if (s->timer)
                        (void) fprintf(s->out, "Run Time: %f seconds\n",
                                       time != NULL ? strtod((const char *) time->text.data, NULL) : 0.0);
        }
}

/* path has its parameters. Returns the document, or NULL after a message. */
static const json_value *fetch(session *s, const http_request *request, http_answer *answer, answer_tree *tree) {
        const json_value *root = NULL;
        http_send(&s->http, request, answer);
        if (answer->status != 200)
                session_refused(s, answer, false);
        else if (answer_tree_read(tree, &answer->body, JSON_NO_BLOBS, &root) < 0)
                session_error(s, "unexpected server response");
        return root;
}

static void run_sql(shell *sh, const char *sql) {
        RQ_CLEANUP(http_answer_done) http_answer answer = {0};
        RQ_CLEANUP(answer_tree_done) answer_tree tree = {0};
        RQ_CLEANUP(rq_buf_done) rq_buf body = {0};
        char path[64];
        (void) snprintf(path, sizeof path, "db/%s%s", sh->s.force_writes ? "execute" : "request",
                        sh->s.timer ? "?timings" : "");
        if (rq_buf_append_text(&body, "[") < 0 || json_text_append(&body, rq_bytes_text(sql)) < 0 ||
            rq_buf_append_text(&body, "]") < 0) {
                session_error(&sh->s, "out of memory");
                return;
        }
        const json_value *root = fetch(&sh->s,
                                       &(http_request) { .method = "POST",
                                                         .path = rq_bytes_text(path),
                                                         .type = "application/json",
                                                         .body = rq_buf_bytes(&body) },
                                       &answer, &tree);
        if (root != NULL)
                show(sh, &answer, root, false);
}

/* One of the shell's own, by .consistency, .timer and .blobarray. */
static void run_query(shell *sh, const char *sql) {
        RQ_CLEANUP(http_answer_done) http_answer answer = {0};
        RQ_CLEANUP(answer_tree_done) answer_tree tree = {0};
        RQ_CLEANUP(rq_buf_done) rq_buf path = {0};
        if (rq_buf_printf(&path, "db/query?level=%s%s%s&q=", sh->s.level, sh->s.timer ? "&timings" : "",
                          sh->s.style.blob_arrays ? "&blob_array" : "") < 0 ||
            rq_url_escape(&path, rq_bytes_text(sql)) < 0) {
                session_error(&sh->s, "out of memory");
                return;
        }
        const json_value *root =
                fetch(&sh->s, &(http_request) { .method = "GET", .path = rq_buf_bytes(&path) }, &answer, &tree);
        if (root != NULL)
                show(sh, &answer, root, true);
}

/* --- commands ---------------------------------------------------------------------------- */

static const char *on_off(bool on) { return on ? "on" : "off"; }

static void set_switch(shell *sh, const char *argument, bool *value) {
        if (argument == NULL)
                (void) printf("%s\n", on_off(*value));
        else if (strcmp(argument, "on") == 0 || strcmp(argument, "off") == 0)
                *value = strcmp(argument, "on") == 0;
        else
                session_error(&sh->s, "invalid option '%s'. Use 'on' or 'off' (default)", argument);
}

static void set_form(shell *sh, const char *argument) {
        if (argument == NULL) {
                (void) printf("%s\n", form_names[sh->form]);
                return;
        }
        for (int i = 0; i < FORMS; i++)
                if (strcmp(argument, form_names[i]) == 0) {
                        sh->form = (table_form) i;
                        return;
                }
        session_error(&sh->s, "invalid mode '%s'. Use 'column', 'csv', 'json', or 'line'", argument);
}

static void set_level(shell *sh, const char *argument) {
        static const char *const levels[] = { "none", "weak", "linearizable", "strong" };
        if (argument == NULL) {
                (void) printf("%s\n", sh->s.level);
                return;
        }
        for (size_t i = 0; i < sizeof levels / sizeof levels[0]; i++)
                if (strcmp(argument, levels[i]) == 0) {
                        sh->s.level = levels[i];
                        return;
                }
        session_error(&sh->s, "invalid consistency '%s'. Use 'none', 'weak', 'linearizable', or 'strong'", argument);
}

static void set_output(shell *sh, const char *argument) {
        const bool back = argument == NULL || strcmp(argument, "stdout") == 0;
        FILE *file = back ? NULL : fopen(argument, "we");
        if (!back && file == NULL) {
                session_error(&sh->s, "open %s: %s", argument,
                              errno == ENOENT ? "no such file or directory" : strerror(errno));
                return;
        }
        session_write_to(&sh->s, file);
        (void) snprintf(sh->output_name, sizeof sh->output_name, "%s", back ? "stdout" : argument);
}

static void show_document(shell *sh, const char *path, const char *key) {
        RQ_CLEANUP(http_answer_done) http_answer answer = {0};
        RQ_CLEANUP(answer_tree_done) answer_tree tree = {0};
        const json_value *root = fetch(&sh->s, &(http_request) { .method = "GET", .path = rq_bytes_text(path) },
                                       &answer,
                                       &tree);
        const json_value *member = key != NULL ? json_member(root, key) : NULL;
        if (root == NULL || (key != NULL && member == NULL))
                return;
        if (key == NULL) {
                document_put(stdout, root, 0);
                return;
        }
        json_value only = *member;
        only.next = NULL;
        document_put(stdout, &(json_value) { .kind = JSON_OBJECT, .count = 1, .first = &only }, 0);
}

static void show_leader(shell *sh) {
        RQ_CLEANUP(http_answer_done) http_answer answer = {0};
        RQ_CLEANUP(answer_tree_done) answer_tree tree = {0};
        const json_value *root = fetch(&sh->s, &(http_request) { .method = "GET", .path = rq_bytes_text("nodes") },
                                       &answer, &tree);
        for (const json_value *node = root != NULL ? root->first : NULL; node != NULL; node = node->next) {
                const json_value *leads = json_member(node, "leader");
                if (leads == NULL || leads->kind != JSON_TRUE)
                        continue;
                json_value only = *node;
                only.next = NULL;
                document_put(stdout, &(json_value) { .kind = JSON_OBJECT, .count = 1, .first = &only }, 0);
                return;
        }
        if (root != NULL)
                session_error(&sh->s, "no leader found");
}

static void show_ready(shell *sh) {
        RQ_CLEANUP(http_answer_done) http_answer answer = {0};
        http_send(&sh->s.http, &(http_request) { .method = "GET", .path = rq_bytes_text("readyz") }, &answer);
        if (answer.status == 0)
                session_refused(&sh->s, &answer, false);
        else
                (void) puts(answer.status == 200 ? "ready" : "not ready");
}

static void reap(shell *sh) {
        RQ_CLEANUP(http_answer_done) http_answer answer = {0};
        RQ_CLEANUP(answer_tree_done) answer_tree tree = {0};
        const json_value *root = fetch(&sh->s, &(http_request) { .method = "POST", .path = rq_bytes_text("reap") },
                                       &answer, &tree);
        const json_value *snapshots = json_member(root, "snapshots_reaped"),
                         *wals = json_member(root, "wals_checkpointed");
        if (snapshots != NULL && wals != NULL)
                (void) printf("snapshots reaped: %.*s, WALs checkpointed: %.*s\n", (int) snapshots->text.size,
                              (const char *) snapshots->text.data, (int) wals->text.size,
                              (const char *) wals->text.data);
}

/* Sends an order to the cluster. body: JSON, or NULL. */
static void order(shell *sh, const char *method, const char *path, const char *id) {
        RQ_CLEANUP(http_answer_done) http_answer answer = {0};
        RQ_CLEANUP(rq_buf_done) rq_buf body = {0};
        if (id != NULL && (rq_buf_append_text(&body, "{\"id\":") < 0 ||
                           json_text_append(&body, rq_bytes_text(id)) < 0 || rq_buf_append_text(&body, "}") < 0)) {
                session_error(&sh->s, "out of memory");
                return;
        }
        http_send(&sh->s.http,
                  &(http_request) { .method = method,
                                    .path = rq_bytes_text(path),
                                    .type = id != NULL ? "application/json" : NULL,
                                    .body = rq_buf_bytes(&body) },
                  &answer);
        if (answer.status == 0)
                session_refused(&sh->s, &answer, false);
        else if (answer.status != 200 && answer.status != 204)
                session_error(&sh->s, "server responded with %ld %s", answer.status, http_reason(answer.status));
}

static void take_snapshot(shell *sh, const char *argument) {
        char path[64], *end = NULL;
        const unsigned long logs = argument != NULL ? strtoul(argument, &end, 10) : 0;
        (void) snprintf(path, sizeof path, "snapshot?trailing_logs=%lu", logs);
        if (end != NULL && (*end != '\0' || argument[0] == '-'))
                session_error(&sh->s, "invalid trailing logs value: %s", argument);
        else
                order(sh, "POST", path, NULL);
}

/* Looks at the file before it is sent. */
static void boot(session *s, int count, char **words) {
        char head[16] = "";
        FILE *file = fopen(words[1], "re");
        const bool whole = file != NULL && fread(head, 1, sizeof head, file) == sizeof head;
        if (file != NULL)
                (void) fclose(file);
        if (whole && memcmp(head, "SQLite format", 13) == 0)
                command_boot(s, count, words);
        else
                session_error(s, "%s is not a valid SQLite file", words[1]);
}

static void show_settings(const shell *sh) {
        const session *s = &sh->s;
        (void) printf("  blobarray: %s\n  changes: %s\n  consistency: %s\n  forcewrites: %s\n  mode: %s\n  output: "
                      "%s\n  timer: %s\n",
                      on_off(s->style.blob_arrays), on_off(s->changes), s->level, on_off(s->force_writes),
                      form_names[sh->form], sh->output_name, on_off(s->timer));
}

static void read_file(shell *sh, const char *name) {
        RQ_CLEANUP(rq_freep) char *line = NULL;
        size_t capacity = 0;
        FILE *file = fopen(name, "re");
        if (file == NULL) {
                session_error(&sh->s, "open %s: no such file or directory", name);
                return;
        }
        while (getline(&line, &capacity, file) >= 0 && !http_cancelled) {
                char *text = line + strspn(line, " \t\r\n");
                size_t size = strlen(text);
                while (size > 0 && isspace((unsigned char) text[size - 1]))
                        text[--size] = '\0';
                size_t comment;
                if (sql_scan_find_cr_comment(rq_bytes_text(text), &comment)) {
                        session_error(&sh->s, "%s: " SQL_SCAN_CR_COMMENT_TEXT, name);
                        break;
                }
                if (size > 0 && strncmp(text, "--", 2) != 0)
                        run_sql(sh, text);
        }
        (void) fclose(file);
}

/* A command of rqsql's that needs a file. */
static void with_file(shell *sh, const char *argument, const char *wanted,
                      void (*run)(session *s, int count, char **words)) {
        char *words[WORDS + 1] = { (char *) (uintptr_t) "" };
        if (argument == NULL) {
                session_error(&sh->s, unknown_file, wanted);
                return;
        }
        RQ_CLEANUP(rq_freep) char *copy = strdup(argument);
        char *rest = copy;
        int count = 1;
        words[count++] = strsep(&rest, " ");
        if (rest != NULL)
                words[count++] = rest;
        run(&sh->s, count, words);
}

typedef enum task { TASK_SQL, TASK_CHANGES, TASK_LEVEL, TASK_EXTENSIONS, TASK_FORCE_WRITES, TASK_TABLES, TASK_INDEXES,
                    TASK_SCHEMA,
                    TASK_TIMER, TASK_BLOB_ARRAY, TASK_STATUS, TASK_READY, TASK_LEADER, TASK_MODE, TASK_NODES,
                    TASK_EXPVAR, TASK_REMOVE,
                    TASK_BACKUP, TASK_RESTORE, TASK_BOOT, TASK_SYSDUMP, TASK_DUMP, TASK_HELP, TASK_QUIT, TASK_REAP,
                    TASK_READ,
                    TASK_OUTPUT, TASK_SHOW, TASK_SNAPSHOT, TASK_STEPDOWN } task;

static const struct { const char *name; task task;
} tasks[] = {
        { ".changes", TASK_CHANGES }, { ".consistency", TASK_LEVEL }, { ".extensions", TASK_EXTENSIONS },
        { ".forcewrites", TASK_FORCE_WRITES }, { ".tables", TASK_TABLES }, { ".indexes", TASK_INDEXES },
        { ".schema", TASK_SCHEMA }, { ".timer", TASK_TIMER }, { ".blobarray", TASK_BLOB_ARRAY },
        { ".status", TASK_STATUS }, { ".ready", TASK_READY }, { ".leader", TASK_LEADER }, { ".mode", TASK_MODE },
        { ".nodes", TASK_NODES }, { ".expvar", TASK_EXPVAR }, { ".remove", TASK_REMOVE }, { ".backup", TASK_BACKUP },
        { ".restore", TASK_RESTORE }, { ".boot", TASK_BOOT }, { ".sysdump", TASK_SYSDUMP }, { ".dump", TASK_DUMP },
        { ".help", TASK_HELP }, { ".quit", TASK_QUIT }, { "quit", TASK_QUIT }, { ".exit", TASK_QUIT },
        { "exit", TASK_QUIT }, { ".reap", TASK_REAP }, { ".read", TASK_READ }, { ".output", TASK_OUTPUT },
        { ".show", TASK_SHOW }, { ".snapshot", TASK_SNAPSHOT }, { ".stepdown", TASK_STEPDOWN },
};

static task task_of(const char *line, size_t size) {
        for (size_t i = 0; i < sizeof tasks / sizeof tasks[0]; i++)
                if (strlen(tasks[i].name) == size && strncasecmp(line, tasks[i].name, size) == 0)
                        return tasks[i].task;
        return TASK_SQL;
}

static void show_help(void) {
        for (const command *c = commands; c->name != NULL; c++) {
                char call[64];
                (void) snprintf(call, sizeof call, ".%s", c->name);
                if (task_of(call, strlen(call)) == TASK_SQL)
                        continue; /* one of rqsql's own */
                (void) snprintf(call, sizeof call, ".%s %s", c->name, c->arguments);
                (void) printf("%-46s %c%s\n", call, toupper((unsigned char) c->help[0]), c->help + 1);
        }
}

static void run_line(shell *sh, const char *line) {
        session *s = &sh->s;
        const size_t size = strcspn(line, " ");
        const char *argument = line[size] == ' ' && line[size + 1] != '\0' ? line + size + 1 : NULL;
        char *words[] = { (char *) (uintptr_t) "", (char *) (uintptr_t) argument, NULL };
        switch (task_of(line, size)) {
        case TASK_SQL: run_sql(sh, line); return;
        case TASK_CHANGES: set_switch(sh, argument, &s->changes); return;
        case TASK_LEVEL: set_level(sh, argument); return;
        case TASK_FORCE_WRITES: set_switch(sh, argument, &s->force_writes); return;
        case TASK_TIMER: set_switch(sh, argument, &s->timer); return;
        case TASK_BLOB_ARRAY: set_switch(sh, argument, &s->style.blob_arrays); return;
        case TASK_MODE: set_form(sh, argument); return;
        case TASK_OUTPUT: set_output(sh, argument); return;
        case TASK_TABLES:
                run_query(sh, "SELECT name FROM sqlite_master WHERE type='table' ORDER BY name ASC");
                return;
        case TASK_INDEXES: run_query(sh, "SELECT sql FROM sqlite_master WHERE type='index'"); return;
        case TASK_SCHEMA:
                run_query(sh, "SELECT sql FROM sqlite_master WHERE sql IS NOT NULL ORDER BY rowid ASC");
                return;
        case TASK_EXTENSIONS: command_extensions(s, 1, words); return;
        case TASK_STATUS: show_document(sh, "status", argument); return;
        case TASK_EXPVAR: show_document(sh, "debug/vars", argument); return;
        case TASK_NODES: show_document(sh, argument != NULL ? "nodes?nonvoters" : "nodes", NULL); return;
        case TASK_LEADER: show_leader(sh); return;
        case TASK_READY: show_ready(sh); return;
        case TASK_REMOVE: order(sh, "DELETE", "remove", argument != NULL ? argument : line); return;
        case TASK_BACKUP: with_file(sh, argument, "an output file for the backup", command_backup); return;
        case TASK_DUMP: with_file(sh, argument, "an output file for the SQL text", command_dump); return;
        case TASK_SYSDUMP: with_file(sh, argument, "an output file for the sysdump", command_sysdump); return;
        case TASK_RESTORE: with_file(sh, argument, "an input file to restore from", command_restore); return;
        case TASK_BOOT: with_file(sh, argument, "an input file to boot with", boot); return;
        case TASK_READ:
                if (argument != NULL)
                        read_file(sh, argument);
                else
                        session_error(s, unknown_file, "an input file to read from");
                return;
        case TASK_REAP: reap(sh); return;
        case TASK_SNAPSHOT: take_snapshot(sh, argument); return;
        case TASK_STEPDOWN: order(sh, "POST", "leader?wait=true", argument); return;
        case TASK_SHOW: show_settings(sh); return;
        case TASK_HELP: show_help(); return;
        case TASK_QUIT: s->stop = true; return;
        }
}

/* --- the conversation --------------------------------------------------------------------- */

static void no_words(void *arg, rq_bytes line, size_t cursor, rq_bytes word, rq_buf *words) {
        (void) arg, (void) line, (void) cursor, (void) word, (void) words;
}

/* The prompt is there in a pipe, too. Returns the line without blanks around it, or NULL at the end. */
static char *next_line(const session *s, terminal *t, char **line, size_t *capacity) {
        char prompt[300];
        rq_bytes typed = {0};
        (void) snprintf(prompt, sizeof prompt, "%s> ", s->http.socket != NULL ? "rq" : s->http.hosts[s->http.host]);
        if (t != NULL) {
                if (terminal_read(t, prompt, &typed) != TERMINAL_LINE)
                        return NULL;
                terminal_remember(t, typed);
                free(*line);
                *line = strndup((const char *) typed.data, typed.size);
        } else {
                (void) fputs(prompt, stdout);
                if (getline(line, capacity, stdin) < 0)
                        return NULL;
        }
        if (*line == NULL)
                return NULL;
        char *text = *line + strspn(*line, " \t\r\n");
        size_t size = strlen(text);
        while (size > 0 && isspace((unsigned char) text[size - 1]))
                text[--size] = '\0';
        return text;
}

static bool greet(shell *sh) {
        RQ_CLEANUP(http_answer_done) http_answer answer = {0};
        char place[256];
        http_send(&sh->s.http, &(http_request) { .method = "GET", .path = rq_bytes_text("status") }, &answer);
        if (answer.status == 0) {
                session_refused(&sh->s, &answer, false);
                return false;
        }
        (void) printf(
                "Welcome to the rqlite CLI.\nEnter \".help\" for usage hints.\nConnected to %s running version %s\n",
                http_place(&sh->s.http, place, sizeof place), answer.version[0] != '\0' ? answer.version : "unknown");
        return true;
}

static void talk(shell *sh) {
        RQ_CLEANUP(rq_freep) char *line = NULL;
        size_t capacity = 0;
        const char *text;
        terminal *t = isatty(STDIN_FILENO) && isatty(STDOUT_FILENO) ? terminal_open(no_words, NULL) : NULL;
        while (!sh->s.stop && (text = next_line(&sh->s, t, &line, &capacity)) != NULL) {
                if (text[0] != '\0')
                        run_line(sh, text);
                http_cancelled = 0;
                (void) fflush(sh->s.out);
        }
        sh->s.failed &= t == NULL; /* people have seen what failed */
        (void) terminal_close(t);
        (void) puts("bye~");
}

static rq_err take(void *arg, int flag) {
        if (flag == 'v') {
                (void) puts("Version " RQ_VERSION ", commit unknown, built on unknown");
                exit(EXIT_SUCCESS);
        }
        if (flag == 'h') {
                (void) puts("Options:\n");
                connection_print_help();
                exit(EXIT_SUCCESS);
        }
        (void) fprintf(stderr, "ERR! undefined option %s\n", ((char **) arg)[optind - 1]);
        return RQ_EINVAL;
}

static void on_cancel(int number) {
        (void) number;
        http_cancelled = 1;
}

int as_rqlite_main(int argc, char **argv) {
        static const option_row flags[] = { { .id = 'v', .name = "version" }, { .id = 'h', .name = "help" }, { 0 } };
        static shell sh;
        session *s = &sh.s;
        (void) setlocale(LC_CTYPE, "");
        opterr = 0;
        *s = (session) { .http = { .scheme = "http", .prefix = "" }, .level = "weak", .as_rqlite = true };
        (void) snprintf(sh.output_name, sizeof sh.output_name, "stdout");
        if (connection_options(argc, argv, s, flags, false, take, argv) < 0)
                return EXIT_OPTIONS;
        session_write_to(s, NULL);
        (void) sigaction(SIGINT, &(struct sigaction) { .sa_handler = on_cancel }, NULL);
        const bool is_connected = http_open(&s->http) == RQ_OK && greet(&sh);
        if (is_connected)
                talk(&sh);
        session_write_to(s, NULL);
        const bool has_failed = !is_connected || s->failed;
        session_done(s);
        return has_failed ? EXIT_FAILURE : EXIT_SUCCESS;
}
