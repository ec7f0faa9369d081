/* rqctl demo: one loop writes to a temporary cluster, reads the user's commands, and reports what it measures. */
#include <inttypes.h>
#include <poll.h>
#include <stdarg.h>
#include <string.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/clock.h"
#include "demo/sandbox.h"
#include "demo/shop.h"
#include "task/documents.h"
#include "task/tasks.h"

enum { WRITE_INTERVAL_MS = 50, PROBE_MS = 1000, REQUEST_MS = 30 * 1000, STARTUP_SECONDS = 60 };

typedef struct demo {
        session *s;
        sandbox box;
        shop app;
        int input;                         /* -1 after its end */
        bool shows_counter;                /* stdout is a terminal */
        uint64_t killed_us;                /* when the leader was killed; 0 once a write has succeeded again */
        const sandbox_process *recovering; /* restarted, and not yet up to date; or NULL */
} demo;

/* Prints a line in place of the counter. */
__attribute__((format(printf, 2, 3))) static void say(const demo *d, const char *format, ...) {
        va_list arguments;
        (void) fputs(d->shows_counter ? "\r\033[K" : "", stdout);
        va_start(arguments, format);
        (void) vprintf(format, arguments);
        va_end(arguments);
        (void) putchar('\n');
        (void) fflush(stdout);
}

static http_client probe_of(const demo *d, const sandbox_process *p) {
        http_client http = http_to_node(&d->app.http, p->http.address);
        http.timeout_ms = PROBE_MS;
        return http;
}

static bool is_ready(const demo *d, const sandbox_process *p) {
        RQ_CLEANUP(http_answer_done) http_answer response = {0};
        http_client http = probe_of(d, p);
        const char *path = p == &d->box.processes[SANDBOX_PROXY] ? "proxy/readyz" : "readyz";
        http_send(&http, &(http_request) { .method = "GET", .path = rq_bytes_text(path) }, &response);
        return response.status == 200;
}

static sandbox_process *find_leader(demo *d) {
        for (sandbox_process *p = d->box.processes; p < d->box.processes + SANDBOX_NODES; p++) {
                RQ_CLEANUP(http_answer_done) http_answer response = {0};
                RQ_CLEANUP(answer_tree_done) answer_tree tree = {0};
                http_client http = probe_of(d, p);
                const json_value *raft = NULL;
                if (p->pid != 0 && document_ask(&http, "GET", "status?key=store.raft", &response, &tree, &raft) &&
                    document_is(json_member(raft, "state"), "Leader"))
                        return p;
        }
        return NULL;
}

static sandbox_process *find_stopped(demo *d) {
        for (size_t i = 0; i < SANDBOX_PROCESSES; i++)
                if (d->box.processes[i].pid == 0)
                        return &d->box.processes[i];
        return NULL;
}

static bool await_cluster(demo *d) {
        const uint64_t deadline_us = rq_clock_mono_us() + STARTUP_SECONDS * UINT64_C(1000000);
        for (const sandbox_process *p = d->box.processes; p < d->box.processes + SANDBOX_PROCESSES; p++)
                while (!is_ready(d, p)) {
                        const sandbox_process *exited = sandbox_reap(&d->box);
                        if (http_cancelled)
                                return false;
                        if (exited != NULL || rq_clock_mono_us() > deadline_us) {
                                session_error(d->s, "%s did not start", (exited ?: p)->name);
                                sandbox_print_log(&d->box, exited ?: p);
                                return false;
                        }
                        (void) poll(NULL, 0, WRITE_INTERVAL_MS);
                }
        return true;
}

static void print_addresses(const demo *d) {
        const char *proxy = d->app.http.hosts[0], *self = program_invocation_name;
        const int prefix = (int) (program_invocation_short_name - self); /* the programs may not be on the PATH */
        say(d, "\n  Database  http://%s/databases/" SHOP_DATABASE "/", proxy);
        say(d, "  Console   http://%s/console/?database=" SHOP_DATABASE, proxy);
        say(d, "  Shell     %.*srqsql http://%s/databases/" SHOP_DATABASE "/", prefix, self, proxy);
        say(d, "  Status    %s -H http://%s status", self, proxy);
        say(d, "  Files     %s", d->box.directory);
        say(d, "\nThe cluster has no authentication, and only this machine can reach it.\n"
               "The demo keeps inserting rows into the table " SHOP_WRITES ", through the proxy.");
}

static void prompt(demo *d) {
        const sandbox_process *stopped = find_stopped(d);
        say(d, "\nPress Enter to %s %s, or Ctrl-C to stop and delete everything.", stopped != NULL ? "restart" : "kill",
            stopped != NULL ? stopped->name : "the leader");
}

/* Returns whether the database has each acknowledged write exactly once. */
static bool report_audit(demo *d) {
        shop_audit audit;
        if (!shop_check(&d->app, NULL, &audit)) {
                say(d, "Cannot check the writes: %s", d->app.problem);
                return false;
        }
        say(d, "Checked %" PRIu64 " acknowledged writes: %" PRIu64 " lost, %" PRIu64 " applied twice.",
            d->app.acknowledged, audit.missing, audit.duplicated);
        if (audit.missing + audit.duplicated > 0)
                say(d, "Unless you changed the table " SHOP_WRITES ", this is a bug in rq. Please report it.");
        return audit.missing + audit.duplicated == 0;
}

