/* rqctl certificates renew: signs each node's installed certificates again, replaces their files, and waits until the
 * node serves them. No key changes, so every state in between is one in which the cluster works
 * (docs/internals/packaging.md#renewal). */
#include <arpa/inet.h>
#include <fcntl.h>
#include <openssl/x509v3.h>
#include <time.h>

#include "base/cleanup.h"
#include "base/clock.h"
#include "base/own_address.h"
#include "setup/authority.h"
#include "setup/renewal_files.h"
#include "setup/served_certificate.h"
#include "task/reply.h"
#include "task/tasks.h"

#define OLD_CLIENTS_CA "clients-ca.old.pem"

enum { POLL_MS = 300, REQUEST_MS = 10000, PATH_BYTES = PATH_MAX + 32 };

typedef struct target {
        renewal_files files;
        X509 *issued[RENEWAL_FILE_COUNT]; /* the new certificates that the node must serve */
        bool is_renewed;                  /* every step so far has succeeded */
} target;

typedef struct renewal {
        control *c;
        cluster_members members;
        authority *nodes_ca, *clients_ca;
        target *targets;
        size_t count;
} renewal;

static const char *path_in(const char *directory, const char *name, char path[static PATH_BYTES]) {
        (void) snprintf(path, PATH_BYTES, "%s/%s", directory, name);
        return path;
}

static const authority *ca_of(const renewal *job, size_t id) {
        return renewal_file_table[id].is_for_peers ? job->nodes_ca : job->clients_ca;
}

static bool renew(session *s, const authority *ca, renewal_file *file, X509 **ret_issued) {
        if (file->content.size == 0)
                return true;
        const rq_err r = authority_renew(ca, rq_buf_bytes(&file->content), &file->renewed, ret_issued);
        if (r < 0)
                session_error(s, "cannot issue a certificate: %s", rq_err_text(r));
        return r >= 0;
}

/* --- the cluster's directory ----------------------------------------------------------- */

/* Updates a copy that no node runs from, if it exists. If it equals the installed file, it stays equal, because
 * install.sh recognizes its node by that. */
static bool renew_copy(session *s, const authority *ca, const char *path, bool is_served,
                       const renewal_file *installed) {
        RQ_CLEANUP(renewal_file_done) renewal_file copy = {0};
        X509 *issued = NULL;
        if (access(path, F_OK) < 0)
                return true;
        if (!cluster_file_read(s, AT_FDCWD, path, &copy.content))
                return false;
        if (installed != NULL && rq_bytes_equal(rq_buf_bytes(&copy.content), rq_buf_bytes(&installed->content)))
                return renewal_file_write(s, path, installed);
        const bool ok = renew(s, ca, &copy, is_served ? &issued : NULL) && renewal_file_write(s, path, &copy);
        X509_free(issued);
        return ok;
}

/* The old file is the reminder that clients still have it. It outlasts an interrupted run. */
static bool keep_old_clients_ca(control *c) {
        RQ_CLEANUP(renewal_file_done) renewal_file old = {0};
        char path[PATH_BYTES];
        return cluster_file_read(&c->s, AT_FDCWD, path_in(c->folder, "clients-ca.pem", path), &old.renewed) &&
               renewal_file_write(&c->s, path_in(c->folder, OLD_CLIENTS_CA, path), &old);
}

static bool extend_ca(control *c, authority *ca, const char *name) {
        char path[PATH_BYTES], date[VALIDITY_DATE_BYTES];
        if (!authority_is_due(ca))
                return true;
        if (authority_extend(ca) < 0) {
                session_error(&c->s, "cannot renew the CA in %s/%s", c->folder, name);
                return false;
        }
        if (!renew_copy(&c->s, ca, path_in(c->folder, name, path), false, NULL))
                return false;
        control_done(c, "Renewed the CA in %s until %s.", path,
                     validity_date(validity_of(authority_certificate(ca)).until_s, date));
        return true;
}

