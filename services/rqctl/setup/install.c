/* rqctl install: sets up the nodes of a cluster directory through ssh, waits for them, and enables access control.
 * Every step can be repeated (docs/internals/packaging.md#installation). */
#include <errno.h>
#include <fcntl.h>
#include <time.h>

#include "access/tasks.h"
#include "base/cleanup.h"
#include "base/clock.h"
#include "setup/new_cluster.h"
#include "setup/ssh.h"
#include "setup/tasks.h"
#include "task/reply.h"

enum { POLL_MS = 200, REQUEST_MS = 10000, NOTICE_MS = 10000, WAIT_DEFAULT_MS = 120000 };

typedef struct target {
        const cluster_member *node;
        machine_state state;
} target;

typedef struct installation {
        control *c;
        cluster_members members;
        target *targets;
        size_t count;
} installation;

/* --- which nodes ----------------------------------------------------------------------- */

static bool can_be_installed(installation *job, const cluster_member *node, int count, char **names) {
        RQ_CLEANUP(rq_buf_done) rq_buf script = {0};
        session *s = &job->c->s;
        char path[PATH_MAX + 16];
        (void) snprintf(path, sizeof path, "%s/install.sh", node->directory);
        if (!cluster_file_read(s, AT_FDCWD, path, &script))
                return false;
        /* Such a script ignores its arguments, and would replace a running member. */
        if (strstr((const char *) script.data, "--check") == NULL) {
                session_error(s, "%s is from rq 0.4 or earlier, and is not safe to repeat. Name only the nodes "
                                 "that you added since: rqctl install NODE", path);
                return false;
        }
        for (size_t i = 0; i < job->members.count; i++) {
                const cluster_member *other = &job->members.all[i];
                /* Sites may use the same private address, but one ssh command reaches only one of them. */
                const bool may_share = other->is_replica || node->is_replica;
                if (other != node && strcmp(other->host, node->host) == 0 &&
                    (!may_share || cluster_member_is_named(other, count, names))) {
                        session_error(s, "%s and %s are both for %s, but a machine takes only one node. %s",
                                      other->directory, node->directory, node->host,
                                      may_share ? "If they are at different sites, install each with its own --ssh"
                                                : "Delete the wrong directory");
                        return false;
                }
        }
        return true;
}

/* names: none for all nodes. */
static bool choose_targets(installation *job, int count, char **names) {
        for (size_t i = 0; i < job->members.count; i++) {
                const cluster_member *node = &job->members.all[i];
                if (!cluster_member_is_named(node, count, names))
                        continue;
                if (node->is_packaged && !can_be_installed(job, node, count, names))
                        return false;
                job->targets[job->count++] = (target) { .node = node };
        }
        return cluster_members_have(&job->c->s, job->c->folder, &job->members, count, names);
}

/* --- the machines ---------------------------------------------------------------------- */

static bool is_for_check(const char *name) { return strcmp(name, "install.sh") == 0 || strcmp(name, "node.pem") == 0; }
static bool is_for_witness(const char *name) { return strcmp(name, ADMIN_PASSWORD_FILE) != 0; }
static bool is_any(const char *name) { return name != NULL; }

static int run_script(control *c, const target *t, bool (*sends)(const char *name), const char *command) {
        return ssh_run(&c->s, &(ssh_job) { .ssh = c->ssh ?: "ssh", .host = t->node->host,
                                           .directory = t->node->directory, .sends = sends, .command = command });
}

/* Returns why the result of "install.sh --check" prevents the installation, or NULL. */
static const char *objection(int code, bool replaces) {
        switch (code) {
        case MACHINE_EMPTY:
        case MACHINE_INSTALLED: return NULL;
        case MACHINE_HAS_DATA:
                return replaces ? NULL : "its node has data, which the cluster would not contain. Save it with rqctl "
                                         "-H localhost:4001 backup --all on that machine, then pass --replace";
        case MACHINE_MAY_HAVE_DATA:
                return replaces ? NULL : "its node is stopped or requires a login, and may have data. Save any data "
                                         "with rqctl -H localhost:4001 backup --all on that machine, then pass "
                                         "--replace";
        case MACHINE_OTHER_MEMBER:
                return replaces ? NULL : "it is a member of a cluster that was installed from other files. To keep it, "
                                         "use the directory of the original rqctl init. --replace would take its data "
                                         "out of service, so run rqctl backup --all first";
        case SSH_FAILED: return SSH_FAILED_TEXT;
        default: return "the check failed. The machine needs the package rq-server, and an ssh login with root or "
                        "passwordless sudo";
        }
}

