#include "interpreter/commands.h"

#include <stdlib.h>
#include <strings.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "client/commands/cluster.h"
#include "client/commands/data.h"
#include "client/io/pager.h"
#include "client/options/suggestion.h"
#include "client/show/text.h"
#include "client/sql/transaction.h"
#include "interpreter/input.h"

enum { READ_DEPTH_MAX = 16, ABBREVIATION_MIN = 3 };

static const char modes[] = "box table markdown line list tabs csv json ndjson insert quote", switches[] = "on off",
                  levels[] = "none weak linearizable strong auto default";

static void run_quit(session *s, int count, char **words) {
        s->stop = true;
        s->exit_code = count > 1 ? (int) (strtol(words[1], NULL, 10) & 0xFF) : 0;
}

static void run_help(session *s, int count, char **words) {
        (void) count, (void) words;
        for (const command *c = commands; c->name != NULL; c++) {
                char call[64];
                (void) snprintf(call, sizeof call, ".%s %s", c->name, c->arguments);
                text_put_entry(s->out, call, c->help);
        }
        (void) fputs("\nA statement ends with a semicolon.\n"
                     "\\copy, \\d, \\d+, \\dt, \\di, \\dv, \\x, \\e, \\i, \\o, \\conninfo, \\timing, \\? and \\q\n"
                     "do what they do in psql.\n", s->out);
}

static void run_mode(session *s, int count, char **words) {
        if (count == 1)
                (void) fprintf(s->out, "%s\n", row_form_name(s->style.form));
        else if (!session_set_mode(s, words[1]))
                session_error(s, "there is no mode %s: %s", words[1], modes);
        else if (count > 2)
                (void) snprintf(s->table, sizeof s->table, "%s", words[2]);
}

static bool *switch_of(session *s, const char *name) {
        const struct { const char *name; bool *value;
        } all[] = {
                { "timer", &s->timer },
                { "changes", &s->changes },
                { "bail", &s->bail },
                { "blobarray", &s->style.blob_arrays },
                { "forcewrites", &s->force_writes },
                { "echo", &s->echo },
                { "eqp", &s->explain },
        };
        size_t i = 0;
        while (strcmp(name, all[i].name) != 0)
                i++;
        return all[i].value;
}

static const char *switch_text(session *s, const char *name) { return *switch_of(s, name) ? "on" : "off"; }

static void run_switch(session *s, int count, char **words) {
        s->bail_is_chosen |= count > 1 && switch_of(s, words[0]) == &s->bail;
        if (count == 1)
                (void) fprintf(s->out, "%s\n", switch_text(s, words[0]));
        else if (strcasecmp(words[1], "on") == 0 || strcasecmp(words[1], "off") == 0)
                *switch_of(s, words[0]) = strcasecmp(words[1], "on") == 0;
        else
                session_error(s, ".%s takes on or off, not %s", words[0], words[1]);
}

static const char *headers_text(const session *s) { return s->style.without_names ? "off" : "on"; }

static void run_headers(session *s, int count, char **words) {
        if (count == 1)
                (void) fprintf(s->out, "%s\n", headers_text(s));
        else if (strcasecmp(words[1], "on") == 0 || strcasecmp(words[1], "off") == 0)
                s->style.without_names = strcasecmp(words[1], "off") == 0;
        else
                session_error(s, ".headers takes on or off, not %s", words[1]);
}

static void run_cd(session *s, int count, char **words) {
        (void) count;
        if (chdir(words[1]) < 0)
                session_error(s, "%s: %s", words[1], strerror(errno));
}

static void run_print(session *s, int count, char **words) {
        for (int i = 1; i < count; i++)
                (void) fprintf(s->out, "%s%s", i > 1 ? " " : "", words[i]);
        (void) fputc('\n', s->out);
}

static const char *level_text(const session *s) { return s->level != NULL ? s->level : "weak"; }

