/* rqctl init: configuration and certificates for a new cluster, a folder for each node; and rqctl node add: the same
 * for one more node. If all addresses are on this machine, rqd runs the nodes from these folders; else a script in each
 * of them sets up the machine with the package. */
#include <arpa/inet.h>
#include <ctype.h>
#include <fcntl.h>
#include <limits.h>
#include <stdarg.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/json_text.h"
#include "setup/backup_plan.h"
#include "setup/new_cluster.h"
#include "setup/ssh.h"
#include "task/control.h"
#include "task/tasks.h"

static void new_cluster_done(new_cluster *k) {
        k->nodes_ca = authority_free(k->nodes_ca);
        k->clients_ca = authority_free(k->clients_ca);
        member_settings_done(&k->settings);
        rq_buf_done(&k->urls);
        rq_closep(&k->folder_fd);
        free(k->folder);
        free(k->join);
}

static bool is_plain(const char *name) {
        for (const char *c = name; *c != '\0'; c++)
                if (!isalnum((unsigned char) *c) && strchr("-_.", *c) == NULL)
                        return false;
        return name[0] != '\0' && name[0] != '.';
}

/* NODE=ADDRESS, NODE=ADDRESS:PORT, NODE=[IPv6]:PORT. */
static bool read_node(const char *word, new_node *ret_node) {
        uint8_t address[16];
        char *end;
        new_node n = { .port = HTTP_PORT };
        const char *host = strchr(word, '=');
        if (host == NULL || (size_t) (host - word) >= sizeof n.id || strlen(host) >= sizeof n.host)
                return false;
        (void) snprintf(n.id, sizeof n.id, "%.*s", (int) (host - word), word);
        host++;
        const char *colon = strrchr(host, ':');
        const bool bracket = host[0] == '[',
                   has_port = colon != NULL && (bracket ? colon[-1] == ']' : colon == strchr(host, ':'));
        const size_t size = has_port ? (size_t) (colon - host) : strlen(host);
        if (has_port) {
                n.port = (unsigned) strtoul(colon + 1, &end, 10);
                if (*end != '\0' || n.port == 0 || n.port >= 65535)
                        return false;
        }
        (void) snprintf(n.host, sizeof n.host, "%.*s", (int) size - (bracket ? 2 : 0), host + (bracket ? 1 : 0));
        n.is_address = inet_pton(AF_INET, n.host, address) == 1 || inet_pton(AF_INET6, n.host, address) == 1;
        *ret_node = n;
        return is_plain(n.id) && (n.is_address || is_plain(n.host));
}

rq_err list_add(rq_buf *list, const char *prefix, const char *address) {
        char element[RQ_ADDRESS_BYTES_MAX];
        for (size_t at = 0; list->size > 0 && rq_address_next((const char *) list->data, &at, element);)
                if (strcmp(element + strlen(prefix), address) == 0)
                        return RQ_OK;
        return rq_buf_printf(list, "%s%s%s", list->size > 0 ? "," : "", prefix, address);
}

/* As cluster_member's is_unaddressed. */
static bool is_unaddressed(const new_cluster *k, const new_node *n) {
        return n->is_replica && !k->here && host_is_here(n->host);
}

/* --- files --------------------------------------------------------------------------- */