static bool confirms_replacing_members(const installation *job) {
        char question[256];
        size_t count = 0;
        for (size_t i = 0; i < job->count; i++)
                count += job->targets[i].state == MACHINE_OTHER_MEMBER;
        (void) snprintf(question, sizeof question, "Replace %zu existing cluster member%s? The data is moved aside, "
                        "and applications can no longer use it there.", count, count == 1 ? "" : "s");
        return count == 0 || control_agreed(job->c, "replacing a cluster member", question);
}

static bool check_machines(installation *job) {
        control *c = job->c;
        for (size_t i = 0; i < job->count && !http_cancelled; i++) {
                target *t = &job->targets[i];
                const int code = t->node->is_packaged ? run_script(c, t, is_for_check, "sh install.sh --check")
                                                      : MACHINE_EMPTY;
                const char *problem = objection(code, c->replace);
                if (problem == NULL)
                        t->state = (machine_state) code;
                else if (code >= 0 && !http_cancelled)
                        session_error(&c->s, "%s (%s): %s", t->node->id, t->node->host, problem);
        }
        c->s.failed = c->s.failed || http_cancelled || !confirms_replacing_members(job);
        if (c->s.failed)
                (void) fputs("No machine was changed.\n", stderr);
        return !c->s.failed;
}

/* --replace never reaches an installed node, so repeating the whole command line keeps the cluster's data. */
static bool install_machine(control *c, const target *t) {
        const bool is_installed = t->state == MACHINE_INSTALLED;
        control_done(c, "%s %s on %s.", is_installed ? "Starting" : "Installing", t->node->id, t->node->host);
        if (run_script(c, t, is_installed ? is_for_check : t->node->is_witness ? is_for_witness : is_any,
                       t->state == MACHINE_OTHER_MEMBER ? "sh install.sh --replace" : "sh install.sh") == 0)
                return !http_cancelled;
        session_error(&c->s, "%s (%s): the installation %s. Run this command again to continue", t->node->id,
                      t->node->host, http_cancelled ? "was interrupted" : "failed");
        return false;
}

/* --- the cluster ----------------------------------------------------------------------- */

static http_client client_of(const control *c, const cluster_member *node) {
        http_client http = http_to_node(&c->s.http, node->http_address);
        http.scheme = "https";
        http.timeout_ms = REQUEST_MS;
        return http;
}

/* A witness serves no HTTP, and a replica may be behind NAT, so a voter reports on them. */
static bool has_joined(const installation *job, const cluster_member *node) {
        const char *path = node->is_replica ? "nodes?ver=2&nonvoters&timeout=2s" : "nodes?ver=2&timeout=2s";
        for (size_t i = 0; i < job->members.count; i++) {
                RQ_CLEANUP(reply_done) reply r = {0};
                http_client http = client_of(job->c, &job->members.all[i]);
                if (!cluster_member_is_for_clients(&job->members.all[i]) ||
                    !document_ask(&http, "GET", path, &r.answer, &r.tree, &r.root))
                        continue;
                for (const json_value *n = document_first(r.root, "nodes"); n != NULL; n = n->next)
                        if (document_is(json_member(n, "id"), node->id))
                                return document_is_true(json_member(n, "reachable"));
        }
        return false;
}

static bool is_ready(const installation *job, const cluster_member *node, char why[static HTTP_PROBLEM_BYTES]) {
        RQ_CLEANUP(http_answer_done) http_answer answer = {0};
        http_client http = client_of(job->c, node);
        (void) snprintf(why, HTTP_PROBLEM_BYTES, node->is_replica ? "it is not connected to the voters"
                                                                  : "the other members do not reach it");
        if (node->is_witness || node->is_unaddressed)
                return has_joined(job, node);
        http_send(&http, &(http_request) { .method = "GET", .path = rq_bytes_text("readyz") }, &answer);
        if (answer.status == 0 && node->is_replica && node->is_packaged && has_joined(job, node))
                return true;
        if (answer.status == 401 || answer.status == 403)
                session_refused(&job->c->s, &answer, false);
        const char *failed_check = rq_buf_append(&answer.body, "", 1) >= 0
                                           ? strrchr((const char *) answer.body.data, ']') : NULL;
        (void) snprintf(why, HTTP_PROBLEM_BYTES, "%s", answer.status == 0     ? answer.problem
                                                       : failed_check != NULL ? failed_check + 1
                                                                              : http_reason(answer.status));
        why[strcspn(why, "\n")] = '\0';
        return answer.status == 200;
}