static bool open_cas(renewal *job) {
        control *c = job->c;
        char path[PATH_BYTES];
        RQ_CLEANUP(rq_closep) int fd = open(c->folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
        if (fd < 0 || authority_load(fd, "nodes-ca.pem", "nodes-ca-key.pem", &job->nodes_ca) < 0 ||
            authority_load(fd, "clients-ca.pem", "clients-ca-key.pem", &job->clients_ca) < 0) {
                session_error(&c->s, CLUSTER_HAS_NO_CA, c->folder);
                return false;
        }
        return (!authority_is_due(job->clients_ca) || keep_old_clients_ca(c)) &&
               extend_ca(c, job->nodes_ca, "nodes-ca.pem") && extend_ca(c, job->clients_ca, "clients-ca.pem") &&
               renew_copy(&c->s, job->clients_ca, path_in(c->folder, "rq-proxy/clients-ca.pem", path), false, NULL);
}

static void remind_of_clients(control *c) {
        RQ_CLEANUP(rq_closep) int fd = open(c->folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
        char state[VALIDITY_TEXT_BYTES];
        authority *old = NULL;
        if (fd < 0 || authority_load(fd, OLD_CLIENTS_CA, "clients-ca-key.pem", &old) < 0)
                return;
        session_warning(&c->s, "the CA certificate that clients and proxies have %s. Give each of them the new "
                        "%s/clients-ca.pem, then delete %s/" OLD_CLIENTS_CA,
                        validity_text(validity_of(authority_certificate(old)), time(NULL), state), c->folder,
                        c->folder);
        (void) authority_free(old);
}

/* --- one node -------------------------------------------------------------------------- */

static bool is_literal(const char *host) {
        struct in6_addr address;
        return inet_pton(AF_INET, host, &address) == 1 || inet_pton(AF_INET6, host, &address) == 1;
}

static bool is_this_machine(const cluster_member *node) {
        char own[SETTING_BYTES];
        if (node->is_replica) /* its address need not be unique */
                return strcmp(member_setting("/etc/rq", "node-id", own), node->id) == 0;
        return rq_host_is_own(node->host) ||
               strcmp(member_setting("/etc/rq", "raft-adv-addr", own), node->raft_address) == 0;
}

static const char *address_of(const cluster_member *node, size_t id) {
        return renewal_file_table[id].is_for_peers ? node->raft_address : node->http_address;
}

/* A machine gets no certificate for another machine's name, whatever it has installed. */
static bool is_for(X509 *cert, const char *address) {
        char host[RQ_HOST_BYTES_MAX], port[RQ_PORT_BYTES_MAX];
        return rq_address_split(address, host, port) >= 0 &&
               (is_literal(host) ? X509_check_ip_asc(cert, host, 0) : X509_check_host(cert, host, 0, 0, NULL)) == 1;
}

/* Returns why the renewed files must not be installed, or NULL. */
static const char *objection(const target *t) {
        const renewal_files *files = &t->files;
        if (t->issued[RENEWAL_NODE_CERT] == NULL &&
            (files->of[RENEWAL_NODE_CERT].content.size > 0 || t->issued[RENEWAL_HTTP_CERT] == NULL))
                return "its certificates are not from this directory's CA. Use the directory of the rqctl init that "
                       "issued them, or run rqctl install for a new node";
        for (size_t i = 0; i < RENEWAL_FILE_COUNT; i++) {
                if (t->issued[i] != NULL && !validity_covers(validity_of(t->issued[i]), files->now_s))
                        return "a new certificate would not be valid by its clock. Correct the date there or on this "
                               "machine";
                if (t->issued[i] != NULL && !is_for(t->issued[i], address_of(files->node, i)))
                        return "its certificate is for another host. Correct the addresses in its directory's rq.conf";
        }
        return NULL;
}

static bool update(const renewal *job, target *t) {
        session *s = &job->c->s;
        const cluster_member *node = t->files.node;
        char path[PATH_BYTES];
        if (!renewal_files_read(s, &t->files))
                return false;
        for (size_t i = 0; i < RENEWAL_FILE_COUNT; i++)
                if (!renew(s, ca_of(job, i), &t->files.of[i], renewal_file_table[i].is_served ? &t->issued[i] : NULL))
                        return false;
        const char *problem = objection(t);
        if (problem != NULL) {
                session_error(s, "%s (%s) was not changed: %s", node->id, node->host, problem);
                return false;
        }
        if (t->issued[RENEWAL_HTTP_CERT] == NULL && t->files.of[RENEWAL_HTTP_CERT].content.size > 0)
                session_warning(s, "the HTTPS certificate of %s is from another CA, and stays as it is", node->id);
        bool ok = renewal_files_write(s, &t->files);
        for (size_t i = 0; ok && node->is_packaged && i < RENEWAL_FILE_COUNT; i++)
                if (renewal_file_table[i].copy != NULL)
                        ok = renew_copy(s, ca_of(job, i), path_in(node->directory, renewal_file_table[i].copy, path),
                                        renewal_file_table[i].is_served, &t->files.of[i]);
        return ok;
}

/* A firewall may close a port to this machine, so the second path begins on the node's. A node with a host name listens
 * on all addresses, and that name may not lead back from behind NAT. */
static bool await_port(const renewal *job, const target *t, size_t id, uint64_t deadline_us) {
        const cluster_member *node = t->files.node;
        const char *address = address_of(node, id);
        char why[SERVED_WHY_BYTES], loopback[32];
        served_question q = { .address = address, .ssh = t->files.ssh, .ca = ca_of(job, id),
                              .expected = t->issued[id] };
        /* From here, a replica's address may lead to another node. */
        const bool is_elsewhere = node->is_replica && node->is_packaged && q.ssh != NULL;
        served result = node->is_unaddressed && is_elsewhere ? SERVED_NOTHING : served_certificate_check(&q, why);
        if ((is_elsewhere ? result != SERVED_EXPECTED : result == SERVED_NOTHING && node->is_packaged) &&
            !http_cancelled) {
                (void) snprintf(loopback, sizeof loopback, "localhost%.8s", strrchr(address, ':'));
                q.address = is_literal(node->host) || node->is_unaddressed ? address : loopback;
                q.from = q.ssh != NULL ? node->host : NULL;
                result = served_certificate_check(&q, why);
        }
        while (result == SERVED_OTHER && !http_cancelled && rq_clock_mono_us() < deadline_us) {
                (void) nanosleep(&(struct timespec) { .tv_nsec = POLL_MS * 1000000L }, NULL);
                result = served_certificate_check(&q, why);
        }
        if (result != SERVED_EXPECTED && !http_cancelled)
                session_error(&job->c->s, "%s has new certificate files, but does not serve them at %s: %s. %s",
                              node->id, address, why,
                              result == SERVED_NOTHING ? "If it is stopped, it uses them when it starts"
                                                       : "Its log and rqd doctor show why");
        return result == SERVED_EXPECTED;
}

static bool confirm(const renewal *job, const target *t, uint64_t deadline_us) {
        const X509 *any = t->issued[RENEWAL_NODE_CERT] ?: t->issued[RENEWAL_HTTP_CERT];
        char date[VALIDITY_DATE_BYTES];
        for (size_t i = 0; i < RENEWAL_FILE_COUNT; i++)
                if (t->issued[i] != NULL && (renewal_file_table[i].is_for_peers || !t->files.is_witness) &&
                    !await_port(job, t, i, deadline_us))
                        return false;
        control_done(job->c, "%s serves new certificates, valid until %s.", t->files.node->id,
                     validity_date(validity_of(any).until_s, date));
        return true;
}

/* --- the cluster ----------------------------------------------------------------------- */

static bool has_directory(const renewal *job, const json_value *member) {
        for (size_t i = 0; i < job->members.count; i++)
                if ((!job->members.all[i].is_replica &&
                     document_is(json_member(member, "addr"), job->members.all[i].raft_address)) ||
                    document_is(json_member(member, "id"), job->members.all[i].id))
                        return true;
        return false;
}

/* A node may have been added by hand, or from another copy of the directory. */
static void find_other_members(const renewal *job) {
        control *c = job->c;
        char ca[PATH_BYTES];
        for (size_t i = 0; i < job->count; i++) {
                RQ_CLEANUP(reply_done) reply r = {0};
                http_client http = http_to_node(&c->s.http, job->targets[i].files.node->http_address);
                http.scheme = "https";
                http.insecure = false;
                http.timeout_ms = REQUEST_MS;
                http.ca_file = http.ca_file ?: path_in(c->folder, "clients-ca.pem", ca);
                if (job->targets[i].files.is_witness || job->targets[i].files.node->is_unaddressed ||
                    !document_ask(&http, "GET", "nodes?ver=2&nonvoters&timeout=1s", &r.answer, &r.tree, &r.root))
                        continue;
                for (const json_value *n = document_first(r.root, "nodes"); n != NULL; n = n->next)
                        if (!has_directory(job, n))
                                session_error(&c->s, "the member %.*s was not renewed: it has no directory in %s. Run "
                                              "rqctl node add with its ID and address, and this command again",
                                              TEXT_OF(document_text(n, "id")), c->folder);
                return;
        }
        session_warning(&c->s, "no node has listed the members, so check with rqctl nodes that %s has them all",
                        c->folder);
}

static void report_failures(const renewal *job) {
        RQ_CLEANUP(rq_buf_done) rq_buf names = {0};
        bool is_complete = true;
        for (size_t i = 0; i < job->count; i++)
                if (!job->targets[i].is_renewed) {
                        is_complete = false;
                        (void) rq_buf_printf(&names, " %s", job->targets[i].files.node->id);
                }
        if (!is_complete)
                session_error(&job->c->s, "the renewal is incomplete for%.*s. It is safe to run this command again",
                              (int) names.size, (const char *) names.data);
}

static void renew_nodes(renewal *job, int count, char **names) {
        control *c = job->c;
        for (size_t i = 0; i < job->members.count; i++) {
                const cluster_member *node = &job->members.all[i];
                if (!cluster_member_is_named(node, count, names))
                        continue;
                target *t = &job->targets[job->count++];
                t->files = (renewal_files) { .node = node, .ssh = c->ssh ?: is_this_machine(node) ? NULL : "ssh" };
                t->is_renewed = !http_cancelled && update(job, t);
        }
        const uint64_t deadline_us = rq_clock_mono_us() + control_wait_us(c);
        for (target *t = job->targets; t < job->targets + job->count; t++) {
                t->is_renewed = t->is_renewed && !http_cancelled && confirm(job, t, deadline_us);
                (void) fflush(c->s.out);
        }
        if (count == 0 && !c->s.failed && !http_cancelled)
                find_other_members(job);
        remind_of_clients(c);
        report_failures(job);
}

void control_renew(control *c, int count, char **words) {
        renewal job = { .c = c };
        if (cluster_members_read(&c->s, c->folder, &job.members) &&
            cluster_members_have(&c->s, c->folder, &job.members, count - 1, words + 1) && open_cas(&job)) {
                job.targets = calloc(job.members.count, sizeof *job.targets);
                if (job.targets == NULL)
                        session_error(&c->s, "out of memory");
                else
                        renew_nodes(&job, count - 1, words + 1);
        }
        for (size_t i = 0; job.targets != NULL && i < job.count; i++) {
                renewal_files_done(&job.targets[i].files);
                for (size_t id = 0; id < RENEWAL_FILE_COUNT; id++)
                        X509_free(job.targets[i].issued[id]);
        }
        free(job.targets);
        (void) authority_free(job.nodes_ca);
        (void) authority_free(job.clients_ca);
        cluster_members_done(&job.members);
}
