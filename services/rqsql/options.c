#include "options.h"

#include "client/options/connection.h"
#include "interpreter/commands.h"
#include "option_table.h"

void options_print_help(void) {
        (void) printf("Usage: rqsql [options] [URL] [SQL...]\n"
                      "\n"
                      "A SQL shell for rq and rqlite. Reads from a terminal, a file or a pipe.\n"
                      "\n"
                      "Connection:\n");
        connection_print_help();
        option_print_table(shell_options);
        (void) printf("\n"
                      "$RQLITE_HOST (http://HOST:PORT) applies if none of -H, -p and -s is given.\n"
                      "\n"
                      "Exit status: 0 success, 1 a statement or command failed, 2 wrong usage.\n");
}

typedef struct reader { session *s; options *o; size_t command_count; } reader;

static rq_err add_input(options *o, const char *text, bool is_file) {
        if (o->input_count == OPTION_INPUTS_MAX) {
                (void) fprintf(stderr, "rqsql: -e and -f can be given at most %d times\n", OPTION_INPUTS_MAX);
                return RQ_EINVAL;
        }
        o->inputs[o->input_count].text = text;
        o->inputs[o->input_count++].is_file = is_file;
        return RQ_OK;
}

static rq_err set_mode(session *s, const char *name) {
        if (session_set_mode(s, name))
                return RQ_OK;
        (void) fprintf(stderr, "rqsql: unknown mode %s. rqsql --help lists the modes\n", name);
        return RQ_EINVAL;
}

/* A word without a flag is SQL or a command. Until a node is named, a single word may be meant for one, or for a file
 * as in sqlite3. */
static rq_err take_word(const session *s, options *o, const char *word) {
        static const char *const statements[] = { "analyze", "reindex", "vacuum", NULL };
        size_t i = 0;
        if (fleet_refuse_expansion(s, &o->fleet, word))
                return RQ_EINVAL;
        while (statements[i] != NULL && strcasecmp(word, statements[i]) != 0)
                i++;
        if (s->http.hosts[0] != NULL || statements[i] != NULL || strchr(".\\", word[0]) != NULL ||
            strpbrk(word, " \t\r\n;(") != NULL)
                return add_input(o, word, false);
        if (access(word, F_OK) == 0)
                session_usage_error(s, "cannot open %s: rqsql connects to a node, by its URL (http://HOST:PORT) or "
                                       "--host. To run a SQL file, use --file. To replace the database with a SQLite "
                                       "file, use .restore", word);
        else
                session_usage_error(s, "%s is neither a URL (http://HOST:PORT) nor SQL. Pass a host name with --host, "
                                       "and SQL with --execute or after the URL", word);
        return RQ_EINVAL;
}

static rq_err take(void *arg, int flag) {
        reader *r = arg;
        options *o = r->o;
        session *s = r->s;
        if (flag == CONNECTION_WORD)
                return take_word(s, o, optarg);
        switch ((shell_option) flag) {
        case OPTION_VERSION: o->version = true; return RQ_OK;
        case OPTION_HELP: o->help = true; return RQ_OK;
        case OPTION_BAIL: s->bail_is_chosen = true; return RQ_OK;
        case OPTION_AS_OF: o->as_of = optarg; return RQ_OK;
        case OPTION_BRANCH: o->branch = optarg; return RQ_OK;
        case OPTION_DATABASES: return fleet_take_patterns(s, optarg, &o->fleet);
        case OPTION_JOBS: return fleet_take_jobs(s, optarg, &o->fleet);
        case OPTION_WRITE: o->writes = true; return RQ_OK;
        case OPTION_SPREADSHEET: s->style.escapes_formulas = true; return set_mode(s, "csv");
        case OPTION_BATCH: o->batch = true; return RQ_OK;
        case OPTION_ECHO: s->echo = true; return RQ_OK;
        case OPTION_HEADER: s->style.without_names = false; return RQ_OK;
        case OPTION_NOHEADER: s->style.without_names = true; return RQ_OK;
        case OPTION_NULLVALUE: session_set_null(s, optarg); return RQ_OK;
        case OPTION_SEPARATOR: return session_set_separators(s, optarg, NULL) ? RQ_OK : RQ_EINVAL;
        case OPTION_NEWLINE: return session_set_separators(s, NULL, optarg) ? RQ_OK : RQ_EINVAL;
        case OPTION_MODE: return set_mode(s, optarg);
        case OPTION_CMD:
        case OPTION_INIT: r->command_count++; return add_input(o, optarg, flag == OPTION_INIT);
        case OPTION_EXECUTE:
        case OPTION_FILE: return add_input(o, optarg, flag == OPTION_FILE);
        }
        return RQ_EINVAL;
}

static const char *fleet_conflict(const session *s, const options *o) {
        if (o->fleet.patterns == NULL)
                return o->writes || o->fleet.jobs > 0 ? "--write and --jobs apply only with --databases" : NULL;
        if (o->as_of != NULL || o->branch != NULL || s->echo || (o->goes_on && o->input_count > 0))
                return "--databases takes none of --as-of, --branch, --cmd, --echo and --init";
        if (o->input_count > 1 || (o->input_count == 0 && isatty(STDIN_FILENO)))
                return "--databases takes one SQL statement: as an argument, with --file, or from a pipe. Quote the "
                       "statement and the pattern";
        return selection_conflict(s, o->fleet.patterns);
}

rq_err options_read(int argc, char **argv, session *s, options *ret_options) {
        options o = {0};
        reader reading = { .s = s, .o = &o };
        rq_err r = connection_options(argc, argv, s, shell_options, true, take, &reading);
        for (; r == RQ_OK && optind < argc; optind++) /* behind -- */
                r = take_word(s, &o, argv[optind]);
        o.goes_on = o.input_count == reading.command_count;
        const char *conflict = r == RQ_OK && !o.help ? fleet_conflict(s, &o) : NULL;
        if (conflict != NULL) {
                session_usage_error(s, "%s", conflict);
                return RQ_EINVAL;
        }
        *ret_options = o;
        return r;
}
