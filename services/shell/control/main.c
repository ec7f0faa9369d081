#include <getopt.h>
#include <locale.h>
#include <signal.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "commands.h"
#include "connection.h"
#include "control/control.h"
#include "io/terminal.h"
#include "moments.h"
#include "show/text.h"

enum { EXIT_OPTIONS = 2, EXIT_CANCELLED = 130, YES = 256, WATCH, POD, DIR_FLAG, CONNECTIONS, SECONDS, RATE, BATCH,
       READS, LEVEL, SKEWED, PLOT, FROM, TO, TABLE,
       ONCE, REPLACE, AS_OF };

typedef struct control_task {
        const char *name;       /* one word, or two */
        const char *arguments, *help;
        control_run run;
        void (*shell)(session *s, int count, char **words); /* or a command of rqsql does it */
        int least, most;        /* arguments; most < 0: any number */
        const char *question;   /* asked before something is lost: %s is the first argument */
        const char *done;       /* what a command of rqsql leaves unsaid; NULL: nothing */
        const char *no_json;    /* why it has none */
} control_task;

static const control_task all[] = {
        { "status", "", "the cluster at a glance; the exit status is 1 if something is wrong", .run = control_status },
        { "nodes", "", "the members, and who reaches whom", .run = control_nodes },
        { "leader transfer", "[NODE]", "let another node lead", .shell = command_stepdown, .most = 1,
          .done = "Another node leads now." },
        { "node add", "NODE=ADDRESS", "write all that a new machine needs to join, where init has left its folder",
          .run = control_add, .least = 1, .most = 1 },
        { "node rebuild", "", "replace the data of this machine's node by that of the others", .run = control_rebuild,
          .question = "Stop this machine's node, and have it copied anew from the others? What it has is kept aside.",
          .no_json = "it has no result but its exit status" },
        { "node remove", "NODE", "remove a node from the cluster", .run = control_remove, .least = 1, .most = 1,
          .question = "Remove node %s from the cluster? Started again with -join, it comes back." },
        { "node promote", "NODE", "make a read replica a voter", .run = control_promote, .least = 1, .most = 1 },
        { "node drain", "[NODE]", "take work away from a node, until it can be stopped", .run = control_drain,
          .most = 1 },
        { "node undrain", "[NODE]", "give it work again", .run = control_undrain, .most = 1 },
        { "consistency", "", "compare the databases of all nodes now", .run = control_consistency },
        { "backup", "FILE", "copy the database into a SQLite file; -: to a program", .shell = command_backup,
          .least = 1, .most = 1 },
        { "mirror wait", "FILE INDEX", "wait until a mirror's file has a write: the raft_index of its answer",
          .run = control_mirror_wait, .least = 2, .most = 2 },
        { "mirror status", "FILE", "how far a mirror's file is, and whether it is kept up to date",
          .run = control_mirror_status, .least = 1, .most = 1 },
        { "mirror", "FILE", "keep a SQLite file equal to the database, while programs read it",
          .run = control_mirror, .least = 1, .most = 1 },
        { "dump", "FILE [TABLE,...]", "write the database as SQL; -: here", .shell = command_dump, .least = 1,
          .most = 2 },
        { "load", "FILE", "replace the database by a SQLite file, or run a dump as a whole", .shell = command_restore,
          .least = 1, .most = 1, .question = "Load %s? If it is a SQLite file, it replaces the whole database." },
        { "restore", "[-- OPTION...]", "make a node's folder or a database from an automatic backup",
          .run = control_restore, .most = -1, .no_json = "it has no result but the files and its exit status" },
        { "history on", "", "have all nodes keep past states, for undo and --as-of", .run = control_history_on },
        { "history off", "", "have them delete these, and keep none", .run = control_history_off,
          .question = "Delete all past states, and keep none? No mistake can be taken back then." },
        { "history forget", "", "delete all past states and changes of rows now", .run = control_history_forget,
          .question = "Delete all past states, changes of rows, and files in aside/? Writes wait for a VACUUM." },
        { "history", "[TABLE]", "the requests of the last hour that changed most rows", .run = control_history,
          .most = 1 },
        { "undo", "[REQUEST]", "show what a request has changed, ask, and take it back", .run = control_undo,
          .most = 1 },
        { "snapshot", "", "write a checkpoint", .shell = command_snapshot, .done = "The checkpoint is written." },
        { "init", "NODE=ADDRESS...", "write configuration and certificates for a new cluster", .run = control_init,
          .least = 1, .most = -1 },
        { "user hash-password", "", "make the hash of a password, for the file of users",
          .run = control_hash_password },
        { "logs", "[-- OPTION...]", "the services' lines in the journal; options are those of journalctl",
          .run = control_logs, .most = -1 },
        { "doctor", "[-- OPTION...]", "check this machine and its node", .run = control_doctor, .most = -1 },
        { "recover", "[DIR]", "go on with this node alone when a majority is lost for good", .run = control_recover,
          .most = 1, .no_json = "a person is to read what would be lost; the exit status tells whether it worked" },
        { "queries", "", "what the node works on", .run = control_requests },
        { "requests", "", NULL, .run = control_requests }, /* its older name */
        { "cancel", "REQUEST", "end one of these", .run = control_cancel, .least = 1, .most = 1 },
        { "bench", "[WORKLOAD]", "how fast the node is: insert, queue, read, mixed, or all of them",
          .run = control_bench, .most = 1 },
        { "debug bundle", "FILE", "status and counters of all voters, and this machine's journal, for a report",
          .run = control_bundle, .least = 1, .most = 1 },
        { 0 },
};

