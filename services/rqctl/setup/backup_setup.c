#include "setup/backup_setup.h"

#include <errno.h>
#include <fcntl.h>
#include <openssl/evp.h>
#include <signal.h>
#include <sys/wait.h>

#include "base/cleanup.h"
#include "base/clock.h"
#include "base/hex.h"
#include "base/sibling.h"
#include "client/io/new_file.h"
#include "setup/backup_machine.h"
#include "setup/local_process.h"
#include "setup/readiness.h"
#include "task/reply.h"

enum { DIGEST_BYTES = 32, DIGEST_TEXT_BYTES = 2 * DIGEST_BYTES + 1 };

typedef struct distribution {
        control *c;
        const cluster_members *members;
        backup_plan plan;
        const cluster_member **voters, **outdated; /* of the command's nodes; those of them that need the plan */
        size_t voter_count, outdated_count;
        char digest[DIGEST_TEXT_BYTES];
        bool is_tested;
} distribution;

static void distribution_done(distribution *d) {
        backup_plan_done(&d->plan);
        free((void *) d->voters);
        free((void *) d->outdated);
}

static bool run_program(session *s, const char *const *words, bool is_quiet) {
        int status = 1;
        (void) fflush(s->out);
        const pid_t pid = fork();
        if (pid == 0) {
                if (!is_quiet || freopen("/dev/null", "w", stdout) != NULL)
                        rq_sibling_exec(words[0], (char *const *) (uintptr_t) words);
                (void) fprintf(stderr, "Cannot run %s: %s\n", words[0], strerror(errno));
                _exit(EXIT_FAILURE);
        }
        while (pid > 0 && waitpid(pid, &status, 0) < 0 && errno == EINTR)
                ;
        return status == 0;
}

/* --- which plan was tested ------------------------------------------------------------- */

static bool compare_with_tested(distribution *d) {
        RQ_CLEANUP(rq_buf_done) rq_buf tested = {0};
        char path[PATH_MAX];
        uint8_t digest[DIGEST_BYTES];
        EVP_MD_CTX *sum = EVP_MD_CTX_new();
        bool ok = sum != NULL && EVP_DigestInit(sum, EVP_sha256()) &&
                  EVP_DigestUpdate(sum, d->plan.text.data, d->plan.text.size);
        for (size_t i = 0; ok && i < d->plan.key_count; i++)
                ok = EVP_DigestUpdate(sum, d->plan.keys[i].content.data, d->plan.keys[i].content.size);
        ok = ok && EVP_DigestFinal(sum, digest, NULL);
        EVP_MD_CTX_free(sum);
        (void) snprintf(path, sizeof path, "%s/" BACKUP_STATE_FILE, d->c->folder);
        if (!ok)
                session_error(&d->c->s, "out of memory");
        if (!ok || !cluster_file_read(&d->c->s, AT_FDCWD, path, &tested))
                return false;
        rq_hex_write(digest, sizeof digest, d->digest);
        d->is_tested = strcmp((const char *) tested.data, d->digest) == 0;
        return true;
}

static void test_plan(const distribution *d) {
        control *c = d->c;
        const char *const words[] = { "rqctl", "--dir", c->folder, "backups", "now", "--ssh", c->ssh ?: "ssh", NULL };
        char path[PATH_MAX];
        new_file f;
        control_done(c, "Testing the backup settings with a first backup.");
        if (!run_program(&c->s, words, false)) {
                session_error(&c->s, "the cluster is running, but its backups do not work. Correct %s/" BACKUP_FILE
                              " or the destination, and run this command again", c->folder);
                return;
        }
        (void) snprintf(path, sizeof path, "%s/" BACKUP_STATE_FILE, c->folder);
        if (new_file_open(&f, path)) { /* otherwise the next run tests it again */
                f.is_private = true;
                (void) new_file_close(&f, fputs(d->digest, f.file) >= 0);
        }
}

/* --- the files ------------------------------------------------------------------------- */

static bool find_outdated(distribution *d) {
        for (size_t i = 0; i < d->voter_count; i++) {
                bool is_current = d->is_tested;
                if (d->voters[i]->is_packaged && !backup_machine_inspect(d->c, &d->plan, d->voters[i], &is_current))
                        return false;
                if (!is_current)
                        d->outdated[d->outdated_count++] = d->voters[i];
        }
        return true;
}

/* A voter that has the plan already shows best where the backups are. */
static const cluster_member *choose_writer(const distribution *d) {
        for (const cluster_member *m = d->members->all; m < d->members->all + d->members->count; m++) {
                char why[HTTP_PROBLEM_BYTES];
                size_t at = 0;
                while (at < d->outdated_count && d->outdated[at] != m)
                        at++;
                if (at == d->outdated_count && backup_plan_covers(m) && m->is_packaged &&
                    readiness_check(d->c, d->members, m, "readyz", why))
                        return m;
        }
        return d->outdated[0];
}

