/* Tasks that need this machine itself: other programs do them, and are found under one name here. */
#include <errno.h>
#include <glob.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/sibling.h"
#include "client/commands/cluster.h"
#include "task/control.h"
#include "task/documents.h"
#include "task/tasks.h"

enum { WORDS_MAX = 64, STATUS_WAIT_MS = 5000 };

/* Returns only on failure. rq's own program comes first, because it may not be in the PATH. */
static void execute(const char *const *words) {
        if (strcmp(words[0], "rqd") == 0)
                rq_sibling_exec(words[0], (char *const *) (uintptr_t) words);
        (void) execvp(words[0], (char *const *) (uintptr_t) words);
}

/* output_fd: receives its standard output and error; -1 keeps ours. Returns whether it has succeeded. */
static bool run(const char *const *words, int output_fd) {
        int status = -1;
        const pid_t pid = fork();
        if (pid == 0) {
                if (output_fd < 0 || (dup2(output_fd, STDOUT_FILENO) >= 0 && dup2(output_fd, STDERR_FILENO) >= 0))
                        execute(words);
                (void) fprintf(stderr, "Cannot run %s: %s\n", words[0], strerror(errno));
                _exit(EXIT_FAILURE);
        }
        while (pid > 0 && waitpid(pid, &status, 0) < 0 && errno == EINTR)
                ;
        return status == 0;
}

/* The program takes the place of this one. before: its own first arguments, with a NULL behind them. */
static void become(control *c, const char *program, const char *const *before, int count, char **words) {
        const char *arguments[WORDS_MAX + 1];
        int used = 0;
        arguments[used++] = program;
        for (; *before != NULL; before++)
                arguments[used++] = *before;
        for (int i = 1; i < count && used < WORDS_MAX; i++)
                arguments[used++] = words[i];
        arguments[used] = NULL;
        execute(arguments);
        session_error(&c->s, "cannot run %s: %s", program, strerror(errno));
}

static bool is_there(const char *pattern) {
        glob_t found = {0};
        const bool some = glob(pattern, GLOB_NOSORT, NULL, &found) == 0;
        globfree(&found);
        return some;
}

void control_logs(control *c, int count, char **words) {
        static const char *const units[] = { "--output", "short-iso", "--unit", "rq-*", "--unit", "rq.target", NULL };
        static const char *const as_json[] = { "--output", "json", "--unit", "rq-*", "--unit", "rq.target", NULL };
        if (!is_there("/run/log/journal/*") && !is_there("/var/log/journal/*"))
                (void) fputs("This machine has no journal. A node started by rqd logs to the standard error of rqd.\n",
                             stderr);
        become(c, "journalctl", c->s.style.form == ROWS_JSON ? as_json : units, count, words);
}

void control_doctor(control *c, int count, char **words) {
        static const char *const doctor[] = { "doctor", NULL }, *const as_json[] = { "doctor", "--json", NULL };
        become(c, "rqd", c->s.style.form == ROWS_JSON ? as_json : doctor, count, words);
}

/* Adds the output of a command on this machine. The journal has no values of statements. */
static void add_output(FILE *file, const char *const *words) {
        (void) fputs("----------------------------------------\n$", file);
        for (size_t i = 0; words[i] != NULL; i++)
                (void) fprintf(file, " %s", words[i]);
        (void) fputc('\n', file);
        (void) fflush(file);
        (void) run(words, fileno(file));
}

void control_bundle(control *c, int count, char **words) {
        command_sysdump(&c->s, count, words);
        FILE *file = c->s.failed ? NULL : fopen(words[1], "ae");
        if (file == NULL)
                return;
        add_output(file, (const char *const[]) { "uname", "-a", NULL });
        add_output(file, (const char *const[]) { "rqd", "doctor", "--quick", NULL });
        add_output(file, (const char *const[]) { "journalctl", "--no-pager", "--output", "short-iso", "--lines", "5000",
                                                 "--unit", "rq-*", NULL });
        if (fclose(file) != 0)
                session_error(&c->s, "%s: %s", words[1], strerror(errno));
        else
                control_done(c, "Wrote the status of all voters and this machine's journal to %s.", words[1]);
}