static const struct {
        const char *task;       /* that it is for; NULL: several */
        const char *name, *help;
} options[] = {
        { NULL, "--json", "results as JSON" }, /* the first: print_options() */
        { "status", "--watch", "show it again every two seconds" },
        { NULL, "--yes", "don't ask before something is lost" },
        { "node drain", "--pod", "this pod stops: remove its node, too, if Kubernetes is to run fewer" },
        { "init", "--dir DIR", "where to write (default: cluster)" },
        { "node add", "--dir DIR", "the folder that init has written (default: cluster)" },
        { "backup", "--as-of TIME", "the database as it was: a request, a time such as 16:05, or -10m" },
        { "dump", "--as-of TIME", "likewise" },
        { "history", "--from TIME", "a request, a time such as 16:05, or -5h (default: -1h)" },
        { "history", "--to TIME", "likewise (default: until now)" },
        { "undo", "--from TIME", "instead of one request: all from here on" },
        { "undo", "--to TIME", "up to this one (default: until now)" },
        { "undo", "--table TABLE,...", "of these tables only" },
        { "mirror", "--once", "end when the file is equal to the database" },
        { "mirror", "--replace", "overwrite a file that is no mirror, or another cluster's" },
        { "bench", "--connections N", "requests at a time (default: 16)" },
        { "bench", "--seconds N", "how long each workload runs (default: 10)" },
        { "bench", "--rate N", "so many requests a second (default: as many as possible)" },
        { "bench", "--batch N", "rows in a write (default: 1)" },
        { "bench", "--reads N", "percent of reads in mixed (default: 90)" },
        { "bench", "--level LEVEL", "of reads (default: weak)" },
        { "bench", "--skewed", "a few rows are read most" },
        { "bench", "--plot FILE", "how long requests took, as SVG" },
};

/* Those of a task, or all. */
static void print_options(const char *task, bool has_json) {
        for (size_t i = has_json ? 0 : 1; i < sizeof options / sizeof options[0]; i++) {
                const char *of = options[i].task;
                if (task == NULL || of == NULL || strcmp(task, of) == 0)
                        (void) printf("      %-20s %s%s%s\n", options[i].name, task == NULL && of != NULL ? of : "",
                                      task == NULL && of != NULL ? ": " : "", options[i].help);
        }
}

static void print_help(void) {
        (void) printf("Usage: rqctl [options] COMMAND [ARGUMENTS]\n\n");
        for (const control_task *c = all; c->name != NULL; c++) {
                if (c->help == NULL)
                        continue;
                char call[64];
                (void) snprintf(call, sizeof call, "  %s %s", c->name, c->arguments);
                text_put_entry(stdout, call, c->help);
        }
        (void) puts("\nrqctl COMMAND --help says more of one.\n\nOptions:");
        connection_print_help();
        print_options(NULL, true);
        (void) printf("  -v, --version, -h, --help\n\n"
                      "$RQLITE_HOST, as http://HOST:PORT, counts if none of -H, -p and -s is given.\n\n"
                      "Exit status: 0 all is well, 1 something failed or is wrong, 2 wrong options.\n");
}

static void print_help_of(const control_task *task) {
        (void) printf("Usage: rqctl [options] %s %s\n\n%s%s\n\nOptions:\n", task->name, task->arguments,
                      task->help != NULL ? task->help : "",
                      task->question != NULL ? "; asks before, or takes --yes" : "");
        print_options(task->name, task->no_json == NULL);
        (void) puts("\nrqctl --help has those that say which node is asked, man rqctl describes all.");
}

