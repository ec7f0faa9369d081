#include "point_in_time/replay.h"

#include <fcntl.h>
#include <jansson.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/sibling.h"
#include "base/whole_io.h"
#include "catalog.h"
#include "node/node_link.h"
#include "service/service.h"

enum { POLL_US = 50000, CREDIT_BYTES = 8 * 1024 * 1024, SERVICE_COUNT = 2, COPY_RETRIES_MAX = 20 };

static const char *const services[SERVICE_COUNT] = { "rq-consensus", "rq-store" };

typedef struct replay {
        const replay_plan *plan;
        rq_buf *problem;
        char config_path[PATH_MAX];
        pid_t pids[SERVICE_COUNT]; /* 0: not running */
        int run_dir_fd;
        rq_loop *loop;
        rq_timer poll;
        node_link *node;
        node_copy wanted;          /* the catalog, then a named database's settings, then the file */
        rq_buf document;           /* of the first two */
        archive_database chosen;
        bool copying, written, finished;
        unsigned retries;
        rq_err result;
} replay;

static void replay_done(replay *x) {
        (void) node_link_free(x->node);
        if (x->poll.event != NULL)
                rq_timer_done(&x->poll);
        (void) rq_loop_free(x->loop);
        rq_buf_done(&x->document);
        rq_closep(&x->run_dir_fd);
        for (size_t i = 0; i < SERVICE_COUNT; i++)
                if (x->pids[i] > 0)
                        (void) kill(x->pids[i], SIGKILL); /* their data is temporary */
        for (size_t i = 0; i < SERVICE_COUNT; i++)
                while (x->pids[i] > 0 && waitpid(x->pids[i], NULL, 0) < 0 && errno == EINTR)
                        ;
}

/* --- the services ------------------------------------------------------------------ */

/* The caller's environment may configure a real node, with RQ_JOIN for example. */
static void isolate_environment(void) {
        for (char **entry = environ; *entry != NULL;) {
                RQ_CLEANUP(rq_freep) char *name = strndup(*entry, strcspn(*entry, "="));
                if (name != NULL && strncmp(name, "RQ_", 3) == 0 && strchr(*entry, '=') != NULL && unsetenv(name) == 0)
                        entry = environ;
                else
                        entry++;
        }
        (void) unsetenv("NOTIFY_SOCKET");
        (void) setenv("RQ_INTERNAL_OFFLINE", "1", 1);
}

/* words[0] is the program. output_fd: its standard output. */
static rq_err start(const char *const *words, int output_fd, pid_t *ret_pid, rq_buf *problem) {
        const pid_t parent = getpid(), pid = fork();
        if (pid == 0) {
                if (prctl(PR_SET_PDEATHSIG, SIGKILL) < 0 || getppid() != parent || dup2(output_fd, STDOUT_FILENO) < 0)
                        _exit(RQ_EXIT_FAILURE);
                isolate_environment();
                rq_sibling_exec(words[0], (char *const *) (uintptr_t) words);
                (void) fprintf(stderr, "Cannot execute %s: %s\n", words[0], strerror(errno));
                _exit(RQ_EXIT_FAILURE);
        }
        if (pid < 0) {
                const rq_err r = rq_err_from_errno(errno);
                (void) rq_buf_printf(problem, "cannot start %s: %s", words[0], rq_err_text(r));
                return r;
        }
        *ret_pid = pid;
        return RQ_OK;
}