static void run_consistency(session *s, int count, char **words) {
        static const char *const names[] = { "none", "weak", "linearizable", "strong", "auto" };
        if (count == 1) {
                (void) fprintf(s->out, "%s\n", level_text(s));
                return;
        }
        for (size_t i = 0; i < sizeof names / sizeof names[0]; i++)
                if (strcasecmp(words[1], names[i]) == 0) {
                        s->level = names[i];
                        return;
                }
        if (strcasecmp(words[1], "default") == 0)
                s->level = NULL;
        else
                session_error(s, "there is no level %s: %s", words[1], levels);
}

static void run_null(session *s, int count, char **words) {
        if (count == 1)
                (void) fprintf(s->out, "%s\n", s->style.null_text);
        else
                session_set_null(s, words[1]);
}

static void run_read(session *s, int count, char **words) {
        static unsigned depth; /* a file may read others, and itself */
        (void) count;
        const bool is_program = words[1][0] == '|';
        FILE *file = depth >= READ_DEPTH_MAX ? NULL
                     : is_program            ? session_start_program(words[1] + 1, "re")
                                             : fopen(words[1], "re");
        if (file == NULL) {
                session_error(s, "%s: %s", words[1],
                              depth < READ_DEPTH_MAX ? strerror(errno) : "files read each other too deep");
                if (!s->interactive || s->source != NULL) /* else the user sees the message and decides */
                        transaction_spoil(s);
                return;
        }
        depth++;
        input_read(s, file, words[1]);
        depth--;
        if ((is_program ? pclose(file) : fclose(file)) != 0)
                session_error(s, "%s has failed", words[1]);
}

static void run_show(session *s, int count, char **words) {
        char place[256];
        (void) count, (void) words;
        const struct { const char *name, *value;
        } all[] = {
                { "bail", switch_text(s, "bail") },
                { "blobarray", switch_text(s, "blobarray") },
                { "changes", switch_text(s, "changes") },
                { "consistency", level_text(s) },
                { "forcewrites", switch_text(s, "forcewrites") },
                { "headers", headers_text(s) },
                { "mode", row_form_name(s->style.form) },
                { "node", http_place(&s->http, place, sizeof place) },
                { "nullvalue", s->style.null_text },
                { "separator", s->style.separator != NULL ? s->style.separator : "that of the mode" },
                { "timer", switch_text(s, "timer") },
        };
        for (size_t i = 0; i < sizeof all / sizeof all[0]; i++)
                (void) fprintf(s->out, "%12s: %s\n", all[i].name, all[i].value);
}