static const struct option flags[] = {
        { "json", no_argument, NULL, 'j' },      { "watch", no_argument, NULL, WATCH },
        { "yes", no_argument, NULL, YES },       { "dir", required_argument, NULL, DIR_FLAG },
        { "pod", no_argument, NULL, POD },
        { "from", required_argument, NULL, FROM },
        { "to", required_argument, NULL, TO },
        { "table", required_argument, NULL, TABLE }, { "as-of", required_argument, NULL, AS_OF },
        { "once", no_argument, NULL, ONCE },     { "replace", no_argument, NULL, REPLACE },
        { "connections", required_argument, NULL, CONNECTIONS },
        { "seconds", required_argument, NULL, SECONDS },
        { "rate", required_argument, NULL, RATE },
        { "batch", required_argument, NULL, BATCH },
        { "reads", required_argument, NULL, READS },
        { "level", required_argument, NULL, LEVEL },
        { "skewed", no_argument, NULL, SKEWED },
        { "plot", required_argument, NULL, PLOT },
        { "version", no_argument, NULL, 'v' },   { "help", no_argument, NULL, 'h' },
        { 0 },
};

static rq_err take_number(unsigned least, unsigned most, unsigned *ret_number) {
        char *end;
        const unsigned long number = strtoul(optarg, &end, 10);
        if (end == optarg || *end != '\0' || number < least || number > most) {
                (void) fprintf(stderr, "rqctl: %s: a number from %u to %u is wanted\n", optarg, least, most);
                return RQ_EINVAL;
        }
        *ret_number = (unsigned) number;
        return RQ_OK;
}

static rq_err take_for_bench(bench_options *b, int flag) {
        static const char *const levels[] = { "none", "weak", "linearizable", "strong" };
        unsigned rate = 0;
        switch (flag) {
        case CONNECTIONS: return take_number(1, 1000, &b->connections);
        case SECONDS: return take_number(1, 86400, &b->seconds);
        case BATCH: return take_number(1, 10000, &b->batch);
        case READS: return take_number(0, 100, &b->reads);
        case SKEWED: b->skewed = true; return RQ_OK;
        case PLOT: b->plot = optarg; return RQ_OK;
        case RATE: {
                const rq_err r = take_number(1, 10000000, &rate);
                b->rate = rate;
                return r;
        }
        case LEVEL:
                for (size_t i = 0; i < sizeof levels / sizeof levels[0]; i++)
                        if (strcmp(optarg, levels[i]) == 0) {
                                b->level = levels[i];
                                return RQ_OK;
                        }
                (void) fprintf(stderr, "rqctl: there is no level %s: none, weak, linearizable, strong\n", optarg);
                return RQ_EINVAL;
        default: return RQ_ENOENT;
        }
}

static rq_err take(void *arg, int flag) {
        control *c = arg;
        switch (flag) {
        case 'j': c->s.style.form = ROWS_JSON; return RQ_OK;
        case WATCH: c->watch = true; return RQ_OK;
        case YES: c->yes = true; return RQ_OK;
        case POD: c->pod = true; return RQ_OK;
        case FROM: c->from = optarg; return RQ_OK;
        case TO: c->to = optarg; return RQ_OK;
        case TABLE: c->tables = optarg; return RQ_OK;
        case AS_OF: c->as_of = optarg; return RQ_OK;
        case ONCE: c->once = true; return RQ_OK;
        case REPLACE: c->replace = true; return RQ_OK;
        case DIR_FLAG: c->folder = optarg; return RQ_OK;
        case 'v': (void) puts("rqctl " RQ_VERSION); exit(EXIT_SUCCESS);
        case 'h': c->help = true; return RQ_OK;
        case CONNECTIONS:
        case SECONDS:
        case RATE:
        case BATCH:
        case READS:
        case LEVEL:
        case SKEWED:
        case PLOT: return take_for_bench(&c->bench, flag);
        default:
                (void) fputs("rqctl --help lists commands and options.\n", stderr);
                return RQ_EINVAL;
        }
}

/* *ret_words: how many words its name has. NULL: there is no such command. */
static const control_task *find_named(int count, char **words, int *ret_words) {
        for (const control_task *c = all; c->name != NULL && count > 0; c++) {
                const char *blank = strchr(c->name, ' ');
                const size_t size = blank != NULL ? (size_t) (blank - c->name) : strlen(c->name);
                if (strlen(words[0]) != size || strncmp(words[0], c->name, size) != 0 ||
                    (blank != NULL && (count < 2 || strcmp(words[1], blank + 1) != 0)))
                        continue;
                *ret_words = blank != NULL ? 2 : 1;
                return c;
        }
        return NULL;
}

