/* rqctl start and rqctl stop: the nodes and the proxy of a cluster directory. Those on localhost are background
 * processes (local_process.h); those on other machines run under systemd, and are reached through ssh. */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <sys/file.h>

#include "base/cleanup.h"
#include "base/clock.h"
#include "setup/local_process.h"
#include "setup/ssh.h"
#include "task/reply.h"
#include "task/tasks.h"

enum { POLL_MS = 50, REQUEST_MS = 5000 };

/* The processes named on the command line. Without names, all are chosen. */
typedef struct choice {
        cluster_members members;
        int count;    /* of the names of nodes */
        char **names;
        bool is_all, has_proxy;
        local_process proxy;
        int lock_fd;  /* on the directory: one start or stop at a time */
} choice;

static void choice_done(choice *chosen) {
        cluster_members_done(&chosen->members);
        rq_closep(&chosen->lock_fd);
}

static uint64_t deadline_of(const control *c) { return rq_clock_mono_us() + control_wait_us(c); }

static const cluster_member *find_member(const choice *chosen, const char *id) {
        for (size_t i = 0; i < chosen->members.count; i++)
                if (strcmp(chosen->members.all[i].id, id) == 0)
                        return &chosen->members.all[i];
        return NULL;
}

static bool is_selected(const choice *chosen, const cluster_member *node) {
        return chosen->is_all || (chosen->count > 0 && cluster_member_is_named(node, chosen->count, chosen->names));
}