const command commands[] = {
        { "backup", "FILE", "copy the database into a SQLite file", command_backup, 1, "FILE" },
        { "bail", "[on|off]", "stop a script at its first error (default: on)", run_switch, 0, switches },
        { "blobarray", "[on|off]", "show BLOBs in JSON as arrays of numbers", run_switch, 0, switches },
        { "boot", "FILE", "load a SQLite file into a single-node cluster", command_boot, 1, "FILE" },
        { "cd", "DIR", "change the working directory", run_cd, 1, "FILE" },
        { "changes", "[on|off]", "also show the last insert ID", run_switch, 0, switches },
        { "consistency", "[LEVEL]", "set the read consistency level: none, weak, linearizable, strong, auto",
          run_consistency, 0, levels },
        { "databases", "", "list the databases", command_databases, 0, NULL },
        { "dump", "[FILE [TABLE,...]]", "write the database as SQL (- for stdout)", command_dump, 0, "FILE TABLE" },
        { "echo", "[on|off]", "print each statement before running it", run_switch, 0, switches },
        { "eqp", "[on|off]", "also show each statement's query plan", run_switch, 0, switches },
        { "exit", "[STATUS]", "exit the shell with this status", run_quit, 0, NULL },
        { "expvar", "[KEY]", "show the node's counters", command_document, 0, NULL },
        { "extensions", "", "list the node's SQLite extensions", command_extensions, 0, NULL },
        { "forcewrites", "[on|off]", "send all statements as writes", run_switch, 0, switches },
        { "headers", "[on|off]", "show column names in tables and CSV", run_headers, 0, switches },
        { "help", "", "list the commands", run_help, 0, NULL },
        { "import", "[--skip N] FILE TABLE [OPTION=VALUE...]", "load CSV, TSV or JSON into a table",
          command_import, 2, "FILE TABLE" },
        { "indexes", "[TABLE]", "list the indexes", command_indexes, 0, "TABLE" },
        { "leader", "", "show the leader", command_document, 0, NULL },
        { "mode", "[MODE [TABLE]]",
          "set the output mode: box, table, markdown, line, list, tabs, csv, json, ndjson, insert, quote",
          run_mode, 0, modes },
        { "nodes", "[all]", "list the voters; \"all\" includes read replicas", command_document, 0, "all" },
        { "nullvalue", "[TEXT]", "set the text for NULL in the table, line and list modes", run_null, 0, NULL },
        { "once", "[FILE]", "send the next result to a file, or to |PROGRAM", command_once, 0, "FILE" },
        { "output", "[FILE]", "send results to a file, or to |PROGRAM (default: stdout)", command_output, 0, "FILE" },
        { "parameter", "[set NAME VALUE]", "bind a value to :name in statements; also unset NAME, list, clear",
          command_parameter, 0, "set unset list clear" },
        { "print", "[TEXT]", "print the text", run_print, 0, NULL },
        { "quit", "", "exit the shell", run_quit, 0, NULL },
        { "read", "FILE", "run the statements and commands in a file", run_read, 1, "FILE" },
        { "ready", "", "show whether the node is ready", command_ready, 0, NULL },
        { "reap", "", "remove old snapshots in rqlite; has no effect in rq", command_reap, 0, NULL },
        { "remove", "ID", "remove a node from the cluster", command_remove, 1, NULL },
        { "restore", "FILE", "replace the database with a SQLite file, or run a SQL dump atomically",
          command_restore, 1, "FILE" },
        { "schema", "[PATTERN]", "show the CREATE statements", command_schema, 0, "TABLE" },
        { "separator", "TEXT [LINE-END]", "set the column and row separators for list, csv and .import",
          command_separator, 1, NULL },
        { "shell", "COMMAND", "run a command on this machine", NULL, 1, NULL },
        { "show", "", "show the shell's settings", run_show, 0, NULL },
        { "snapshot", "", "write a checkpoint", command_snapshot, 0, NULL },
        { "status", "[KEY]", "show the node's status", command_document, 0, NULL },
        { "stepdown", "[ID]", "transfer leadership to another node", command_stepdown, 0, NULL },
        { "sysdump", "FILE", "save the status, members and counters of all voters for a bug report",
          command_sysdump, 1, "FILE" },
        { "tables", "[PATTERN]", "list the tables and views", command_tables, 0, "TABLE" },
        { "timer", "[on|off]", "show how long each statement takes", run_switch, 0, switches },
        { "use", "[NAME]", "switch to another database", command_use, 0, NULL },
        { "watch", "[SECONDS [TIMES]]", "repeat the last statement at an interval", command_watch, 0, NULL },
        { "width", "[NUMBER...]", "set the column widths of tables (0: automatic)", command_width, 0, NULL },
        { 0 },
};

/* Commands of psql, with those that do the same here. */
static const struct { const char *name, *dot;
} of_psql[] = {
        { "\\dt", "tables" }, { "\\di", "indexes" }, { "\\i", "read" },       { "\\?", "help" }, { "\\q", "quit" },
        { "\\o", "output" },  { "\\!", "shell" },    { "\\timing", "timer" }, { "\\l", "databases" },
        { "\\echo", "print" }, { "\\watch", "watch" }, { "\\cd", "cd" }, { "\\c", "use" },
};

/* sqlite3's other names. */
static const struct { const char *name, *own;
} of_sqlite[] = { { "indices", "indexes" }, { "save", "backup" }, { "system", "shell" } };

