/* Tasks that need this machine itself: other programs do them, and are found under one name here. */
#include <errno.h>
#include <glob.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "client/commands/cluster.h"
#include "host/tasks.h"
#include "task/control.h"
#include "task/documents.h"

enum { WORDS_MAX = 64, STATUS_WAIT_MS = 5000 };

/* The program takes the place of this one. before: its own first arguments, with a NULL behind them. */
static void become(control *c, const char *program, const char *const *before, int count, char **words) {
        char *arguments[WORDS_MAX + 1];
        int used = 0;
        arguments[used++] = (char *) (uintptr_t) program;
        for (; *before != NULL; before++)
                arguments[used++] = (char *) (uintptr_t) *before;
        for (int i = 1; i < count && used < WORDS_MAX; i++)
                arguments[used++] = words[i];
        arguments[used] = NULL;
        (void) execvp(program, arguments);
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
static void add_output(FILE *file, const char *line) {
        char text[16 * 1024];
        (void) fprintf(file, "----------------------------------------\n$ %s\n", line);
        (void) fflush(file);
        FILE *out = popen(line, "re");
        for (size_t size; out != NULL && (size = fread(text, 1, sizeof text, out)) > 0;)
                (void) fwrite(text, 1, size, file);
        if (out != NULL)
                (void) pclose(out);
}

void control_bundle(control *c, int count, char **words) {
        command_sysdump(&c->s, count, words);
        FILE *file = c->s.failed ? NULL : fopen(words[1], "ae");
        if (file == NULL)
                return;
        add_output(file, "uname -a");
        add_output(file, "rqd doctor --quick 2>&1");
        add_output(file, "journalctl --no-pager --output short-iso --lines 5000 --unit 'rq-*' 2>&1");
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
        const last_writes writes = find_last_writes(c);
        const char *rebuild = writes == WRITES_ELSEWHERE ? "rqd recover --rebuild --force /var/lib/rq"
                                                         : "rqd recover --rebuild /var/lib/rq";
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
        const bool stopped = system(stop) == 0, rebuilt = stopped && system(rebuild) == 0;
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
