/* rqctl init --secure: users with random passwords, client profiles, and the files of rq-proxy. */
#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <stdarg.h>
#include <sys/stat.h>
#include <time.h>

#include "base/cleanup.h"
#include "base/hex.h"
#include "base/rng.h"
#include "client/io/new_file.h"
#include "client/options/connection.h"
#include "setup/new_cluster.h"
#include "users/password.h"

enum { PASSWORD_RANDOM_BYTES = 24, PASSWORD_BYTES = 2 * PASSWORD_RANDOM_BYTES + 1 };

__attribute__((format(printf, 4, 5))) static bool write_private(const new_cluster *k, int fd, const char *name,
                                                                const char *format, ...) {
        va_list args;
        FILE *file = cluster_file_create(k->s, fd, name, 0600);
        if (file == NULL)
                return false;
        va_start(args, format);
        (void) vfprintf(file, format, args);
        va_end(args);
        return cluster_file_close(k->s, name, file);
}

static const char *random_password(char password[static PASSWORD_BYTES]) {
        uint8_t random[PASSWORD_RANDOM_BYTES];
        rq_random_bytes(random, sizeof random);
        rq_hex_write(random, sizeof random, password);
        return password;
}

static bool write_password(const new_cluster *k, const char *name, char ret_hash[static RQ_PASSWORD_HASH_BYTES]) {
        char password[PASSWORD_BYTES];
        if (rq_password_hash(rq_bytes_text(random_password(password)), ret_hash))
                return write_private(k, k->folder_fd, name, "%s\n", password);
        session_error(k->s, "cannot hash a password: install libcrypt with yescrypt, delete %s, and try again",
                      k->folder);
        return false;
}

/* A joining node must send its password, so that one is not hashed. */
static bool write_users(const new_cluster *k) {
        char admin[RQ_PASSWORD_HASH_BYTES], proxy[RQ_PASSWORD_HASH_BYTES], joiner[PASSWORD_BYTES];
        return write_password(k, ADMIN_PASSWORD_FILE, admin) && write_password(k, PROXY_DIR "/proxy.password", proxy) &&
               write_private(k, k->folder_fd, "users.json",
                             "[\n"
                             "  {\"username\": \"admin\", \"password\": \"%s\", \"perms\": [\"all\"]},\n"
                             "  {\"username\": \"proxy\", \"password\": \"%s\", \"perms\": [\"ready\", \"status\"]},\n"
                             "  {\"username\": \"" JOIN_USER "\", \"password\": \"%s\", "
                             "\"perms\": [\"join\", \"join-read-replica\"]},\n"
                             "  {\"username\": \"*\", \"perms\": [\"ready\"]}\n"
                             "]\n",
                             admin, proxy, random_password(joiner));
}

static bool write_profile(const new_cluster *k, int fd, const char *more) {
        const new_node *n = &k->nodes[0]; /* only a replica's own profile lists it */
        char text[HOST_BYTES + 16];
        return write_private(k, fd, PROFILE_NAME,
                             "# How rqctl and rqsql reach the cluster. See PROFILES in rqsql(1).\n"
                             "%snodes = %s%s%s\nca-cert = clients-ca.pem\nuser = admin\n"
                             "password-file = " ADMIN_PASSWORD_FILE "\n",
                             more, k->urls.size > 0 ? (const char *) k->urls.data : "",
                             n->is_replica ? ",https://" : "",
                             n->is_replica ? node_address(n, n->port, text) : "");
}