/* The log must be applied with the settings that the database was created with, such as -fk. */
static rq_err write_config(replay *x) {
        char store[PATH_MAX];
        pid_t pid = 0;
        int status = -1;
        if ((size_t) snprintf(store, sizeof store, "%s/store", x->plan->data_dir) >= sizeof store ||
            (size_t) snprintf(x->config_path, PATH_MAX, "%s/rq.conf", x->plan->data_dir) >= PATH_MAX)
                return RQ_ETOOBIG;
        RQ_CLEANUP(rq_closep) int fd = open(x->config_path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
        if (fd < 0)
                return rq_err_from_errno(errno);
        const rq_err r = start((const char *const[]) { "rq-store", "settings", store, NULL }, fd, &pid, x->problem);
        if (r < 0)
                return r;
        while (waitpid(pid, &status, 0) < 0 && errno == EINTR)
                ;
        if (status == 0)
                return RQ_OK;
        (void) rq_buf_printf(x->problem, "cannot read the settings of the restored database: see above");
        return RQ_EIO;
}

static rq_err start_services(replay *x) {
        RQ_CLEANUP(rq_buf_done) rq_buf extensions = {0};
        rq_err r = x->plan->extensions != NULL ? rq_buf_printf(&extensions, "-extensions-path=%s", x->plan->extensions)
                                               : RQ_OK;
        for (size_t i = 0; i < SERVICE_COUNT && r >= 0; i++) {
                /* With a time limit, a slower machine could skip a write that the cluster committed. */
                const char *const words[] = {
                        services[i], "-config", x->config_path, "-data-dir", x->plan->data_dir, "-log-level=warning",
                        "-slow-statement=0", "-write-time-limit=0", (const char *) extensions.data, NULL,
                };
                r = start(words, STDERR_FILENO, &x->pids[i], x->problem);
        }
        return r;
}

/* --- the copy ---------------------------------------------------------------------- */

static void finish(replay *x, rq_err result, const char *what, const char *why) {
        if (x->finished)
                return;
        x->finished = true;
        x->result = result;
        if (result < 0 && what != NULL)
                (void) rq_buf_printf(x->problem, "%s: %s", what, why);
        rq_loop_stop(x->loop);
}

static void on_poll(void *arg) {
        replay *x = arg;
        int status;
        for (size_t i = 0; i < SERVICE_COUNT; i++) {
                if (waitpid(x->pids[i], &status, WNOHANG) <= 0)
                        continue;
                x->pids[i] = 0;
                if (WIFEXITED(status) && WEXITSTATUS(status) == RQ_EXIT_CONFIG)
                        finish(x, RQ_ECONFIG, "cannot replay the log",
                               "see above. Pass the cluster's extensions with --extensions-path");
                else
                        finish(x, RQ_EIO, "cannot replay the log", "a service exited. See above, or choose an earlier "
                                                                   "point in time");
                return;
        }
        if (!x->copying)
                (void) node_link_ask_changed(x->node);
        rq_timer_set(&x->poll, POLL_US);
}

static void on_state(void *arg) { (void) arg; /* on_changed() checks it at each poll */ }

static void on_changed(void *arg, uint64_t changed_index, uint64_t applied_index) {
        replay *x = arg;
        (void) changed_index;
        if (node_link_store_fault(x->node) != NULL)
                finish(x, RQ_EIO, "cannot replay the log", node_link_store_fault(x->node));
        else if (!x->copying && applied_index >= x->plan->index && node_link_is_maker(x->node))
                x->copying = node_link_copy(x->node, &x->wanted);
}

static rq_err choose_database(replay *x) {
        RQ_CLEANUP(catalog_done) database_catalog catalog = {0};
        const archive_database *chosen = NULL;
        rq_err r = catalog_unpack(rq_buf_bytes(&x->document), &catalog);
        RQ_CLEANUP(rq_freep) archive_database *databases = calloc(catalog.count + 1, sizeof *databases);
        archive live = { .databases = databases };
        if (r < 0 || live.databases == NULL)
                return r < 0 ? r : RQ_ENOMEM;
        live.databases[live.count++] = (archive_database) { .name = DEFAULT_DATABASE_NAME };
        for (size_t i = 0; i < catalog.count; i++)
                if (catalog.entries[i].state == DATABASE_LIVE)
                        memcpy(live.databases[live.count++].name, catalog.entries[i].name, sizeof chosen->name);
        r = archive_choose(&live, x->plan->database, &chosen, x->problem);
        if (r < 0)
                return r;
        const catalog_entry *named = catalog_find_live(&catalog, chosen->name);
        x->wanted.content = named != NULL ? COPY_FOREIGN_KEYS : COPY_FILE;
        x->wanted.database = named != NULL ? named->number : DEFAULT_DATABASE;
        x->chosen = *chosen;
        x->chosen.settings = catalog_settings(&catalog, x->wanted.database);
        if (x->plan->as_archive)
                x->wanted = (node_copy) { .content = COPY_ARCHIVE, .only = named != NULL ? x->chosen.name : NULL,
                                          .skips_failed = named == NULL, .ahead_bytes = CREDIT_BYTES };
        return RQ_OK;
}

static rq_err read_foreign_keys(replay *x) {
        json_auto_t *report = json_loadb((const char *) x->document.data, x->document.size, 0, NULL);
        const json_t *enforced = json_object_get(report, "enforced");
        settings_set(&x->chosen.settings, DB_SETTING_FOREIGN_KEYS, json_is_true(enforced));
        return json_is_boolean(enforced) ? RQ_OK : RQ_EPROTO;
}

static void take_document(replay *x, rq_bytes piece, bool last) {
        rq_err r = rq_buf_append_bytes(&x->document, piece);
        if (r >= 0 && !last)
                return;
        if (r >= 0 && x->wanted.content == COPY_CATALOG) {
                r = choose_database(x);
        } else if (r >= 0) {
                r = read_foreign_keys(x);
                x->wanted.content = COPY_FILE;
        }
        x->document.size = 0;
        x->copying = r >= 0 && node_link_copy(x->node, &x->wanted);
        if (r < 0)
                finish(x, r, NULL, NULL);
}

static void on_piece(void *arg, uint64_t index, rq_bytes piece, bool last) {
        replay *x = arg;
        (void) index;
        if (x->wanted.content != COPY_FILE && x->wanted.content != COPY_ARCHIVE) {
                take_document(x, piece, last);
                return;
        }
        x->written = true;
        rq_err r = rq_write_whole(x->plan->fd, piece);
        if (r >= 0 && last && fsync(x->plan->fd) < 0)
                r = rq_err_from_errno(errno);
        if (r < 0 || last)
                finish(x, r, "cannot write the database file", rq_err_text(r));
        else
                node_link_credit(x->node, piece.size);
}

static void on_copy_failed(void *arg, const char *why, bool is_of_database) {
        replay *x = arg;
        (void) is_of_database;
        x->document.size = 0;
        x->copying = false;
        if (x->written || ++x->retries == COPY_RETRIES_MAX)
                finish(x, RQ_EIO, "cannot copy the restored database", why);
}

rq_err replay_to_file(const replay_plan *plan, archive_database *ret_settings, rq_buf *problem) {
        RQ_CLEANUP(replay_done) replay x = {
                .plan = plan, .problem = problem, .run_dir_fd = -1,
                .wanted = { .content = plan->all ? COPY_ARCHIVE : COPY_CATALOG, .skips_failed = true,
                            .ahead_bytes = CREDIT_BYTES },
        };
        const node_link_events events = {
                .on_state = on_state, .on_changed = on_changed, .on_piece = on_piece, .on_copy_failed = on_copy_failed,
                .arg = &x,
        };
        char run_dir[PATH_MAX];
        (void) signal(SIGXFSZ, SIG_IGN);
        rq_err r = write_config(&x);
        (void) snprintf(run_dir, sizeof run_dir, "%s/run", plan->data_dir);
        if (r >= 0)
                r = rq_folder_open(run_dir, &x.run_dir_fd);
        if (r >= 0)
                r = start_services(&x);
        if (r >= 0)
                r = rq_loop_new(&x.loop);
        if (r >= 0)
                r = rq_timer_init(&x.poll, x.loop, on_poll, &x);
        if (r >= 0)
                r = node_link_new(x.loop, x.run_dir_fd, 0, &events, &x.node);
        if (r < 0)
                return r;
        rq_timer_set(&x.poll, POLL_US);
        rq_loop_run(x.loop);
        if (x.result >= 0)
                *ret_settings = x.chosen;
        return x.result;
}
