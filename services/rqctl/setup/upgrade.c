/* A node restarts only while all other voters are healthy, so the cluster keeps its quorum. Nothing is recorded about
 * the progress: each run asks the machines which program their services run. */
#include "setup/upgrade.h"

#include "base/assert.h"
#include "base/cleanup.h"
#include "base/clock.h"
#include "setup/readiness.h"
#include "task/reply.h"

/* STABLE_MS: a node that crashes right after its start must not pass, and proxies must notice that it is back. */
enum { WAIT_BEFORE_MS = 15000, STABLE_MS = 2000 };

typedef enum progress { PROGRESS_PENDING, PROGRESS_SWITCHED, PROGRESS_DONE } progress;

typedef struct upgrade {
        control *c;
        const cluster_members *members;
        const machine *machines;
        progress *progress; /* of each machine */
        size_t count;
        bool is_named;
        char leader[SETTING_BYTES]; /* as of the last health check */
} upgrade;

typedef struct finding { char id[SETTING_BYTES], why[HTTP_PROBLEM_BYTES]; } finding;

bool upgrade_check(control *c, machine *m, const machine_programs *programs) {
        if (!m->node->is_packaged) {
                machine_error(c, m, "it runs from %s. To upgrade it, run rqctl stop and rqctl start for it with the "
                              "new version", m->node->directory);
                return false;
        }
        if (!machine_inspect(c, m))
                return false;
        if (m->software == SOFTWARE_FOREIGN)
                machine_error(c, m, "its rq is from a package, or was installed by other means, and rqctl never "
                              "installs over that. Upgrade it the way it was installed, and name only the other nodes");
        else if (m->software == SOFTWARE_MISSING || m->state != MACHINE_INSTALLED)
                machine_error(c, m, "this node is not installed there. Run rqctl install without --upgrade first");
        else
                return machine_choose_program(c, m, programs);
        return false;
}

/* --- health ---------------------------------------------------------------------------- */

/* Alarms of the whole cluster, such as a late backup, don't make a restart more dangerous. */
static bool has_no_critical_alarm(control *c, const cluster_member *node, char why[static HTTP_PROBLEM_BYTES]) {
        RQ_CLEANUP(reply_done) reply r = {0};
        http_client http = readiness_client(c, node);
        if (!document_ask(&http, "GET", "status", &r.answer, &r.tree, &r.root)) {
                (void) snprintf(why, HTTP_PROBLEM_BYTES, "it does not report its status");
                return false;
        }
        for (const json_value *a = document_first(r.root, "alarms"); a != NULL; a = a->next)
                if (document_is(json_member(a, "level"), "critical") &&
                    !document_is_true(json_member(a, "of_cluster"))) {
                        (void) snprintf(why, HTTP_PROBLEM_BYTES, "%.*s", TEXT_OF(document_text(a, "text")));
                        return false;
                }
        return true;
}

/* This also covers witnesses, and voters that have no directory here. Notes the leader. */
static bool reaches_all_voters(upgrade *u, const cluster_member *asked, const cluster_member *exempt, finding *f) {
        RQ_CLEANUP(reply_done) reply r = {0};
        http_client http = readiness_client(u->c, asked);
        if (!document_ask(&http, "GET", "nodes?ver=2&timeout=2s", &r.answer, &r.tree, &r.root)) {
                (void) snprintf(f->why, sizeof f->why, "it does not list the members");
                return false;
        }
        for (const json_value *n = document_first(r.root, "nodes"); n != NULL; n = n->next) {
                if (document_is_true(json_member(n, "leader")))
                        (void) snprintf(u->leader, sizeof u->leader, "%.*s", TEXT_OF(document_text(n, "id")));
                if (document_is_true(json_member(n, "reachable")) ||
                    (exempt != NULL && document_is(json_member(n, "id"), exempt->id)))
                        continue;
                (void) snprintf(f->id, sizeof f->id, "%.*s", TEXT_OF(document_text(n, "id")));
                (void) snprintf(f->why, sizeof f->why, "%.64s does not reach it", asked->id);
                return false;
        }
        return true;
}

static bool is_selected(const upgrade *u, const cluster_member *node) {
        for (size_t i = 0; i < u->count; i++)
                if (u->machines[i].node == node)
                        return true;
        return false;
}

/* Other replicas don't count, because they have no vote. Neither do alarms of the nodes that the user has left out:
 * the new version may be their remedy. */
static bool is_healthy(upgrade *u, const cluster_member *exempt, finding *f) {
        for (size_t i = 0; i < u->members->count; i++) {
                const cluster_member *node = &u->members->all[i];
                if (node == exempt || (node->is_replica && !is_selected(u, node)))
                        continue;
                (void) snprintf(f->id, sizeof f->id, "%s", node->id);
                if (!readiness_check(u->c, u->members, node, "readyz?sync", f->why))
                        return false;
                if (cluster_member_is_for_clients(node) &&
                    (!reaches_all_voters(u, node, exempt, f) ||
                     (is_selected(u, node) && !has_no_critical_alarm(u->c, node, f->why))))
                        return false;
        }
        return true;
}