static void report_timeout(control *c, const target *t, const char *why) {
        const cluster_member *n = t->node;
        if (n->is_packaged && n->is_replica)
                session_error(&c->s, "%s is installed, but not ready: %s. It must reach the voters' Raft ports. See "
                              "rqctl doctor and rqctl logs on %s. Then run this command again", n->id, why, n->host);
        else if (n->is_packaged)
                session_error(&c->s, "%s is installed, but not ready: %s. All nodes must be running and reach %s, and "
                              "this machine must reach %s. See rqctl doctor and rqctl logs on %s. Then run this "
                              "command again", n->id, why, n->raft_address, n->http_address, t->node->host);
        else
                session_error(&c->s, "%s is not ready: %s. Start every node on this machine yourself, as in: rqd "
                              "-config %s/rq.conf %s/data", n->id, why, n->directory, n->directory);
}

static bool wait_for_nodes(const installation *job) {
        control *c = job->c;
        const uint64_t deadline_us = rq_clock_mono_us() + (c->wait_us ?: WAIT_DEFAULT_MS * UINT64_C(1000));
        uint64_t notice_us = rq_clock_mono_us() + NOTICE_MS * UINT64_C(1000);
        char why[HTTP_PROBLEM_BYTES];
        for (size_t ready = 0; ready < job->count && !c->s.failed && !http_cancelled;) {
                const target *t = &job->targets[ready];
                if (is_ready(job, t->node, why)) {
                        control_done(c, "%s %s.", t->node->id, t->node->is_unaddressed ? "has joined" : "is ready");
                        ready++;
                } else if (rq_clock_mono_us() >= deadline_us) {
                        report_timeout(c, t, why);
                } else if (rq_clock_mono_us() >= notice_us) {
                        control_done(c, "Waiting for %s: %s", t->node->id, why);
                        notice_us = rq_clock_mono_us() + NOTICE_MS * UINT64_C(1000);
                } else {
                        (void) nanosleep(&(struct timespec) { .tv_nsec = POLL_MS * 1000000L }, NULL);
                }
                (void) fflush(c->s.out);
        }
        return !c->s.failed && !http_cancelled;
}

/* If there are credentials, somebody may have disabled access control to lock them out. */
static void enable_access_control(control *c) {
        RQ_CLEANUP(reply_done) reply r = {0};
        if (!reply_fetch(c, "GET", "access", "", &r))
                return;
        if (document_is_true(json_member(r.root, "enabled")))
                control_access_status(c, 0, NULL);
        else if (document_number(json_member(r.root, "users")) + document_number(json_member(r.root, "jwt_keys")) == 0)
                control_access_enable(c, 0, NULL);
        else
                session_warning(&c->s, "access control is disabled, and stays so because the cluster has users or JWT "
                                       "keys. To admit them, run rqctl access enable");
}

static void install(installation *job) {
        control *c = job->c;
        char ca[PATH_MAX];
        const http_client given = c->s.http;
        const cluster_member *asked = NULL;
        bool has_remote = false;
        for (size_t i = 0; i < job->count; i++) {
                const target *t = &job->targets[i];
                if (t->node->is_packaged && !install_machine(c, t))
                        return;
                asked = cluster_member_is_for_clients(t->node) ? t->node : asked;
                has_remote |= t->node->is_packaged;
        }
        if (has_remote && c->s.profile.origin != PROFILE_NONE && !profile_remember(&c->s.profile))
                session_warning(&c->s, "cannot write ~/.config/rq/installed: %s. In other directories, rqctl and rqsql "
                                       "will use this machine's node unless you set RQSQL_PROFILE", strerror(errno));
        (void) snprintf(ca, sizeof ca, "%s/clients-ca.pem", c->folder);
        c->s.http.ca_file = given.ca_file ?: ca;
        if (wait_for_nodes(job) && c->s.profile.origin != PROFILE_NONE && asked != NULL) {
                c->s.http = client_of(c, asked);
                c->s.http.timeout_ms = given.timeout_ms;
                enable_access_control(c);
        }
        c->s.http = given;
}

void control_install(control *c, int count, char **words) {
        installation job = { .c = c };
        if (cluster_members_read(&c->s, c->folder, &job.members)) {
                job.targets = reallocarray(NULL, job.members.count, sizeof *job.targets);
                if (job.targets == NULL)
                        session_error(&c->s, "out of memory");
                else if (choose_targets(&job, count - 1, words + 1) && check_machines(&job))
                        install(&job);
        }
        free(job.targets);
        cluster_members_done(&job.members);
}
