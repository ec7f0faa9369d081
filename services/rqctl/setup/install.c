/* rqctl install: sets up the nodes of a cluster directory through ssh, waits for them, and enables access control.
 * Every step can be repeated (docs/internals/packaging.md#installation). */
#include <errno.h>
#include <fcntl.h>

#include "access/tasks.h"
#include "base/cleanup.h"
#include "setup/backup_setup.h"
#include "setup/readiness.h"
#include "setup/upgrade.h"
#include "task/reply.h"
#include "task/tasks.h"

typedef struct installation {
        control *c;
        cluster_members members;
        machine_programs programs;
        const cluster_member **nodes; /* those that are to be installed, */
        machine *machines;            /* and their machines */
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
                job->nodes[job->count] = node;
                job->machines[job->count++] = (machine) { .node = node, .state = MACHINE_EMPTY };
        }
        return cluster_members_have(&job->c->s, job->c->folder, &job->members, count, names);
}

/* --- the machines ---------------------------------------------------------------------- */

/* Returns why the machine's state prevents the installation, or NULL. */
static const char *objection(machine_state state, bool replaces) {
        switch (state) {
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
        }
        return NULL;
}

static bool confirms_replacing_members(const installation *job) {
        char question[256];
        size_t count = 0;
        for (size_t i = 0; i < job->count; i++)
                count += job->machines[i].state == MACHINE_OTHER_MEMBER;
        (void) snprintf(question, sizeof question, "Replace %zu existing cluster member%s? The data is moved aside, "
                        "and applications can no longer use it there.", count, count == 1 ? "" : "s");
        return count == 0 || control_agreed(job->c, "replacing a cluster member", question);
}

static void check_machine(installation *job, machine *m) {
        control *c = job->c;
        if (!m->node->is_packaged || !machine_inspect(c, m) ||
            (m->software == SOFTWARE_MISSING && !machine_choose_program(c, m, &job->programs)))
                return;
        const char *problem = objection(m->state, c->replace);
        if (problem != NULL)
                machine_error(c, m, "%s", problem);
}

static bool check_machines(installation *job) {
        control *c = job->c;
        for (size_t i = 0; i < job->count && !http_cancelled; i++)
                if (c->upgrade)
                        (void) upgrade_check(c, &job->machines[i], &job->programs);
                else
                        check_machine(job, &job->machines[i]);
        c->s.failed = c->s.failed || http_cancelled || !confirms_replacing_members(job);
        if (c->s.failed)
                (void) fputs("No machine was changed.\n", stderr);
        return !c->s.failed;
}

static bool provide_software(control *c, const machine *m) {
        if (m->software == SOFTWARE_MISSING) {
                control_done(c, "Copying rq %s to %s.", m->program->version, m->node->host);
                return machine_stage(c, m) && machine_activate(c, m) && !http_cancelled;
        }
        if (c->program != NULL)
                control_done(c, "%s keeps its rq, %s.", m->node->host,
                             m->software == SOFTWARE_COPIED ? "which only --upgrade replaces"
                                                            : "which is from a package or another installation");
        return true;
}

static bool install_machine(control *c, const machine *m) {
        bool ok = provide_software(c, m);
        if (ok) {
                control_done(c, "%s %s on %s.", m->state == MACHINE_INSTALLED ? "Starting" : "Installing", m->node->id,
                             m->node->host);
                ok = machine_install_node(c, m) && !http_cancelled;
        }
        if (!ok)
                machine_error(c, m, "the installation %s. Run this command again to continue",
                              http_cancelled ? "was interrupted" : "failed");
        return ok;
}

/* --- the cluster ----------------------------------------------------------------------- */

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
        const cluster_member *asked = NULL;
        bool has_remote = false;
        for (size_t i = 0; i < job->count; i++) {
                const cluster_member *node = job->nodes[i];
                if (node->is_packaged && !install_machine(c, &job->machines[i]))
                        return;
                asked = cluster_member_is_for_clients(node) ? node : asked;
                has_remote |= node->is_packaged;
        }
        if (has_remote && c->s.profile.origin != PROFILE_NONE && !profile_remember(&c->s.profile))
                session_warning(&c->s, "cannot write ~/.config/rq/installed: %s. In other directories, rqctl and rqsql "
                                       "will use this machine's node unless you set RQSQL_PROFILE", strerror(errno));
        if (readiness_wait(c, &job->members, job->nodes, job->count) && c->s.profile.origin != PROFILE_NONE &&
            asked != NULL) {
                http_client http = readiness_client(c, asked);
                http.timeout_ms = c->s.http.timeout_ms;
                c->s.http = http;
                enable_access_control(c);
        }
        backup_setup_apply(c, &job->members, job->nodes, job->count);
}

static void run(installation *job, int count, char **names) {
        control *c = job->c;
        char ca[PATH_MAX];
        const http_client given = c->s.http;
        if (!choose_targets(job, count, names) || !machine_programs_read(c, &job->programs) || !check_machines(job))
                return;
        (void) snprintf(ca, sizeof ca, "%s/clients-ca.pem", c->folder);
        c->s.http.ca_file = given.ca_file ?: ca;
        if (c->upgrade)
                upgrade_run(c, &job->members, job->machines, job->count, count == 1 && job->count == 1);
        else
                install(job);
        c->s.http = given;
}

void control_install(control *c, int count, char **words) {
        installation job = { .c = c };
        if (cluster_members_read(&c->s, c->folder, &job.members)) {
                job.nodes = (const cluster_member **) calloc(job.members.count, sizeof(const cluster_member *));
                job.machines = calloc(job.members.count, sizeof *job.machines);
                if (job.nodes == NULL || job.machines == NULL)
                        session_error(&c->s, "out of memory");
                else
                        run(&job, count - 1, words + 1);
        }
        free((void *) job.nodes);
        free(job.machines);
        machine_programs_done(&job.programs);
        cluster_members_done(&job.members);
}