static bool await_health(upgrade *u, const cluster_member *exempt, uint64_t wait_us, uint64_t stable_us) {
        control *c = u->c;
        readiness_timer timer = readiness_timer_start(wait_us);
        finding f = {0};
        for (uint64_t since_us = rq_clock_mono_us(); !c->s.failed && !http_cancelled;) {
                if (is_healthy(u, exempt, &f)) {
                        if (rq_clock_mono_us() - since_us >= stable_us)
                                return true;
                        (void) readiness_timer_pause(&(readiness_timer) { UINT64_MAX, UINT64_MAX }, c, "", "");
                        continue;
                }
                if (!c->s.failed && !http_cancelled && !readiness_timer_pause(&timer, c, f.id, f.why))
                        session_error(&c->s, "%s is not healthy: %s. See rqctl status, and rqctl doctor and rqctl "
                                      "logs on its machine", f.id, f.why);
                since_us = rq_clock_mono_us();
        }
        return false;
}

/* --- the nodes ------------------------------------------------------------------------- */

/* The least important node shows first whether the new version works, and the leader changes only once. */
static int rank_of(const upgrade *u, const cluster_member *node) {
        return node->is_replica ? 0 : node->is_witness ? 1 : strcmp(node->id, u->leader) != 0 ? 2 : 3;
}

/* u->count: none is left. */
static size_t next_machine(const upgrade *u) {
        size_t next = u->count;
        for (size_t i = 0; i < u->count; i++)
                if (u->progress[i] == PROGRESS_PENDING &&
                    (next == u->count || rank_of(u, u->machines[i].node) < rank_of(u, u->machines[next].node)))
                        next = i;
        return next;
}

/* A failure does no harm: the node may be the only voter, and it tries again when it stops. */
static void transfer_leadership(control *c, const cluster_member *leader) {
        RQ_CLEANUP(http_answer_done) http_answer answer = {0};
        http_client http = readiness_client(c, leader);
        http_send(&http, &(http_request) { .method = "POST", .path = rq_bytes_text("leader?wait") }, &answer);
        if (answer.status == 200)
                control_done(c, "%s has transferred the leadership.", leader->id);
}

static bool may_restart(upgrade *u) {
        const uint64_t wait_us = u->c->wait_us ?: WAIT_BEFORE_MS * UINT64_C(1000);
        return await_health(u, u->is_named ? u->machines[0].node : NULL, wait_us, 0);
}

/* The copy may take long, so the health check follows it. */
static bool upgrade_machine(upgrade *u, size_t index) {
        control *c = u->c;
        const machine *m = &u->machines[index];
        control_done(c, "Upgrading %s on %s to rq %s.", m->node->id, m->node->host, m->program->version);
        if (!machine_stage(c, m) || !may_restart(u))
                return false;
        if (strcmp(m->node->id, u->leader) == 0)
                transfer_leadership(c, m->node);
        if (http_cancelled)
                return false;
        u->progress[index] = PROGRESS_SWITCHED;
        if (!machine_activate(c, m) || !machine_start(c, m) ||
            !await_health(u, NULL, control_wait_us(c), STABLE_MS * UINT64_C(1000)))
                return false;
        u->progress[index] = PROGRESS_DONE;
        control_done(c, "%s is upgraded and healthy.", m->node->id);
        return true;
}

static void put_group(const upgrade *u, progress which, const char *title, rq_buf *text) {
        const size_t before = text->size;
        for (size_t i = 0; i < u->count; i++)
                if (u->progress[i] == which)
                        (void) rq_buf_printf(text, "%s %s", text->size == before ? title : ",",
                                             u->machines[i].node->id);
        if (text->size > before)
                (void) rq_buf_append_text(text, ". ");
}

static void report_stop(const upgrade *u) {
        RQ_CLEANUP(rq_buf_done) rq_buf text = {0};
        put_group(u, PROGRESS_DONE, "Upgraded:", &text);
        put_group(u, PROGRESS_SWITCHED, "Changed, but not confirmed as healthy:", &text);
        put_group(u, PROGRESS_PENDING, "Not upgraded:", &text);
        session_error(&u->c->s, "the upgrade %s. %.*sTo continue, run this command again once the cluster is healthy. "
                      "To go back on a node, even an unhealthy one, run rqctl install --upgrade --program OLD_FILE "
                      "NODE", http_cancelled ? "was interrupted" : "has stopped", TEXT_OF(text));
}

static void upgrade_machines(upgrade *u) {
        control *c = u->c;
        for (size_t i = 0; i < u->count; i++) {
                const machine *m = &u->machines[i];
                bool is_current = false;
                if (!machine_is_current(c, m, &is_current)) {
                        c->s.failed = true;
                        (void) fputs("No machine was changed.\n", stderr);
                        return;
                }
                u->progress[i] = is_current ? PROGRESS_DONE : PROGRESS_PENDING;
                if (is_current)
                        control_done(c, "%s already has this program, rq %s.", m->node->id, m->program->version);
        }
        bool ok = next_machine(u) < u->count ? may_restart(u) : await_health(u, NULL, control_wait_us(c), 0);
        for (size_t next; ok && (next = next_machine(u)) < u->count;)
                ok = upgrade_machine(u, next);
        if (!ok)
                report_stop(u);
}

void upgrade_run(control *c, const cluster_members *members, const machine *machines, size_t count, bool is_named) {
        upgrade u = { .c = c, .members = members, .machines = machines, .count = count, .is_named = is_named,
                      .progress = calloc(count, sizeof *u.progress) };
        rq_assert(count > 0 && (!is_named || count == 1));
        if (u.progress == NULL)
                session_error(&c->s, "out of memory");
        else
                upgrade_machines(&u);
        free(u.progress);
}
