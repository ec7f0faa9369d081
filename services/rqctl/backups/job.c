#include "backups/job.h"

#include <fcntl.h>
#include <inttypes.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "backup_task.h"
#include "base/cleanup.h"
#include "base/clock.h"
#include "base/sibling.h"
#include "base/temporary.h"
#include "base/whole_io.h"
#include "setup/cluster_directory.h"
#include "setup/ssh.h"
#include "task/reply.h"

enum { RETRY_US = 250 * 1000, STATUS_WAIT_MS = 10 * 1000, FLAGS_MAX = 5 };

#define PACKAGE_CONFIG "/etc/rq/rq.conf"

static const char *const package_flags[] = { "-config", PACKAGE_CONFIG, "-run-dir", "/run/rq", "/var/lib/rq", NULL };

void job_done(backup_job *j) {
        rq_buf_done(&j->request);
        rq_buf_done(&j->json);
        rq_buf_done(&j->text);
        answer_tree_done(&j->tree);
        rq_closep(&j->fd);
}

/* --- the running cluster ---------------------------------------------------------------------- */

/* A strong read adds a log entry, which follows every acknowledged write, also right after a failover. */
bool job_mark_log(backup_job *j, bool is_required) {
        static const char path[] = "db/query?q=SELECT+1&level=strong&raft_index";
        session *s = &j->c->s;
        for (const uint64_t deadline_us = rq_clock_mono_us() + control_wait_us(j->c);; (void) usleep(RETRY_US)) {
                RQ_CLEANUP(reply_done) reply r = {0};
                http_send(&s->http, &(http_request) { .method = "GET", .path = rq_bytes_text(path), .is_quiet = true },
                          &r.answer);
                if (r.answer.status == 200 && answer_tree_read(&r.tree, &r.answer.body, JSON_NO_BLOBS, &r.root) >= 0)
                        j->reach = document_number(json_member(r.root, "raft_index"));
                if (j->reach != 0 || !is_required)
                        return j->reach != 0;
                const bool is_transient = r.answer.status >= 500 || (r.answer.status == 0 && r.answer.sent);
                if (is_transient && !http_cancelled && rq_clock_mono_us() < deadline_us)
                        continue;
                if (r.answer.status == 200)
                        session_error(s, "the node reported no log index: %.*s",
                                      TEXT_OF(document_text(document_first(r.root, "results") ?: r.root, "error")));
                else
                        session_refused(s, &r.answer, false);
                return false;
        }
}

void job_read_status(backup_job *j) {
        RQ_CLEANUP(reply_done) reply r = {0};
        http_client *http = &j->c->s.http;
        const long timeout_ms = RQ_TAKE(http->timeout_ms, STATUS_WAIT_MS);
        if (document_ask(http, "GET", "status", &r.answer, &r.tree, &r.root)) {
                (void) snprintf(j->cluster, sizeof j->cluster, "%.*s",
                                TEXT_OF(document_text(document_find(r.root, "store.raft"), "cluster_id")));
                (void) snprintf(j->leader, sizeof j->leader, "%.*s",
                                TEXT_OF(document_text(document_find(r.root, "store.leader"), "node_id")));
                if (j->cluster[strspn(j->cluster, "0-")] == '\0') /* the node is in no cluster yet */
                        j->cluster[0] = '\0';
                const json_value *continuous = document_find(r.root, "auto_backups.continuous");
                j->is_continuous = continuous != NULL;
                if (document_is(json_member(continuous, "state"), "waiting"))
                        session_warning(&j->c->s, "the continuous backup is failing: %.*s",
                                        TEXT_OF(document_text(continuous, "error")));
        }
        http->timeout_ms = timeout_ms;
}

/* --- running rqd. Each returns its exit code, SSH_FAILED, or -1 after a message. ---------------- */

static int run_here(backup_job *j, const char *const *flags) {
        const char *words[FLAGS_MAX + 5] = { "rqd", "restore", BACKUP_TASK_OPTION, (const char *) j->request.data };
        int status = 0;
        for (size_t i = 0; flags[i] != NULL; i++)
                words[4 + i] = flags[i];
        const pid_t pid = fork();
        if (pid == 0) {
                if (prctl(PR_SET_PDEATHSIG, SIGKILL) == 0 && dup2(j->fd, STDOUT_FILENO) >= 0)
                        rq_sibling_exec("rq-backup", (char *const *) (uintptr_t) words);
                (void) fprintf(stderr, "Cannot run rq-backup: %s. Install rq's server programs here\n",
                               strerror(errno));
                _exit(EXIT_FAILURE);
        }
        if (pid < 0) {
                session_error(&j->c->s, "cannot run rq-backup: %s", strerror(errno));
                return -1;
        }
        do /* it removes its temporary files however it ends */
                if (http_cancelled)
                        (void) kill(pid, SIGKILL);
        while (waitpid(pid, &status, 0) < 0 && errno == EINTR);
        return WIFEXITED(status) ? WEXITSTATUS(status) : EXIT_FAILURE;
}