/* Removes the proxy's name from words. */
static bool select_named(control *c, int count, char **words, choice *chosen) {
        bool names_proxy = false;
        if (!cluster_members_read(&c->s, c->folder, &chosen->members))
                return false;
        chosen->names = words + 1;
        for (int i = 1; i < count; i++)
                if (strcmp(words[i], "proxy") == 0 && find_member(chosen, words[i]) == NULL)
                        names_proxy = true;
                else
                        chosen->names[chosen->count++] = words[i];
        chosen->is_all = count == 1 && !c->leader;
        chosen->has_proxy = (names_proxy || chosen->is_all) && local_process_of_proxy(c->folder, &chosen->proxy);
        if (names_proxy && !chosen->has_proxy) {
                session_error(&c->s, "%s is missing: only rqctl init --secure configures a proxy",
                              chosen->proxy.config);
                return false;
        }
        chosen->lock_fd = open(c->folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
        if (chosen->lock_fd < 0 || (flock(chosen->lock_fd, LOCK_EX) < 0 && errno == EINTR)) {
                session_error(&c->s, "cannot lock %s: %s", c->folder, strerror(errno));
                return false;
        }
        return cluster_members_have(&c->s, c->folder, &chosen->members, chosen->count, chosen->names);
}

/* --- start ----------------------------------------------------------------------------- */

static bool start_local_node(control *c, const cluster_member *node, bool *ret_is_awaited) {
        local_process p;
        local_process_of_node(node, &p);
        /* A site must be able to restart while its uplink is down. */
        *ret_is_awaited = !node->is_replica || access(p.data, F_OK) < 0;
        if (local_process_runs(&p))
                return true;
        control_done(c, "Starting %s%s. Its log is %s.", node->id,
                     *ret_is_awaited ? "" : ", without waiting for it to reach the voters", p.log);
        return local_process_start(&c->s, &p, deadline_of(c));
}

/* rqctl install does all but start the local ones. */
static void start_nodes(control *c, const choice *chosen, char *command) {
        RQ_CLEANUP(rq_freep) char **words = (char **) calloc(chosen->members.count + 2, sizeof *words);
        int count = 0;
        if (words == NULL) {
                session_error(&c->s, "out of memory");
                return;
        }
        words[count++] = command;
        for (cluster_member *m = chosen->members.all; m < chosen->members.all + chosen->members.count; m++) {
                bool is_awaited = is_selected(chosen, m);
                if (is_awaited && !m->is_packaged && !start_local_node(c, m, &is_awaited))
                        return;
                if (is_awaited)
                        words[count++] = m->id;
        }
        if (count > 1)
                control_install(c, count, words);
}

/* Asks a listener of plain HTTP. One with TLS has a certificate that we cannot verify, so it is not awaited. */
static void await_proxy(control *c, const local_process *p, const char *address) {
        const uint64_t deadline_us = deadline_of(c);
        const bool is_socket = strncmp(address, "unix:", strlen("unix:")) == 0;
        http_client http = { .connections = c->s.http.connections, .scheme = "http", .prefix = "",
                             .hosts = { is_socket ? "localhost" : address }, .host_count = 1, .timeout_ms = REQUEST_MS,
                             .socket = is_socket ? address + strlen("unix:") : NULL };
        for (;; (void) poll(NULL, 0, POLL_MS)) {
                RQ_CLEANUP(http_answer_done) http_answer answer = {0};
                http_send(&http, &(http_request) { .method = "GET", .path = rq_bytes_text("proxy/readyz") }, &answer);
                if (answer.status != 503 && local_process_runs(p)) {
                        control_done(c, "The proxy is listening on %s.", address);
                        return;
                }
                if (answer.status != 503 || http_cancelled || rq_clock_mono_us() >= deadline_us) {
                        session_error(&c->s, "the proxy %s. See %s, and its settings in %s",
                                      answer.status == 503 ? "is running, but reaches no leader" : "has exited", p->log,
                                      p->config);
                        return;
                }
        }
}

static void start_proxy(control *c, local_process *p) {
        if (local_process_runs(p)) {
                control_done(c, "The proxy is already running.");
                return;
        }
        control_done(c, "Starting the proxy. Its log is %s.", p->log);
        if (!local_process_start(&c->s, p, deadline_of(c)))
                return;
        char *address = p->status + (strncmp(p->status, "listening on ", 13) == 0 ? 13 : 0);
        address[strcspn(address, ",")] = '\0';
        await_proxy(c, p, address);
}

void control_start(control *c, int count, char **words) {
        RQ_CLEANUP(choice_done) choice chosen = { .lock_fd = -1 };
        if (!select_named(c, count, words, &chosen))
                return;
        start_nodes(c, &chosen, words[0]);
        if (chosen.has_proxy && !c->s.failed && !http_cancelled)
                start_proxy(c, &chosen.proxy);
}

/* --- stop ------------------------------------------------------------------------------ */

static const cluster_member *find_leader(control *c, const choice *chosen) {
        char ca[PATH_MAX];
        (void) snprintf(ca, sizeof ca, "%s/clients-ca.pem", c->folder);
        for (const cluster_member *m = chosen->members.all; m < chosen->members.all + chosen->members.count; m++) {
                RQ_CLEANUP(reply_done) reply r = {0};
                http_client http = http_to_node(&c->s.http, m->http_address);
                http.scheme = "https";
                http.timeout_ms = REQUEST_MS;
                http.ca_file = http.ca_file ?: ca;
                if (!cluster_member_is_for_clients(m) ||
                    !document_ask(&http, "GET", "status?key=store.leader.node_id", &r.answer, &r.tree, &r.root))
                        continue;
                for (size_t i = 0; i < chosen->members.count; i++)
                        if (document_is(r.root, chosen->members.all[i].id))
                                return &chosen->members.all[i];
        }
        session_error(&c->s, "no node of %s reports one of them as the leader, so nothing was stopped. See rqctl "
                             "status", c->folder);
        return NULL;
}

static void stop_process(control *c, const local_process *p, const char *role) {
        if (!local_process_runs(p))
                control_done(c, "Not running: %s.", p->name);
        else if (local_process_stop(&c->s, p, c->kill ? SIGKILL : SIGTERM, deadline_of(c)))
                control_done(c, "%s %s%s.", c->kill ? "Killed" : "Stopped", role, p->name);
}

#define NODE_SERVICES "rq-gateway rq-consensus rq-store"
#define STOP_NODE "systemctl stop rq.target rq-gateway.socket " NODE_SERVICES
#define KILL_NODE "systemctl kill --signal=KILL " NODE_SERVICES " || true\n" STOP_NODE

static void stop_node(control *c, const cluster_member *node, const char *role) {
        if (!node->is_packaged) {
                local_process p;
                local_process_of_node(node, &p);
                stop_process(c, &p, role);
                return;
        }
        const int code = ssh_run(&c->s, &(ssh_job) { .ssh = c->ssh ?: "ssh", .host = node->host,
                                                     .command = c->kill ? KILL_NODE : STOP_NODE });
        if (code == 0)
                control_done(c, "%s %s%s on %s.", c->kill ? "Killed" : "Stopped", role, node->id, node->host);
        else if (code > 0)
                session_error(&c->s, "%s (%s): %s", node->id, node->host,
                              code == SSH_FAILED ? SSH_FAILED_TEXT : "systemctl could not stop it");
}

void control_stop(control *c, int count, char **words) {
        RQ_CLEANUP(choice_done) choice chosen = { .lock_fd = -1 };
        const cluster_member *leader = NULL;
        bool spares_remote = false;
        if (!select_named(c, count, words, &chosen) || (c->leader && (leader = find_leader(c, &chosen)) == NULL))
                return;
        if (chosen.has_proxy)
                stop_process(c, &chosen.proxy, "");
        for (const cluster_member *m = chosen.members.all; m < chosen.members.all + chosen.members.count; m++)
                if (m->is_packaged && chosen.is_all)
                        spares_remote = true;
                else if ((m == leader || is_selected(&chosen, m)) && !http_cancelled)
                        stop_node(c, m, m == leader ? "the leader, " : "");
        if (spares_remote)
                control_done(c, "The nodes on other machines keep running. To stop one, run rqctl stop NODE.");
}