static bool write_proxy(const new_cluster *k) {
        if (mkdirat(k->folder_fd, PROXY_DIR, 0700) < 0) {
                session_error(k->s, "%s/" PROXY_DIR ": %s", k->folder, strerror(errno));
                return false;
        }
        RQ_CLEANUP(rq_closep) int fd = openat(k->folder_fd, PROXY_DIR, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
        return cluster_file_copy(k->s, k->folder_fd, "clients-ca.pem", fd, 0644) &&
               write_private(k, fd, "app.conf",
                             "# rqctl start runs the proxy with this file, as does rq-proxy -config FILE.\n"
                             "# For a service on a machine with the package rq-proxy, run as root:\n"
                             "#   install -g rq-proxy -m 0640 " PROXY_DIR "/* /etc/rq-proxy/\n"
                             "#   systemctl enable --now rq-proxy@app.socket\n"
                             "RQ_PROXY_NODES=%s\nRQ_PROXY_CA_CERT=/etc/rq-proxy/clients-ca.pem\n"
                             "RQ_PROXY_USER=proxy\nRQ_PROXY_PASSWORD_FILE=/etc/rq-proxy/proxy.password\n",
                             (const char *) k->urls.data);
}

bool secure_cluster_write(const new_cluster *k) {
        return write_proxy(k) && write_users(k) && write_profile(k, k->folder_fd, "");
}

/* The shared files are links, so that a changed password or user has one place. scp and rqctl install follow them. */
bool secure_cluster_write_node(const new_cluster *k, int fd) {
        static const char *const shared[] = { "../users.json", ("../" ADMIN_PASSWORD_FILE), "../clients-ca.pem" };
        if (k->here)
                return true;
        if (strcmp(k->like, "/etc/rq") != 0) /* only a member's own users file may be newer */
                (void) unlinkat(fd, "users.json", 0);
        for (size_t i = 0; i < sizeof shared / sizeof shared[0]; i++)
                if (symlinkat(shared[i], fd, shared[i] + strlen("../")) < 0 && errno != EEXIST) {
                        session_error(k->s, "cannot link %s: %s", shared[i], strerror(errno));
                        return false;
                }
        return write_profile(k, fd, "socket = " LOCAL_SOCKET "\n");
}

/* Replaces the rest of the line that begins with `start`. Does nothing if the user has removed the line or the file. */
static bool replace_urls(session *s, const char *directory, const char *name, const char *start, const char *urls) {
        RQ_CLEANUP(rq_buf_done) rq_buf content = {0};
        char path[PATH_MAX];
        new_file f;
        (void) snprintf(path, sizeof path, "%s/%s", directory, name);
        if (access(path, F_OK) == 0 && !cluster_file_read(s, AT_FDCWD, path, &content))
                return false;
        const char *text = content.size > 0 ? (const char *) content.data : "", *value = strstr(text, start);
        if (value == NULL) {
                session_warning(s, "%s lacks its generated list of nodes, and was not updated", path);
                return true;
        }
        value += strlen(start);
        const mode_t mask = umask(077);
        bool is_written = new_file_open(&f, path);
        if (is_written) {
                (void) fprintf(f.file, "%.*s%s%s", (int) (value - text), text, urls, value + strcspn(value, "\r\n"));
                is_written = new_file_close(&f, true);
        }
        (void) umask(mask);
        if (!is_written)
                session_error(s, "%s: %s", path, strerror(errno));
        return is_written;
}

bool secure_cluster_update_clients(session *s, const char *directory, const char *urls) {
        return replace_urls(s, directory, PROFILE_NAME, "\nnodes = ", urls) &&
               replace_urls(s, directory, PROXY_CONFIG, "\nRQ_PROXY_NODES=", urls);
}

/* Renames a packaged node's directory, so that rqctl install skips it. A local one has the node's data, and stays. */
static bool retire(session *s, const char *directory, const cluster_member *node) {
        char retired[PATH_MAX + SETTING_BYTES + 64];
        if (!node->is_packaged) {
                session_warning(s, "rqctl start would make %s rejoin. To retire it, run rqctl stop %s, and delete %s",
                                node->id, node->id, node->directory);
                return true;
        }
        session_warning(s, "%s rejoins at its next start, and still has the data and the passwords. On its machine, "
                           "run systemctl disable --now rq.target, and erase /var/lib/rq and /etc/rq", node->id);
        (void) snprintf(retired, sizeof retired, "%s/.removed-%s-%lld", directory, node->id, (long long) time(NULL));
        if (rename(node->directory, retired) == 0)
                return true;
        session_warning(s, "cannot rename %s: %s. Delete it before you run rqctl install", node->directory,
                        strerror(errno));
        return false;
}

void secure_cluster_forget_node(session *s, const char *id) {
        RQ_CLEANUP(cluster_members_done) cluster_members members = {0};
        RQ_CLEANUP(rq_buf_done) rq_buf urls = {0};
        char real[PATH_MAX], path[PATH_MAX];
        const cluster_member *removed = NULL;
        if (!s->http.hosts_are_implied || strchr(id, '/') != NULL || realpath(s->profile.path, real) == NULL)
                return;
        const char *directory = dirname(real);
        (void) snprintf(path, sizeof path, "%s/%s/rq.conf", directory, id);
        bool ok = access(path, F_OK) == 0 && cluster_members_read(s, directory, &members);
        for (size_t i = 0; ok && i < members.count; i++)
                if (strcmp(members.all[i].id, id) == 0)
                        removed = &members.all[i];
                else if (cluster_member_is_for_clients(&members.all[i]))
                        ok = list_add(&urls, "https://", members.all[i].http_address) >= 0;
        if (ok && removed != NULL && retire(s, directory, removed) && urls.size > 0)
                (void) secure_cluster_update_clients(s, directory, (const char *) urls.data);
}