static const command commands_of_psql[] = {
        { "\\d", "[TABLE]", "", command_describe, 0, "TABLE" },
        { "\\d+", "[TABLE]", "", command_describe, 0, "TABLE" },
        { "\\dv", "[PATTERN]", "", command_views, 0, "TABLE" },
        { "\\x", "", "", command_expanded, 0, NULL },
        { "\\e", "", "", command_edit, 0, NULL },
        { "\\conninfo", "", "", command_connection, 0, NULL },
        { 0 },
};

static void refuse_command(session *s, const char *word) {
        suggestion close = { .typed = word + 1 };
        for (const command *c = commands; c->name != NULL && word[0] == '.'; c++)
                suggestion_offer(&close, c->name);
        if (close.best != NULL)
                session_error(s, "unknown command %s. Did you mean .%s?", word, close.best);
        else
                session_error(s, "unknown command %s. .help lists the commands", word);
}

const command *command_named(const char *name) {
        if (name[0] == '\\') {
                const command *own = commands_of_psql;
                size_t i = 0;
                while (own->name != NULL && strcmp(name, own->name) != 0)
                        own++;
                if (own->name != NULL)
                        return own;
                while (i < sizeof of_psql / sizeof of_psql[0] && strcmp(name, of_psql[i].name) != 0)
                        i++;
                if (i == sizeof of_psql / sizeof of_psql[0])
                        return NULL;
                name = of_psql[i].dot;
        } else {
                name++;
        }
        for (size_t i = 0; i < sizeof of_sqlite / sizeof of_sqlite[0]; i++)
                if (strcasecmp(name, of_sqlite[i].name) == 0)
                        name = of_sqlite[i].own;
        const command *begins = NULL; /* as sqlite3: .param for .parameter, if no other begins so */
        unsigned count = 0;
        for (const command *c = commands; c->name != NULL; c++) {
                if (strcasecmp(name, c->name) == 0)
                        return c;
                if (strlen(name) >= ABBREVIATION_MIN && strncasecmp(name, c->name, strlen(name)) == 0) {
                        begins = c;
                        count++;
                }
        }
        return count == 1 ? begins : NULL;
}

static void add_name(rq_buf *to, const char *before, const char *name, rq_bytes typed) {
        const size_t size = to->size;
        if (rq_buf_printf(to, "%s%s%c", before, name, '\0') >= 0 &&
            strncasecmp((const char *) to->data + size, (const char *) typed.data, typed.size) != 0)
                to->size = size;
}

void command_add_names(rq_buf *to, rq_bytes typed) {
        for (const command *c = commands; c->name != NULL; c++)
                add_name(to, ".", c->name, typed);
        for (const command *c = commands_of_psql; c->name != NULL; c++)
                add_name(to, "", c->name, typed);
        for (size_t i = 0; i < sizeof of_psql / sizeof of_psql[0]; i++)
                add_name(to, "", of_psql[i].name, typed);
        add_name(to, "", "\\copy", typed);
}

/* Cuts line at blanks outside of quotes, which are taken away, but for those of a BLOB: x'00ff'. Within quotes two of
 * them are one, as in SQL. Returns the number of words, -1: too many, or a quote is open. */
static int split(char *line, char *words[static COMMAND_WORDS_MAX + 1]) {
        int count = 0;
        for (;;) {
                line += strspn(line, " \t\r\n");
                if (*line == '\0')
                        break;
                if (count == COMMAND_WORDS_MAX)
                        return -1;
                char *to = line, quote = '\0';
                const bool is_blob = (line[0] | 0x20) == 'x' && line[1] == '\'';
                words[count++] = line;
                for (; *line != '\0' && (quote != '\0' || strchr(" \t\r\n", *line) == NULL); line++) {
                        const bool begins = quote == '\0' && (*line == '\'' || *line == '"'),
                                   is_twice = *line == quote && line[1] == quote, ends = *line == quote && !is_twice;
                        line += is_twice;
                        if (begins || ends)
                                quote = begins ? *line : '\0';
                        if (is_blob || (!begins && !ends))
                                *to++ = *line;
                }
                if (quote != '\0')
                        return -1;
                if (*line != '\0')
                        line++;
                *to = '\0';
        }
        words[count] = NULL;
        return count;
}