/* The same, with arguments as it takes them. NULL after a message. */
static const control_task *find(int count, char **words, int *ret_words) {
        const control_task *c = find_named(count, words, ret_words);
        const int arguments = c != NULL ? count - *ret_words : 0;
        if (c != NULL && arguments >= c->least && (c->most < 0 || arguments <= c->most))
                return c;
        if (c != NULL)
                (void) fprintf(stderr, "Usage: rqctl %s %s\n", c->name, c->arguments);
        else if (count == 0)
                (void) fputs("rqctl needs a command; rqctl --help lists them.\n", stderr);
        else
                (void) fprintf(stderr, "rqctl has no command %s%s%s; rqctl --help lists them.\n", words[0],
                               count > 1 ? " " : "", count > 1 ? words[1] : "");
        return NULL;
}

bool control_agreed(const control *c, const char *task, const char *question) {
        char answer[16];
        if (c->yes)
                return true;
        if (!isatty(STDIN_FILENO)) {
                (void) fprintf(stderr, "rqctl %s: without a terminal, --yes says that this is meant.\n", task);
                return false;
        }
        (void) fflush(stdout);
        (void) fprintf(stderr, "%s [y/N] ", question);
        return fgets(answer, sizeof answer, stdin) != NULL && (answer[0] == 'y' || answer[0] == 'Y');
}

static bool agreed(const control *c, const control_task *task, const char *argument) {
        RQ_CLEANUP(rq_freep) char *question = NULL;
        if (task->question == NULL)
                return true;
        if (asprintf(&question, task->question, argument) < 0)
                question = NULL;
        return question != NULL && control_agreed(c, task->name, question);
}

static void on_cancel(int number) {
        (void) number;
        http_cancelled = 1;
}

int main(int argc, char **argv) {
        static control c;
        int words = 0;
        (void) setlocale(LC_CTYPE, "");
        c.s = (session) { .http = { .scheme = "http", .prefix = "" }, .null_text = "", .table = "t" };
        c.s.style = (row_style) { .form = ROWS_TABLE, .null_text = c.s.null_text, .table = c.s.table };
        c.folder = "cluster";
        c.bench = (bench_options) { .connections = 16, .seconds = 10, .batch = 1, .reads = 90, .level = "weak" };
        if (connection_options(argc, argv, &c.s, "jvh", flags, take, &c) < 0)
                return EXIT_OPTIONS;
        session_write_to(&c.s, NULL);
        argv += optind;
        argc -= optind;
        if (c.help) {
                const control_task *of = find_named(argc, argv, &words);
                if (of != NULL)
                        print_help_of(of);
                else
                        print_help();
                return fflush(stdout) == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
        }
        const control_task *task = find(argc, argv, &words);
        if (task == NULL)
                return EXIT_OPTIONS;
        if (task->no_json != NULL && c.s.style.form == ROWS_JSON) {
                (void) fprintf(stderr, "rqctl %s has no --json: %s.\n", task->name, task->no_json);
                return EXIT_OPTIONS;
        }
        if (c.as_of != NULL && task->shell != command_backup && task->shell != command_dump) {
                (void) fputs("rqctl: --as-of is for backup and dump.\n", stderr);
                return EXIT_OPTIONS;
        }
        if (!agreed(&c, task, argv[words]))
                return EXIT_FAILURE;
        (void) sigaction(SIGINT, &(struct sigaction) { .sa_handler = on_cancel }, NULL);
        (void) signal(SIGPIPE, SIG_IGN);
        if (c.s.http.user != NULL && c.s.http.password == NULL)
                c.s.http.password = terminal_ask_password("Password: ");
        if (http_open(&c.s.http) < 0) {
                (void) fputs("rqctl: out of memory\n", stderr);
                return EXIT_FAILURE;
        }
        if (c.as_of != NULL && (!moment_enter(&c.s, c.as_of) || !moment_settle(&c.s)))
                c.s.failed = true;
        else if (task->run != NULL)
                task->run(&c, argc - words + 1, argv + words - 1);
        else
                task->shell(&c.s, argc - words + 1, argv + words - 1);
        const bool has_output = argc > words && strcmp(argv[words], "-") == 0; /* which is nothing but the copy */
        if (task->shell != NULL && !c.s.failed && !has_output && (c.s.style.form == ROWS_JSON || task->done != NULL))
                control_done(&c, "%s", task->done != NULL ? task->done : "");
        if (fflush(stdout) != 0)
                c.s.failed = true;
        session_done(&c.s);
        return http_cancelled && !c.watch ? EXIT_CANCELLED : c.s.failed ? EXIT_FAILURE : EXIT_SUCCESS;
}