static bool write_configuration(const new_cluster *k, const new_node *n, int fd) {
        char text[HOST_BYTES + 16], own[HOST_BYTES + 16];
        FILE *f = cluster_file_create(k->s, fd, "rq.conf", 0644);
        if (f == NULL)
                return false;
        (void) fprintf(f, "# Node %s of a new cluster. rqd(8) describes each line.\nnode-id = %s\n", n->id,
                       n->id);
        if (n->is_address || host_is_here(n->host))
                (void) fprintf(f, "http-addr = %s\nraft-addr = %s\n", node_address(n, n->port, text),
                               node_address(n, n->port + 1, own));
        else /* a name may stand for an address that this machine sees as another one */
                (void) fprintf(f, "http-addr = :%u\nhttp-adv-addr = %s\nraft-addr = :%u\nraft-adv-addr = %s\n",
                               n->port, node_address(n, n->port, text), n->port + 1, node_address(n, n->port + 1, own));
        if (n->is_replica)
                (void) fputs("raft-non-voter = true\n", f);
        if (k->join != NULL) {
                (void) fprintf(f, "join = %s\n", k->join);
        } else if (k->count > 1) {
                (void) fprintf(f, "bootstrap-expect = %d\njoin = ", k->count);
                for (int i = 0; i < k->count; i++)
                        (void) fprintf(f, "%s%s", i > 0 ? "," : "",
                                       node_address(&k->nodes[i], k->nodes[i].port + 1, text));
                (void) fputc('\n', f);
        }
        char folder[PATH_MAX + NAME_BYTES];
        (void) snprintf(folder, sizeof folder, "%s/%s", k->folder, n->id);
        const char *consensus = k->here ? folder : "/etc/rq/credentials/consensus",
                   *gateway = k->here ? folder : "/etc/rq/credentials/gateway";
        cluster_file_put_path(f, "node-cert", consensus, "node.pem");
        cluster_file_put_path(f, "node-key", consensus, "node-key.pem");
        cluster_file_put_path(f, "node-ca-cert", consensus, "nodes-ca.pem");
        (void) fputs("node-verify-client = true\nnode-verify-common-name = rq-node\n", f);
        cluster_file_put_path(f, "http-cert", gateway, "http-cert.pem");
        cluster_file_put_path(f, "http-key", gateway, "http-key.pem");
        if (k->secure && k->join == NULL) {
                cluster_file_put_path(f, "auth", k->here ? k->folder : gateway, "users.json");
                (void) fputs("join-as = " JOIN_USER "\n", f);
        }
        (void) fprintf(f, "%.*s", (int) k->settings.lines.size, (const char *) k->settings.lines.data);
        return cluster_file_close(k->s, "rq.conf", f);
}

static bool certify(const new_cluster *k, const new_node *n, int fd) {
        char subjects[2 * HOST_BYTES];
        (void) snprintf(subjects, sizeof subjects, "%s:%s,DNS:localhost,IP:127.0.0.1,IP:::1",
                        n->is_address ? "IP" : "DNS", n->host);
        rq_err r = authority_certify(k->nodes_ca, fd, "rq-node", subjects, "node.pem", "node-key.pem");
        if (r == RQ_OK)
                r = authority_certify(k->clients_ca, fd, n->id, subjects, "http-cert.pem", "http-key.pem");
        if (r < 0)
                session_error(k->s, "the certificates of %s: %s", n->id, rq_err_text(r));
        return r == RQ_OK;
}