/* Runs a command. Some have an output that may be longer than the window: on a terminal it goes through the pager. */
static void run(session *s, const command *c, int count, char **words) {
        void (*const talkative[])(session *, int, char **) = {
                run_help, command_document, command_schema, command_tables, command_views, command_indexes,
                command_describe
        };
        bool paged = false;
        for (size_t i = 0; i < sizeof talkative / sizeof talkative[0]; i++)
                paged = paged || c->run == talkative[i];
        paged = paged && s->interactive && s->source == NULL && s->style.terminal && !s->as_rqlite;
        FILE *const out = s->out, *file = paged ? pager_file() : NULL;
        if (file != NULL)
                s->out = file;
        c->run(s, count, words);
        if (file == NULL)
                return;
        s->out = out;
        pager_show(file);
        (void) fclose(file);
}

/* Whether the command only makes a setting, so that .once waits for the next output. */
static bool only_sets(const command *c, int count) {
        void (*const settings[])(session *, int, char **) = {
                run_mode, run_switch, run_headers, run_null, run_consistency, command_separator, command_width,
                command_parameter, command_use
        };
        bool found = c->run == command_once;
        for (size_t i = 0; i < sizeof settings / sizeof settings[0]; i++)
                found = found || (count > 1 && c->run == settings[i]);
        return found;
}

/* psql takes the whole line for the arguments of \copy. */
static bool is_copy(rq_bytes line) {
        static const char name[] = "\\copy";
        const size_t size = sizeof name - 1;
        return line.size >= size && strncasecmp((const char *) line.data, name, size) == 0 &&
               (line.size == size || strchr(" \t\r\n(", line.data[size]) != NULL);
}

/* .shell: the rest of the line is the program's, with its quotes. */
static bool run_program(session *s, const char *line) {
        char name[16];
        const size_t size = strcspn(line, " \t\r\n");
        const char *rest = line + size + strspn(line + size, " \t\r\n");
        (void) snprintf(name, sizeof name, "%.*s", (int) size, line);
        const command *c = size < sizeof name ? command_named(name) : NULL;
        if (c == NULL || c->run != NULL || *rest == '\0')
                return false;
        command_shell(s, rest);
        return true;
}

void command_run(session *s, rq_bytes line) {
        if (is_copy(line)) {
                command_copy(s, rq_bytes_of(line.data + 5, line.size - 5));
                return;
        }
        RQ_CLEANUP(rq_freep) char *text = strndup((const char *) line.data, line.size);
        if (text != NULL && run_program(s, text))
                return;
        char *words[COMMAND_WORDS_MAX + 1] = {0};
        const int count = text != NULL ? split(text, words) : -1;
        if (count < 1) {
                session_error(s, "a quote is open, or there are more than %d words", COMMAND_WORDS_MAX);
                const command *meant = words[0] != NULL ? command_named(words[0]) : NULL;
                if (meant != NULL && meant->run == command_use)
                        database_stop_script(s);
                return;
        }
        const command *c = command_named(words[0]);
        if (c == NULL) {
                refuse_command(s, words[0]);
                return;
        }
        if (count - 1 < c->least) {
                session_error(s, "usage: %s%s %s", c->name[0] == '\\' ? "" : ".", c->name, c->arguments);
                return;
        }
        char *const typed = words[0];
        words[0] = (char *) (uintptr_t) c->name; /* the command reads its own name */
        run(s, c, count, words);
        words[0] = typed;
        if (!only_sets(c, count))
                session_end_once(s);
        (void) fflush(s->out);
}
