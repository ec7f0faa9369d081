#include "setup/cluster_directory.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>

#include "base/cleanup.h"
#include "base/whole_io.h"

enum { FILE_BYTES_MAX = 64 * 1024 * 1024 };

static bool is_on(const char *directory, const char *key) {
        return strspn(member_setting(directory, key, (char[SETTING_BYTES]) {0}), "tT1") > 0;
}

/* False: it is not a node's directory. */
static bool read_member(const char *parent, const char *name, cluster_member *m) {
        char port[RQ_PORT_BYTES_MAX], script[PATH_MAX + 16];
        (void) snprintf(m->directory, sizeof m->directory, "%s/%s", parent, name);
        if (member_setting(m->directory, "raft-adv-addr", m->raft_address)[0] == '\0')
                (void) member_setting(m->directory, "raft-addr", m->raft_address);
        if (member_setting(m->directory, "http-adv-addr", m->http_address)[0] == '\0')
                (void) member_setting(m->directory, "http-addr", m->http_address);
        (void) member_setting(m->directory, "node-id", m->id);
        m->is_witness = is_on(m->directory, "witness");
        m->is_replica = is_on(m->directory, "raft-non-voter");
        m->host[0] = '\0';
        (void) rq_address_split(m->raft_address, m->host, port);
        (void) snprintf(script, sizeof script, "%s/install.sh", m->directory);
        m->is_packaged = !host_is_here(m->host) || access(script, F_OK) == 0;
        m->is_unaddressed = m->is_replica && m->is_packaged && host_is_here(m->host);
        if (m->is_unaddressed)
                (void) snprintf(m->host, sizeof m->host, "%.*s", (int) sizeof m->host - 1, m->id);
        return name[0] != '.' && m->raft_address[0] != '\0';
}

#define WRONG_DIRECTORY "%s: %s. Run this where rqctl init ran, or pass its output directory with --dir"

bool cluster_members_list(session *s, const char *directory, cluster_members *members) {
        struct dirent **entries = NULL;
        const int count = scandir(directory, &entries, NULL, alphasort);
        members->all = count > 0 ? calloc((size_t) count, sizeof *members->all) : NULL;
        const bool ok = members->all != NULL;
        if (!ok)
                session_error(s, WRONG_DIRECTORY, directory, strerror(errno));
        for (int i = 0; i < count; i++) {
                if (ok && read_member(directory, entries[i]->d_name, &members->all[members->count]))
                        members->count++;
                free(entries[i]);
        }
        free((void *) entries);
        return ok;
}

bool cluster_members_read(session *s, const char *directory, cluster_members *members) {
        if (!cluster_members_list(s, directory, members))
                return false;
        if (members->count == 0)
                session_error(s, WRONG_DIRECTORY, directory, "it has no members");
        for (size_t i = 0; i < members->count; i++)
                if (members->all[i].host[0] == '\0') {
                        session_error(s, "%s/rq.conf: the Raft address must be HOST:PORT", members->all[i].directory);
                        return false;
                }
        return members->count > 0;
}

bool cluster_member_is_named(const cluster_member *member, int count, char **names) {
        for (int i = 0; i < count; i++)
                if (strcmp(names[i], member->id) == 0)
                        return true;
        return count == 0;
}

bool cluster_members_have(session *s, const char *directory, const cluster_members *members, int count, char **names) {
        bool ok = true;
        for (int i = 0; i < count; i++) {
                size_t at = 0;
                while (at < members->count && strcmp(names[i], members->all[at].id) != 0)
                        at++;
                if (at == members->count)
                        session_error(s, "%s has no node %s. To create one, run rqctl node add NODE=ADDRESS", directory,
                                      names[i]);
                ok &= at < members->count;
        }
        return ok;
}

void cluster_members_done(cluster_members *members) {
        free(members->all);
        *members = (cluster_members) {0};
}

FILE *cluster_file_create(session *s, int fd, const char *name, mode_t mode) {
        const int file = openat(fd, name, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, mode);
        FILE *out = file >= 0 ? fdopen(file, "w") : NULL;
        if (out == NULL)
                session_error(s, "%s: %s", name, strerror(errno));
        return out;
}

bool cluster_file_close(session *s, const char *name, FILE *file) {
        const bool failed = ferror(file) != 0;
        if (fclose(file) == 0 && !failed)
                return true;
        session_error(s, "%s: %s", name, strerror(errno));
        return false;
}

void cluster_file_put_path(FILE *file, const char *key, const char *directory, const char *name) {
        const char *quote = strpbrk(directory, "#;") == NULL ? "" : strchr(directory, '"') == NULL ? "\"" : "'";
        (void) fprintf(file, "%s = %s%s/%s%s\n", key, quote, directory, name, quote);
}

void cluster_directory_remove(int parent_fd, const char *name) {
        RQ_CLEANUP(rq_closep) int fd = openat(parent_fd, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
        struct dirent **entries = NULL;
        const int count = fd >= 0 ? scandirat(fd, ".", &entries, NULL, NULL) : 0;
        for (int i = 0; i < count; i++) {
                (void) unlinkat(fd, entries[i]->d_name, 0);
                free(entries[i]);
        }
        free((void *) entries);
        (void) unlinkat(parent_fd, name, AT_REMOVEDIR);
}

bool cluster_file_read(session *s, int fd, const char *name, rq_buf *content) {
        RQ_CLEANUP(rq_closep) int file = openat(fd, name, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
        struct stat st;
        if (file < 0 || fstat(file, &st) < 0) {
                session_error(s, "%s: %s", name, strerror(errno));
                return false;
        }
        if (!S_ISREG(st.st_mode) || st.st_size > FILE_BYTES_MAX) {
                session_error(s, "%s is not a regular file of at most 64 MiB: move it elsewhere", name);
                return false;
        }
        rq_err r = rq_buf_reserve(content, (size_t) st.st_size + 1);
        if (r >= 0)
                r = rq_read_whole(file, content->data, (size_t) st.st_size);
        if (r < 0) {
                session_error(s, "%s: %s", name, rq_err_text(r));
                return false;
        }
        content->size = (size_t) st.st_size;
        content->data[content->size] = '\0';
        return true;
}

bool cluster_file_copy(session *s, int from_fd, const char *name, int to_fd, mode_t mode) {
        RQ_CLEANUP(rq_buf_done) rq_buf content = {0};
        FILE *copy = cluster_file_read(s, from_fd, name, &content) ? cluster_file_create(s, to_fd, name, mode) : NULL;
        if (copy == NULL)
                return false;
        (void) fwrite(content.data, 1, content.size, copy);
        return cluster_file_close(s, name, copy);
}