static void write_once(demo *d) {
        const bool had_failed = d->app.has_failed;
        if (!shop_write(&d->app)) {
                if (!had_failed && !http_cancelled)
                        say(d, "Writes are failing: %s", d->app.problem);
        } else if (d->killed_us != 0) {
                const uint64_t pause_us = rq_clock_mono_us() - RQ_TAKE(d->killed_us, 0);
                const sandbox_process *leader = find_leader(d);
                say(d, "Writes paused for %" PRIu64 " ms. The new leader is %s.", pause_us / 1000,
                    leader != NULL ? leader->name : "unknown");
                (void) report_audit(d);
                prompt(d);
        } else if (had_failed) {
                say(d, "Writes succeed again.");
        }
        if (d->shows_counter) {
                (void) printf("\r%" PRIu64 " writes acknowledged\033[K", d->app.acknowledged);
                (void) fflush(stdout);
        }
}

/* Whether the node's own copy has the same writes as the leader's. */
static bool has_caught_up(demo *d, const sandbox_process *p) {
        shop_audit own, leaders;
        return shop_check(&d->app, p->http.address, &own) && shop_check(&d->app, NULL, &leaders) &&
               own.missing == leaders.missing;
}

static void watch_processes(demo *d) {
        for (const sandbox_process *p; (p = sandbox_reap(&d->box)) != NULL;) {
                say(d, "%s has exited. Its log is %s/%s.log.", p->name, d->box.directory, p->name);
                d->recovering = NULL;
                prompt(d);
        }
        if (d->recovering != NULL && is_ready(d, d->recovering) && has_caught_up(d, d->recovering)) {
                say(d, "%s is back, and has caught up.", RQ_TAKE(d->recovering, NULL)->name);
                prompt(d);
        }
}

static void on_enter(demo *d) {
        sandbox_process *stopped = find_stopped(d), *leader = stopped == NULL ? find_leader(d) : NULL;
        if (stopped != NULL) {
                say(d, "Restarting %s.", stopped->name);
                d->killed_us = 0;
                d->recovering = sandbox_start(&d->box, stopped) ? stopped : NULL;
        } else if (leader != NULL) {
                say(d, "Killing the leader, %s, with SIGKILL.", leader->name);
                d->recovering = NULL;
                d->killed_us = rq_clock_mono_us();
                sandbox_kill(leader);
        } else {
                say(d, "The cluster has no leader at the moment. Try again.");
        }
}

/* Waits for the next write. A command that is typed ahead waits for a restarted node, so that a majority stays up. */
static void read_input(demo *d) {
        struct pollfd input = { .fd = d->recovering != NULL && !d->app.has_failed ? -1 : d->input, .events = POLLIN };
        char byte = 0;
        if (poll(&input, 1, WRITE_INTERVAL_MS) <= 0)
                return;
        if (read(d->input, &byte, 1) <= 0)
                d->input = -1;
        else if (byte == '\n')
                on_enter(d);
}

static void run(demo *d) {
        d->app.http = (http_client) { .connections = d->s->http.connections, .scheme = "http", .prefix = "",
                                      .hosts = { d->box.processes[SANDBOX_PROXY].http.address }, .host_count = 1,
                                      .timeout_ms = REQUEST_MS, .ignores_cancel = true };
        say(d, "Starting three nodes and a proxy...");
        if (!await_cluster(d))
                return;
        if (!shop_create(&d->app)) {
                session_error(d->s, "cannot create the sample database in %s: %s", d->box.directory, d->app.problem);
                return;
        }
        print_addresses(d);
        prompt(d);
        while (!http_cancelled && !ferror(stdout) && !d->s->failed) {
                watch_processes(d);
                write_once(d);
                read_input(d);
        }
        d->s->failed |= !report_audit(d);
}

static void on_stop(int number) {
        (void) number;
        http_cancelled = 1;
}

void control_demo(control *c, int count, char **words) {
        (void) count, (void) words;
        demo d = { .s = &c->s, .input = STDIN_FILENO, .shows_counter = isatty(STDOUT_FILENO) };
        static const int stop_signals[] = { SIGTERM, SIGHUP, SIGQUIT }; /* main handles SIGINT */
        for (size_t i = 0; i < sizeof stop_signals / sizeof stop_signals[0]; i++)
                (void) sigaction(stop_signals[i], &(struct sigaction) { .sa_handler = on_stop }, NULL);
        (void) signal(SIGTTIN, SIG_IGN); /* a background job runs without commands */
        c->watch = true;                 /* Ctrl-C is the normal end */
        if (sandbox_create(&d.box, d.s))
                run(&d);
        if (sandbox_remove(&d.box) && d.box.directory[0] != '\0')
                say(&d, "Stopped the cluster, and deleted %s.", d.box.directory);
}