static bool write_node_files(new_cluster *k, const new_node *n) {
        RQ_CLEANUP(rq_closep) int fd = openat(k->folder_fd, n->id, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
        const rq_err r = k->like[0] != '\0' ? member_settings_read(k->like, fd, k->here, n->is_replica, &k->settings)
                                            : RQ_OK;
        if (r < 0) {
                session_error(k->s, "cannot read %s/rq.conf: %s", k->like, rq_err_text(r));
                return false;
        }
        return write_configuration(k, n, fd) && certify(k, n, fd) &&
               cluster_file_copy(k->s, k->folder_fd, "nodes-ca.pem", fd, 0644) &&
               (!k->secure || secure_cluster_write_node(k, fd)) && (k->here || install_script_write(k, n, fd));
}

static bool write_node(new_cluster *k, const new_node *n) {
        if (mkdirat(k->folder_fd, n->id, 0700) < 0) {
                session_error(k->s, "%s/%s: %s%s", k->folder, n->id, strerror(errno),
                              errno == EEXIST ? ". Choose another name, or delete it to replace that node. For new "
                                                "certificates, run rqctl certificates renew" : "");
                return false;
        }
        const bool is_written = write_node_files(k, n);
        if (!is_written)
                cluster_directory_remove(k->folder_fd, n->id);
        return is_written;
}

/* A command of what comes next: a line, or for programs an element of an array. */
__attribute__((format(printf, 2, 3))) static void say_command(const new_cluster *k, const char *format, ...) {
        RQ_CLEANUP(rq_freep) char *line = NULL;
        RQ_CLEANUP(rq_buf_done) rq_buf text = {0};
        va_list args;
        va_start(args, format);
        if (vasprintf(&line, format, args) < 0)
                line = NULL;
        va_end(args);
        if (line == NULL || (k->s->style.form == ROWS_JSON && json_text_append(&text, rq_bytes_text(line)) < 0))
                session_error(k->s, "out of memory");
        else if (k->s->style.form == ROWS_JSON)
                (void) fprintf(k->s->out, "%.*s", (int) text.size, (const char *) text.data);
        else
                (void) fprintf(k->s->out, "%s\n", line);
}

/* The commands that start or install the nodes one by one. */
static void say_nodes(const new_cluster *k, const char *folder) {
        for (int i = 0; i < k->count; i++) {
                const new_node *n = &k->nodes[i];
                const char *host = is_unaddressed(k, n) ? n->id : n->host;
                if (k->here)
                        say_command(k, "rqd -config %s/%s/rq.conf %s/%s/data &", folder, n->id, folder, n->id);
                else
                        say_command(k, strchr(host, ':') != NULL
                                               ? "scp -r %s/%s 'root@[%s]:' && ssh root@%s sh %s/install.sh"
                                               : "scp -r %s/%s root@%s: && ssh root@%s sh %s/install.sh",
                                    folder, n->id, host, host, n->id);
                (void) fputs(k->s->style.form == ROWS_JSON ? "," : "", k->s->out);
        }
}

static bool is_found_by_default(const char *folder) {
        return strcmp(folder, PROFILE_DEFAULT_DIR) == 0 && getenv("RQSQL_PROFILE") == NULL &&
               getenv("RQLITE_HOST") == NULL;
}

static void say_rqctl(const new_cluster *k, const char *folder, const char *command, const char *node) {
        const bool is_found = is_found_by_default(folder);
        say_command(k, "rqctl%s%s %s%s%s", is_found ? "" : " --dir ", is_found ? "" : folder, command,
                    node[0] != '\0' ? " " : "", node);
}

/* Scripts run these lines, so they stay those of released versions. */
static void say_start(const new_cluster *k, const char *folder, bool is_new) {
        const bool json = k->s->style.form == ROWS_JSON, installs = k->secure || k->has_backups;
        if (k->here || !installs)
                say_nodes(k, folder);
        if (installs)
                say_rqctl(k, folder, "install", is_new ? "" : k->nodes[0].id);
        (void) fputs(json && installs && is_new ? "," : "", k->s->out);
}

static void say_secure_steps(const new_cluster *k, const char *folder) {
        const bool is_found = is_found_by_default(folder);
        say_rqctl(k, folder, "database create NAME --owner NAME", "");
        if (k->s->style.form == ROWS_JSON)
                return;
        (void) fprintf(k->s->out, "\nThe password of the user admin is in %s/" ADMIN_PASSWORD_FILE ".\n%s"
                       "To connect as admin from any directory: export RQSQL_PROFILE=%s/" PROFILE_NAME "\n",
                       folder, is_found ? "In this directory, rqctl and rqsql now connect to the new cluster.\n" : "",
                       shell_word(k->folder, (char[SHELL_WORD_BYTES]) {0}));
}

static void say_next(const new_cluster *k, const char *typed_folder, bool is_new) {
        const bool json = k->s->style.form == ROWS_JSON;
        char text[HOST_BYTES + 16], folder[SHELL_WORD_BYTES], first[HOST_BYTES + 18];
        FILE *out = k->s->out;
        const new_node *n = &k->nodes[0];
        const char *address = node_address(n, n->port, text);
        if (n->is_replica && !k->here && k->urls.size > 0) { /* it may be out of reach: ask the first voter */
                const char *voter = (const char *) k->urls.data + strlen("https://");
                (void) snprintf(text, sizeof text, "%.*s", (int) strcspn(voter, ","), voter);
        }
        (void) snprintf(first, sizeof first, address[0] == '[' ? "'%s'" : "%s", address); /* a shell's pattern */
        (void) shell_word(typed_folder, folder);
        if (json) {
                (void) fputs("{\"folder\":", out);
                say_command(k, "%s", k->folder);
                (void) fputs(",\"next\":[", out);
        } else {
                (void) fprintf(out,
                               "Wrote %s. Keep nodes-ca-key.pem and clients-ca-key.pem in it away from the nodes."
                               "%s\n\n", k->folder, k->secure ? " Next, run:" : "");
        }
        say_start(k, folder, is_new);
        if (k->secure && is_new)
                say_secure_steps(k, folder);
        else if (!k->secure)
                say_command(k, "rqctl -s https -c %s/clients-ca.pem -H %s status", folder, first);
        if (k->here && !json)
                (void) fputs("\nInstead of starting and awaiting nodes yourself, you can run rqctl start.\n", out);
        if (json)
                (void) fputs("]}\n", out);
        else if (is_unaddressed(k, n))
                (void) fprintf(out, "\n%s listens only on its own machine, so ssh reaches that by the name %s. Without "
                                    "such a host, copy %s/%s there, following links, and run its install.sh as root.\n",
                               n->id, n->id, folder, n->id);
        else if (is_new && !k->secure)
                (void) fprintf(out, "\nThe cluster has no authentication: anyone who can reach it has full access. "
                                    "Use rqctl init --secure, or see -auth in rqd(8).\n");
}

static bool understand(new_cluster *k, int count, char **words) {
        k->here = true;
        for (int i = 1; i < count; i++) {
                if (k->count == NODES_MAX) {
                        session_error(k->s, "a cluster has at most %d voters", NODES_MAX);
                        return false;
                }
                new_node *n = &k->nodes[k->count++];
                if (!read_node(words[i], n)) {
                        session_error(k->s, "%s: a node is written as n1=10.0.0.1 or n1=db1.example.org:4001",
                                      words[i]);
                        return false;
                }
                for (int other = 0; other < k->count - 1; other++)
                        if (strcmp(k->nodes[other].id, n->id) == 0 ||
                            (strcmp(k->nodes[other].host, n->host) == 0 &&
                             abs((int) k->nodes[other].port - (int) n->port) < 2)) {
                                session_error(k->s,
                                              "%s and %s have the same name, or their ports are not at least two apart",
                                              words[other + 1], words[i]);
                                return false;
                        }
                k->here = k->here && host_is_here(n->host);
        }
        return true;
}

static bool list_urls(new_cluster *k) {
        char text[HOST_BYTES + 16];
        for (int i = 0; i < k->count; i++)
                if (!k->nodes[i].is_replica &&
                    list_add(&k->urls, "https://", node_address(&k->nodes[i], k->nodes[i].port, text)) < 0) {
                        session_error(k->s, "out of memory");
                        return false;
                }
        return true;
}

static bool write_all(new_cluster *k, const char *folder) {
        rq_err r = authority_new(k->folder_fd, "rq nodes CA", "nodes-ca.pem", "nodes-ca-key.pem", &k->nodes_ca);
        if (r == RQ_OK)
                r = authority_new(k->folder_fd, "rq clients CA", "clients-ca.pem", "clients-ca-key.pem",
                                  &k->clients_ca);
        if (r < 0) {
                session_error(k->s, "cannot write the CA to %s: %s", folder, rq_err_text(r));
                return false;
        }
        bool ok = !k->secure || secure_cluster_write(k);
        for (int i = 0; ok && i < k->count; i++)
                ok = write_node(k, &k->nodes[i]);
        return ok;
}

/* --- one more node --------------------------------------------------------------------- */

/* Chooses the voter whose settings the node copies, and with that whether rqd runs the node from its directory. */
static bool choose_model(new_cluster *k, const new_node *n, const cluster_members *members) {
        const cluster_member *model = NULL;
        char own_id[SETTING_BYTES];
        bool is_on_model = false;
        (void) member_setting("/etc/rq", "node-id", own_id);
        for (const cluster_member *m = members->all; m < members->all + members->count; m++) {
                if (m->is_replica || strcmp(m->id, n->id) == 0)
                        continue;
                const bool is_this = !m->is_witness && own_id[0] != '\0' && strcmp(own_id, m->id) == 0 &&
                                     (m->is_packaged || !host_is_here(n->host));
                if (model == NULL || model->is_witness || is_this) {
                        model = m;
                        is_on_model = is_this;
                }
        }
        k->here = host_is_here(n->host) && (model == NULL || !model->is_packaged);
        if (model == NULL)
                return true;
        /* On a member, its installed files are the current ones. */
        (void) snprintf(k->like, sizeof k->like, "%s", is_on_model ? "/etc/rq" : model->directory);
        if (n->is_replica || !host_is_here(n->host) || host_is_here(model->host))
                return true;
        session_error(k->s, "the other voters cannot reach %s at %s. Give it its machine's address, or pass --replica "
                      "for a read replica", n->id, n->host);
        return false;
}

/* Lists the voters. A replica's address may mean another machine, or none, outside of its site. */
static bool list_voters(new_cluster *k, const new_node *n, const cluster_members *members) {
        RQ_CLEANUP(rq_buf_done) rq_buf join = {0};
        char own[HOST_BYTES + 16];
        bool has_others = false;
        (void) node_address(n, n->port + 1, own);
        for (const cluster_member *m = members->all; m < members->all + members->count; m++) {
                if (strcmp(m->id, n->id) == 0)
                        continue;
                has_others = true;
                const bool has_same_address = strcmp(m->raft_address, own) == 0;
                if (has_same_address && !m->is_replica && !n->is_replica)
                        session_warning(k->s, "%s has the same address as %s, but two voters cannot share one. For a "
                                        "read replica, pass --replica", n->id, m->id);
                if ((!m->is_replica && !has_same_address && list_add(&join, "", m->raft_address) < 0) ||
                    (cluster_member_is_for_clients(m) && list_add(&k->urls, "https://", m->http_address) < 0)) {
                        session_error(k->s, "out of memory");
                        return false;
                }
        }
        if (join.size == 0 && (has_others || n->is_replica)) {
                session_error(k->s, "%s has no voter that %s could join at an address other than its own, %s",
                              k->folder, n->id, own);
                return false;
        }
        k->join = (char *) RQ_TAKE(join, (rq_buf) {0}).data;
        return list_urls(k);
}

/* The members are those whose directories are here. Without any, the node is the cluster's only one. */
static bool find_members(new_cluster *k, const new_node *n) {
        RQ_CLEANUP(cluster_members_done) cluster_members members = {0};
        if (!cluster_members_list(k->s, k->folder, &members) || !choose_model(k, n, &members) ||
            !list_voters(k, n, &members))
                return false;
        if (members.count == 0)
                session_warning(k->s, "%s has no other node, so %s is configured as a cluster of one. If it is running "
                                "and only needs new certificates, do not install it: run rqctl certificates renew",
                                k->folder, n->id);
        return true;
}

void control_add(control *c, int count, char **words) {
        new_cluster k = { .s = &c->s, .folder_fd = open(c->folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC), .count = 1 };
        RQ_CLEANUP(rq_freep) char *word = NULL;
        (void) count;
        if (asprintf(&word, strchr(words[1], '=') != NULL ? "%s" : "%s=%s", words[1],
                     c->replica ? "localhost" : words[1]) < 0)
                word = NULL;
        k.folder = realpath(c->folder, NULL);
        if (word == NULL || !read_node(word, &k.nodes[0]))
                session_error(&c->s, "%s: a node is written as n4=10.0.0.4, or as db4 if that is its host's name, too",
                              words[1]);
        else if (k.folder_fd < 0 || k.folder == NULL ||
                 authority_load(k.folder_fd, "nodes-ca.pem", "nodes-ca-key.pem", &k.nodes_ca) < 0 ||
                 authority_load(k.folder_fd, "clients-ca.pem", "clients-ca-key.pem", &k.clients_ca) < 0)
                session_error(&c->s, CLUSTER_HAS_NO_CA, c->folder);
        else {
                if (authority_is_due(k.nodes_ca) || authority_is_due(k.clients_ca))
                        session_warning(&c->s, "the CA expires before the new certificates do. After installing the "
                                               "node, run rqctl certificates renew, which also renews the CA");
                k.nodes[0].is_replica = c->replica;
                k.secure = faccessat(k.folder_fd, PROFILE_NAME, F_OK, 0) == 0;
                if (find_members(&k, &k.nodes[0]) && write_node(&k, &k.nodes[0]) &&
                    (!k.secure || c->replica ||
                     secure_cluster_update_clients(k.s, k.folder, (const char *) k.urls.data))) {
                        say_next(&k, c->folder, false);
                        (void) fprintf(stderr, "%.*s", (int) k.settings.missing.size,
                                       (const char *) k.settings.missing.data);
                }
        }
        new_cluster_done(&k);
}

/* init --backup without nodes. */
static void add_backups(control *c) {
        RQ_CLEANUP(cluster_members_done) cluster_members members = {0};
        RQ_CLEANUP(rq_buf_done) rq_buf text = {0};
        char folder[SHELL_WORD_BYTES];
        const bool is_default = strcmp(c->folder, PROFILE_DEFAULT_DIR) == 0;
        if (cluster_members_read(&c->s, c->folder, &members) &&
            backup_plan_compose(&c->s, c->backup, members.all[0].is_packaged, &text) &&
            backup_plan_write(&c->s, c->folder, c->backup, rq_buf_bytes(&text)))
                control_done(c, "Wrote %s/" BACKUP_FILE ". To give it to the nodes, which restart one at a time, run "
                             "rqctl%s%s install", c->folder, is_default ? "" : " --dir ",
                             is_default ? "" : shell_word(c->folder, folder));
}

void control_init(control *c, int count, char **words) {
        RQ_CLEANUP(rq_buf_done) rq_buf backup = {0};
        new_cluster k = { .s = &c->s, .folder_fd = -1, .secure = c->secure, .has_backups = c->backup != NULL };
        if (count == 1) {
                add_backups(c);
                return;
        }
        if (!understand(&k, count, words) || (k.has_backups && !backup_plan_compose(k.s, c->backup, !k.here, &backup)))
                return;
        if (mkdir(c->folder, 0700) < 0) {
                session_error(&c->s, "%s: %s (%s another directory with --dir)", c->folder, strerror(errno),
                              errno != EEXIST ? "choose"
                              : k.has_backups ? "to add backups to it, name no nodes; for a separate cluster, choose"
                                              : "to install it, run rqctl install; for a separate cluster, choose");
                return;
        }
        k.folder = realpath(c->folder, NULL);
        k.folder_fd = open(c->folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
        if (k.folder == NULL || k.folder_fd < 0)
                session_error(&c->s, "%s: %s", c->folder, strerror(errno));
        else if (list_urls(&k) && write_all(&k, c->folder) &&
                 (!k.has_backups || backup_plan_write(k.s, c->folder, c->backup, rq_buf_bytes(&backup))))
                say_next(&k, c->folder, true);
        new_cluster_done(&k);
}