static int run_local_member(backup_job *j, const cluster_member *m) {
        char config[PATH_MAX + 16], data[PATH_MAX + 16];
        (void) snprintf(config, sizeof config, "%s/rq.conf", m->directory);
        (void) snprintf(data, sizeof data, "%s/data", m->directory);
        return run_here(j, (const char *const[]) { "-config", config, "-data-dir", data, NULL });
}

/* ssh inherits the standard output, so the database never has to fit in memory. */
static int run_installed_member(backup_job *j, const cluster_member *m) {
        RQ_CLEANUP(rq_buf_done) rq_buf command = {0};
        char word[SHELL_WORD_BYTES];
        rq_err r = j->request.size >= PATH_MAX ? RQ_ETOOBIG
                                               : rq_buf_printf(&command, "exec rqd restore " BACKUP_TASK_OPTION " %s",
                                                               shell_word((const char *) j->request.data, word));
        for (size_t i = 0; r >= 0 && package_flags[i] != NULL; i++)
                r = rq_buf_printf(&command, " %s", package_flags[i]);
        (void) fflush(stdout);
        RQ_CLEANUP(rq_closep) int own_output = fcntl(STDOUT_FILENO, F_DUPFD_CLOEXEC, 0);
        if (r < 0 || own_output < 0 || dup2(j->fd, STDOUT_FILENO) < 0) {
                session_error(&j->c->s, "cannot run ssh: %s", r < 0 ? rq_err_text(r) : strerror(errno));
                return -1;
        }
        const int code = ssh_run(&j->c->s, &(ssh_job) { .ssh = j->c->ssh ?: "ssh",
                                                        .host = host_is_here(m->host) ? NULL : m->host,
                                                        .command = (const char *) command.data });
        (void) dup2(own_output, STDOUT_FILENO);
        return code;
}

/* The leader comes first: it has -auto-backup if any node has, and a directory that isn't shared has its backups. */
static int run_on_member(backup_job *j, const cluster_members *members) {
        for (int round = 0; round < 2; round++)
                for (const cluster_member *m = members->all; m < members->all + members->count; m++) {
                        if (!cluster_member_is_for_clients(m) || (strcmp(m->id, j->leader) == 0) != (round == 0))
                                continue;
                        const int code = m->is_packaged ? run_installed_member(j, m) : run_local_member(j, m);
                        if (code != SSH_FAILED || http_cancelled || ftruncate(j->fd, 0) < 0 ||
                            lseek(j->fd, 0, SEEK_SET) < 0)
                                return code;
                        session_warning(&j->c->s, "cannot reach node %s through ssh", m->id);
                }
        session_error(&j->c->s, SSH_FAILED_TEXT);
        return -1;
}

static const cluster_member *first_local(const cluster_members *members) {
        for (size_t i = 0; i < members->count; i++)
                if (!members->all[i].is_packaged && cluster_member_is_for_clients(&members->all[i]))
                        return &members->all[i];
        return NULL;
}

/* With --from, a node on this machine still names the extensions. */
static int run_anywhere(backup_job *j, const char *task) {
        RQ_CLEANUP(cluster_members_done) cluster_members members = {0};
        const control *c = j->c;
        const char *container = getenv("RQ_DATA_DIR");
        const bool is_node = access(PACKAGE_CONFIG, F_OK) == 0, is_root = geteuid() == 0;
        if ((c->s.cluster_dir != NULL || access(c->folder, R_OK | X_OK) == 0) &&
            !cluster_members_list(&j->c->s, c->folder, &members))
                return -1;
        if (c->from == NULL && members.count > 0)
                return run_on_member(j, &members);
        if (first_local(&members) != NULL)
                return run_local_member(j, first_local(&members));
        if (container != NULL)
                return run_here(j, (const char *const[]) { "-data-dir", container, NULL });
        if (is_node && is_root)
                return run_here(j, package_flags);
        if (c->from != NULL)
                return run_here(j, (const char *const[]) { NULL });
        session_error(&j->c->s, "cannot find the backup configuration. Run this command where rqctl init ran (or pass "
                      "--dir), or as root on a node. %s",
                      strcmp(task, "now") == 0 ? "For a node that you started yourself, run rqd backup-now DATA_DIR"
                                               : "To read backups from anywhere, pass --from CONFIG");
        return -1;
}