void control_restore(control *c, int count, char **words) {
        const char *const values[][2] = {
                { "--from", c->from },
                { "--to", c->to },
                { "--to-time", c->restore.to_time },
                { "--to-index", c->restore.to_index },
                { "--database", c->s.http.database.name[0] != '\0' ? c->s.http.database.name : NULL },
                { "--cluster", c->restore.cluster },
                { "--object", c->restore.object },
                { "--extensions-path", c->restore.extensions },
        };
        enum { VALUE_COUNT = sizeof values / sizeof values[0] };
        const char *restore[2 * VALUE_COUNT + 6] = { "restore" }, **next = restore + 1;
        for (size_t i = 0; i < VALUE_COUNT; i++)
                if (values[i][1] != NULL) {
                        *next++ = values[i][0];
                        *next++ = values[i][1];
                }
        if (c->restore.list)
                *next++ = "--list";
        if (c->restore.latest)
                *next++ = "--latest";
        if (c->all)
                *next++ = "--all";
        if (c->replace)
                *next = "--replace";
        become(c, "rqd", restore, count, words);
}

/* Without --yes it tells what would be lost, and changes nothing. */
void control_recover(control *c, int count, char **words) {
        static const char *const asks[] = { "recover", NULL }, *const does[] = { "recover", "--yes", NULL };
        static char package_folder[] = "/var/lib/rq";
        char *own[] = { words[0], count > 1 ? words[1] : package_folder, NULL };
        become(c, "rqd", c->yes ? does : asks, 2, own);
}

typedef enum last_writes { WRITES_UNKNOWN, WRITES_HERE_ALONE, WRITES_ELSEWHERE } last_writes;

/* Beside a full witness, a majority doesn't have all writes. Unknown: there is no witness, no full node leads, the
 * node doesn't answer, or it runs on another machine. */
static last_writes find_last_writes(control *c) {
        RQ_CLEANUP(http_answer_done) http_answer answer = {0};
        RQ_CLEANUP(answer_tree_done) answer_tree tree = {0};
        const json_value *status = NULL;
        c->s.http.timeout_ms = STATUS_WAIT_MS; /* a node that hangs must not hold up its own rebuild */
        if (!document_ask(&c->s.http, "GET", "status", &answer, &tree, &status))
                return WRITES_UNKNOWN;
        const json_value *writes = document_find(status, "store.raft.witness.writes");
        char host[HOST_NAME_MAX + 1] = "";
        (void) gethostname(host, sizeof host - 1);
        const bool is_local = document_is(document_find(status, "os.hostname"), host);
        if (writes == NULL || document_is(writes, "unknown") || !is_local)
                return WRITES_UNKNOWN;
        /* "refused": the witness is full, and may no longer have all that the other full node lacks. */
        const bool on_leader = document_is(writes, "alone") || document_is(writes, "refused");
        return on_leader && document_is(document_find(status, "store.raft.state"), "Leader") ? WRITES_HERE_ALONE
                                                                                             : WRITES_ELSEWHERE;
}

/* Of the package's node: another one is started by somebody else's means. */
void control_rebuild(control *c, int count, char **words) {
        static const char stop[] = "systemctl stop rq.target rq-gateway rq-consensus rq-store",
                          start[] = "systemctl start rq.target";
        static const char *const rebuild[] = { "rqd", "recover", "--rebuild", "/var/lib/rq", NULL },
                          *const forced[] = { "rqd", "recover", "--rebuild", "--force", "/var/lib/rq", NULL };
        const last_writes writes = find_last_writes(c);
        (void) count, (void) words;
        if (writes == WRITES_HERE_ALONE) {
                session_error(&c->s,
                              "the last writes may be on one disk, this node's: nothing was changed. Start the other "
                              "full node, and wait until it has caught up (rqctl status)");
                return;
        }
        if (!is_there("/run/systemd/system") || !is_there("/var/lib/rq/consensus")) {
                session_error(&c->s,
                              "this machine has no packaged node: stop the node, run \"rqd recover --rebuild "
                              "DATA_DIR\", and start it. If its disk is empty, start it with -join");
                return;
        }
        const bool stopped = system(stop) == 0,
                   rebuilt = stopped && run(writes == WRITES_ELSEWHERE ? forced : rebuild, -1);
        if (system(start) != 0 || !stopped)
                session_error(&c->s, "the node cannot be %s: run this command as root",
                                     stopped ? "started" : "stopped");
        else if (!rebuilt)
                session_error(&c->s, "the rebuild failed: the node keeps its existing data");
        else
                control_done(c,
                             "The node has started, and is copying the data from the other nodes. rqctl status shows "
                             "when it is ready.");
}
