#include "options.h"

#include "client/options/connection.h"
#include "interpreter/commands.h"

enum { BAIL = 256, BATCH, COMMAND, INIT, HEADER, NO_HEADER, NULL_TEXT, SEPARATOR, NEWLINE, ECHO_ALL, AS_OF, BRANCH,
       DATABASES, JOBS, WRITE, SPREADSHEET, MODE };

static const struct option flags[] = {
        { "version", no_argument, NULL, 'v' },
        { "help", no_argument, NULL, 'h' },
        { "execute", required_argument, NULL, 'e' },
        { "file", required_argument, NULL, 'f' },
        { "mode", required_argument, NULL, 'm' },
        { "as-of", required_argument, NULL, AS_OF },
        { "branch", required_argument, NULL, BRANCH },
        { "bail", no_argument, NULL, BAIL },
        { "databases", required_argument, NULL, DATABASES },
        { "jobs", required_argument, NULL, JOBS },
        { "write", no_argument, NULL, WRITE },
        { "spreadsheet", no_argument, NULL, SPREADSHEET },
        /* those of sqlite3 */
        { "batch", no_argument, NULL, BATCH },
        { "cmd", required_argument, NULL, COMMAND },
        { "init", required_argument, NULL, INIT },
        { "echo", no_argument, NULL, ECHO_ALL },
        { "header", no_argument, NULL, HEADER },
        { "noheader", no_argument, NULL, NO_HEADER },
        { "nullvalue", required_argument, NULL, NULL_TEXT },
        { "separator", required_argument, NULL, SEPARATOR },
        { "newline", required_argument, NULL, NEWLINE },
        { "box", no_argument, NULL, MODE },
        { "column", no_argument, NULL, MODE + 1 },
        { "csv", no_argument, NULL, MODE + 2 },
        { "insert", no_argument, NULL, MODE + 3 },
        { "json", no_argument, NULL, MODE + 4 },
        { "line", no_argument, NULL, MODE + 5 },
        { "list", no_argument, NULL, MODE + 6 },
        { "markdown", no_argument, NULL, MODE + 7 },
        { "ndjson", no_argument, NULL, MODE + 8 },
        { "quote", no_argument, NULL, MODE + 9 },
        { "table", no_argument, NULL, MODE + 10 },
        { "tabs", no_argument, NULL, MODE + 11 },
        { 0 },
};

void options_print_help(void) {
        (void) printf("Usage: rqsql [options] [URL] [SQL...]\n"
                      "\n"
                      "A SQL shell for rq and rqlite. Reads from a terminal, a file or a pipe.\n"
                      "\n"
                      "Connection:\n");
        connection_print_help();
        (void) printf("\n"
                      "Input:\n"
                      "  -e, --execute SQL        run SQL and exit; can be repeated. SQL passed without\n"
                      "                           an option stops at the first error\n"
                      "  -f, --file FILE          run a file and exit; can be repeated\n"
                      "      --cmd SQL            run SQL first\n"
                      "      --init FILE          run a file first\n"
                      "      --as-of TIME         read a past state: a request, 16:05, or -10m\n"
                      "      --branch ID          work on a branch of the database; \"new\" creates one\n"
                      "      --bail               stop at the first error\n"
                      "      --batch              no prompt, even on a terminal\n"
                      "      --echo               print each statement before running it\n"
                      "\n"
                      "Many databases:\n"
                      "      --databases PATTERN  run one query in all that match, such as 'shop-*'\n"
                      "      --write              allow that statement to change them\n"
                      "      --jobs N             databases at a time (default: 8)\n"
                      "\n"
                      "Output:\n"
                      "  -m, --mode MODE          box, table, markdown, line, list, tabs, csv, json,\n"
                      "                           ndjson, insert or quote; also -csv etc. as in sqlite3\n"
                      "      --spreadsheet        csv, with a ' before text that looks like a formula\n"
                      "      --header, --noheader show or hide column names in tables and CSV\n"
                      "      --separator TEXT     column separator for list and csv\n"
                      "      --newline TEXT       row separator for list and csv\n"
                      "      --nullvalue TEXT     text to show for NULL\n"
                      "  -v, --version            print the version\n"
                      "  -h, --help               print this help\n"
                      "\n"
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
            strpbrk(word, " \t\r\n;(") != NULL) {
                const rq_err r = add_input(o, word, false);
                o->inputs[o->input_count - 1].bails = r >= 0;
                return r;
        }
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
        if (flag >= MODE)
                for (const struct option *f = flags; f->name != NULL; f++)
                        if (f->val == flag)
                                return set_mode(s, f->name);
        switch (flag) {
        case 'v': o->version = true; return RQ_OK;
        case 'h': o->help = true; return RQ_OK;
        case BAIL: s->bail = true; return RQ_OK;
        case AS_OF: o->as_of = optarg; return RQ_OK;
        case BRANCH: o->branch = optarg; return RQ_OK;
        case DATABASES: return fleet_take_patterns(s, optarg, &o->fleet);
        case JOBS: return fleet_take_jobs(s, optarg, &o->fleet);
        case WRITE: o->writes = true; return RQ_OK;
        case SPREADSHEET: s->style.escapes_formulas = true; return set_mode(s, "csv");
        case BATCH: o->batch = true; return RQ_OK;
        case ECHO_ALL: s->echo = true; return RQ_OK;
        case HEADER: s->style.without_names = false; return RQ_OK;
        case NO_HEADER: s->style.without_names = true; return RQ_OK;
        case NULL_TEXT: session_set_null(s, optarg); return RQ_OK;
        case SEPARATOR:
        case NEWLINE: return session_set_separators(s, flag == SEPARATOR ? optarg : NULL,
                                                    flag == NEWLINE ? optarg : NULL)
                                     ? RQ_OK
                                     : RQ_EINVAL;
        case 'm': return set_mode(s, optarg);
        case COMMAND:
        case INIT: r->command_count++; return add_input(o, optarg, flag == INIT);
        case 'e':
        case 'f': return add_input(o, optarg, flag == 'f');
        case CONNECTION_WORD: return take_word(s, o, optarg);
        default: return RQ_EINVAL;
        }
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
        rq_err r = connection_options(argc, argv, s, "-vhe:f:m:", flags, take, &reading);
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