/* --- request and response --------------------------------------------------------------------- */

static bool finish_request(backup_job *j, const char *task) {
        const control *c = j->c;
        const char *const texts[][2] = {
                { "task", task }, { "from", c->from }, { "extensions", c->restore.extensions },
                { "cluster", c->restore.cluster }, { "object", c->restore.object },
                { "own_cluster", j->cluster[0] != '\0' ? j->cluster : NULL },
        };
        rq_err r = RQ_OK;
        for (size_t i = 0; r >= 0 && i < sizeof texts / sizeof texts[0]; i++)
                r = body_put_text(&j->request, texts[i][0], texts[i][1]);
        if (r >= 0)
                r = rq_buf_printf(&j->request, ",\"reach\":%" PRIu64 ",\"wait_us\":%" PRIu64, j->reach,
                                  control_wait_us(j->c));
        return body_end(j->c, &j->request, r) != NULL;
}

static bool open_output(backup_job *j) {
        char path[PATH_MAX];
        (void) snprintf(path, sizeof path, "%s/rqctl-XXXXXX", rq_temporary_directory());
        j->fd = mkostemp(path, O_CLOEXEC);
        if (j->fd >= 0 && unlink(path) == 0)
                return true;
        session_error(&j->c->s, "cannot create %s: %s. Set TMPDIR to another directory", path, strerror(errno));
        return false;
}

/* Cuts the response off the end of the file. */
static bool take_response(backup_job *j) {
        char digits[BACKUP_TASK_SIZE_BYTES + 1] = "";
        const off_t end = lseek(j->fd, 0, SEEK_END) - BACKUP_TASK_SIZE_BYTES;
        if (end < 0 || rq_read_whole_at(j->fd, digits, BACKUP_TASK_SIZE_BYTES, (uint64_t) end) < 0 ||
            strspn(digits, "0123456789") != BACKUP_TASK_SIZE_BYTES)
                return false;
        const off_t size = strtoll(digits, NULL, 10);
        if (size > end || rq_buf_reserve(&j->json, (size_t) size) < 0 ||
            rq_read_whole_at(j->fd, j->json.data, (size_t) size, (uint64_t) (end - size)) < 0)
                return false;
        j->json.size = (size_t) size;
        return ftruncate(j->fd, end - size) == 0 && rq_buf_append_bytes(&j->text, rq_buf_bytes(&j->json)) >= 0 &&
               answer_tree_read(&j->tree, &j->text, JSON_NO_BLOBS, &j->result) >= 0;
}

/* rqd suggests its own command for the list. */
static void report_error(session *s, rq_bytes text) {
        static const char of_rqd[] = "rqd restore --list";
        const uint8_t *found = text.size > 0 ? memmem(text.data, text.size, of_rqd, strlen(of_rqd)) : NULL;
        const size_t before = found != NULL ? (size_t) (found - text.data) : text.size,
                     after = found != NULL ? before + strlen(of_rqd) : text.size;
        session_error(s, "%.*s%s%.*s", (int) before, (const char *) text.data, found != NULL ? "rqctl backups" : "",
                      (int) (text.size - after), (const char *) text.data + after);
        if (text.size > 0 && memmem(text.data, text.size, "\"encryption_key_file\"", 21) != NULL &&
            s->style.form != ROWS_JSON)
                (void) fputs("Hint: to read backups with another key or none, change that in a copy of backup.json, "
                             "and pass the copy with --from\n", stderr);
}

bool job_run(backup_job *j, const char *task) {
        session *s = &j->c->s;
        const int code = !http_cancelled && finish_request(j, task) && open_output(j) ? run_anywhere(j, task) : -1;
        if (code < 0 || http_cancelled) {
                s->failed = true;
                return false;
        }
        const bool has_response = take_response(j);
        for (const json_value *w = document_first(j->result, "warnings"); w != NULL; w = w->next)
                session_warning(s, "%.*s", TEXT_OF(w->text));
        if (has_response && json_member(j->result, "error") != NULL)
                report_error(s, document_text(j->result, "error"));
        else if (!has_response || code != 0)
                session_error(s, "rqd returned no result: see above. It needs version 0.7 or later, and free space in "
                                 "%s (set TMPDIR for another directory)", rq_temporary_directory());
        return !s->failed;
}