/* rq-backup would keep its old settings after a reload with invalid ones, and the test would then pass. */
static bool reload_local(control *c, const cluster_member *node) {
        char path[PATH_MAX];
        local_process p;
        local_process_of_node(node, &p);
        (void) snprintf(path, sizeof path, "%s/" BACKUP_FILE, c->folder);
        if (run_program(&c->s, (const char *[]) { "rqd", "--check-config", "-auto-backup", path, p.data, NULL }, true))
                return local_process_signal(&c->s, &p, SIGHUP);
        session_error(&c->s, "rq-backup rejects %s, for the reason above. Correct it, and run this command again",
                      path);
        return false;
}

static bool distribute(const distribution *d) {
        control *c = d->c;
        if (d->outdated_count > 0 && d->outdated[0]->is_packaged && d->plan.directory[0] != '\0' &&
            !backup_machine_share(c, &d->plan, choose_writer(d), d->outdated, d->outdated_count))
                return false;
        for (size_t i = 0; i < d->outdated_count; i++) {
                const cluster_member *node = d->outdated[i];
                if (node->is_packaged)
                        control_done(c, "Giving %s/" BACKUP_FILE " to %s.", c->folder, node->id);
                if (node->is_packaged ? !backup_machine_install(c, &d->plan, node) : !reload_local(c, node))
                        return false;
        }
        return true;
}

/* --- restarts -------------------------------------------------------------------------- */

/* False: the node has not answered. */
static bool ask_for_backups(control *c, const cluster_member *node, bool *ret_has_backups) {
        RQ_CLEANUP(reply_done) reply r = {0};
        http_client http = readiness_client(c, node);
        const bool ok = document_ask(&http, "GET", "status", &r.answer, &r.tree, &r.root);
        *ret_has_backups = ok && json_member(r.root, "auto_backups") != NULL;
        return ok;
}

/* Waits until all voters are ready, and `restarted`, unless it is NULL, has backups. */
static bool await_voters(const distribution *d, const cluster_member *restarted) {
        control *c = d->c;
        readiness_timer timer = readiness_timer_start(control_wait_us(c));
        for (const cluster_member *m = d->members->all; m < d->members->all + d->members->count;) {
                char why[HTTP_PROBLEM_BYTES] = "it does not report automatic backups";
                bool has_backups = restarted == NULL || m != restarted;
                if (!has_backups)
                        (void) ask_for_backups(c, m, &has_backups);
                if (m->is_replica || (has_backups && readiness_check(c, d->members, m, "readyz?sync", why))) {
                        m++;
                } else if (c->s.failed || http_cancelled) {
                        return false;
                } else if (!readiness_timer_pause(&timer, c, m->id, why)) {
                        session_error(&c->s, "backups are not set up on all nodes, because %s is not ready: %s. Nodes "
                                      "restart for that only while all voters are ready. See rqctl status, and run "
                                      "this command again", m->id, why);
                        return false;
                }
        }
        return true;
}

static bool restart(control *c, const cluster_member *node) {
        const uint64_t deadline_us = rq_clock_mono_us() + control_wait_us(c);
        local_process p;
        control_done(c, "Restarting %s with automatic backups.", node->id);
        if (node->is_packaged)
                return backup_machine_restart_node(c, node);
        local_process_of_node(node, &p);
        return local_process_stop(&c->s, &p, SIGTERM, deadline_us) && local_process_start(&c->s, &p, deadline_us);
}

/* Consensus and the gateway learn only at their start whether there are backups. */
static bool restart_where_needed(const distribution *d) {
        for (size_t i = 0; i < d->voter_count; i++) {
                const cluster_member *node = d->voters[i];
                bool has_backups = false;
                if (!ask_for_backups(d->c, node, &has_backups)) {
                        session_error(&d->c->s, "%s does not report its status, so its backups are not confirmed. See "
                                      "rqctl status, and run this command again", node->id);
                        return false;
                }
                if (!has_backups && !(await_voters(d, NULL) && restart(d->c, node) && await_voters(d, node)))
                        return false;
        }
        return true;
}

void backup_setup_apply(control *c, const cluster_members *members, const cluster_member *const *nodes, size_t count) {
        RQ_CLEANUP(distribution_done) distribution d = { .c = c, .members = members };
        size_t all_voters = 0;
        if (c->s.failed || http_cancelled || !backup_plan_is_managed(c->folder))
                return;
        d.voters = (const cluster_member **) calloc(members->count, sizeof(const cluster_member *));
        d.outdated = (const cluster_member **) calloc(members->count, sizeof(const cluster_member *));
        if (d.voters == NULL || d.outdated == NULL) {
                session_error(&c->s, "out of memory");
                return;
        }
        for (size_t i = 0; i < members->count; i++)
                all_voters += backup_plan_covers(&members->all[i]);
        for (size_t i = 0; i < count; i++)
                if (backup_plan_covers(nodes[i]))
                        d.voters[d.voter_count++] = nodes[i];
        if (d.voter_count == 0 || !backup_plan_read(&c->s, c->folder, d.voters[0]->is_packaged, &d.plan) ||
            !compare_with_tested(&d) || !find_outdated(&d) || !distribute(&d) || !restart_where_needed(&d) ||
            d.is_tested)
                return;
        if (d.voter_count == all_voters)
                test_plan(&d);
        else
                session_warning(&c->s, "the settings in %s/" BACKUP_FILE " are untested, and other nodes may lack "
                                "them. To apply and test them everywhere, run this command without node names",
                                c->folder);
}
