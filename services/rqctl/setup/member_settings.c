#include "setup/member_settings.h"

#include <fcntl.h>
#include <glob.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "client/core/answer_tree.h"
#include "config/line.h"

enum { FILE_BYTES_MAX = 4 * 1024 * 1024 };

/* A node's identity, addresses and role, and what only the nodes that bootstrap a cluster may have. */
static const char *const own[] = { "node-id", "http-addr", "http-adv-addr", "raft-addr", "raft-adv-addr",
                                   "bootstrap-expect", "join", "node-cert", "node-key", "node-ca-cert",
                                   "node-verify-client", "node-verify-common-name", "http-cert", "http-key",
                                   "http-self-url", "raft-non-voter", "raft-priority", "raft-contact-interval",
                                   "witness", "witness-log-size", "witness-full", "auto-restore" };

static bool is_inherited(const char *key, bool here, bool is_replica) {
        for (size_t i = 0; i < sizeof own / sizeof own[0]; i++)
                if (strcmp(key, own[i]) == 0)
                        return false;
        if (here && (strcmp(key, "data-dir") == 0 || strcmp(key, "run-dir") == 0))
                return false;
        return !is_replica || strcmp(key, "cdc-config") != 0; /* a replica refuses to start with it */
}

/* Whose service reads the file. */
static const struct { const char *key, *service;
} files[] = { { "auth", "rq-gateway" }, { "auto-backup", "rq-backup" }, { "cdc-config", "rq-cdc" },
              { "disco-config", "rq-discovery" } };

static void file_closep(FILE **file) {
        if (*file != NULL)
                (void) fclose(*file);
}

/* False: the line is no setting. */
static bool split(char *line, const char **ret_key, const char **ret_value) {
        const config_line parts = config_line_split(line);
        *ret_key = parts.name;
        *ret_value = parts.value;
        return parts.kind == CONFIG_LINE_SETTING;
}

static FILE *open_configuration(const char *folder) {
        char path[PATH_MAX];
        return (size_t) snprintf(path, sizeof path, "%s/rq.conf", folder) < sizeof path ? fopen(path, "re") : NULL;
}

const char *member_setting(const char *folder, const char *key, char value[static SETTING_BYTES]) {
        RQ_CLEANUP(file_closep) FILE *file = open_configuration(folder);
        char line[SETTING_BYTES];
        const char *name, *text;
        value[0] = '\0';
        while (file != NULL && fgets(line, sizeof line, file) != NULL)
                if (split(line, &name, &text) && strcmp(name, key) == 0)
                        (void) snprintf(value, SETTING_BYTES, "%s", text);
        return value;
}

void member_settings_done(member_settings *m) {
        rq_buf_done(&m->lines);
        rq_buf_done(&m->install);
        rq_buf_done(&m->missing);
}

static rq_err read_whole(const char *path, rq_buf *ret) {
        RQ_CLEANUP(file_closep) FILE *file = fopen(path, "re");
        char piece[4096];
        rq_err r = file != NULL ? RQ_OK : RQ_ENOENT;
        for (size_t size; r >= 0 && (size = fread(piece, 1, sizeof piece, file)) > 0;)
                r = ret->size + size <= FILE_BYTES_MAX ? rq_buf_append(ret, piece, size) : RQ_EFULL;
        return r;
}

static bool copy(const rq_buf *content, int to_fd, const char *name) {
        RQ_CLEANUP(rq_closep) int fd = openat(to_fd, name, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
        return fd >= 0 && write(fd, content->data, content->size) == (ssize_t) content->size;
}

static const char *name_of(const char *path) {
        const char *slash = strrchr(path, '/');
        return slash != NULL ? slash + 1 : path;
}

static bool may_join(const json_value *user) {
        const json_value *perms = json_member(user, "perms"), *password = json_member(user, "password");
        if (password == NULL || password->text.size == 0 || password->text.data[0] == '$') /* a hash can't be shown */
                return false;
        for (const json_value *p = perms != NULL ? perms->first : NULL; p != NULL; p = p->next)
                if (rq_bytes_equal(p->text, rq_bytes_text("join")) || rq_bytes_equal(p->text, rq_bytes_text("all")))
                        return true;
        return false;
}

/* A cluster with users takes in only a node that shows one. */
static rq_err add_join_as(rq_buf *users, member_settings *m) {
        RQ_CLEANUP(answer_tree_done) answer_tree tree = {0};
        const json_value *root = NULL, *user = NULL;
        if (answer_tree_read(&tree, users, JSON_NO_BLOBS, &root) >= 0)
                for (user = root->first; user != NULL && !may_join(user);)
                        user = user->next;
        const json_value *name = json_member(user, "username");
        if (name == NULL)
                return rq_buf_append_text(&m->missing,
                                          "join-as: no user in the file has the join permission and a plaintext "
                                          "password, so the cluster will reject the node\n");
        return rq_buf_printf(&m->lines, "join-as = %.*s\n", (int) name->text.size, (const char *) name->text.data);
}

/* service: whose file it is, or root's. */
static rq_err take_file(const char *source, const char *place, const char *service, int to_fd, rq_buf *content,
                        member_settings *m) {
        const rq_err r = read_whole(source, content);
        if (r >= 0 && copy(content, to_fd, name_of(place)))
                return rq_buf_printf(&m->install, "install -D -o %s -m %s %s %s\n", service,
                                     strcmp(service, "root") == 0 ? "0644" : "0600", name_of(place), place);
        return rq_buf_printf(&m->missing, "%s: copy this file from a member to the new machine\n", place);
}

static rq_err take_setting(const char *folder, const char *key, const char *value, int to_fd, bool here,
                           bool has_join_as, member_settings *m) {
        char source[PATH_MAX];
        RQ_CLEANUP(rq_buf_done) rq_buf content = {0};
        rq_err r = RQ_OK;
        for (size_t i = 0; r >= 0 && i < sizeof files / sizeof files[0]; i++) {
                if (strcmp(files[i].key, key) != 0)
                        continue;
                if (here || strcmp(folder, "/etc/rq") == 0)
                        (void) snprintf(source, sizeof source, "%s", value);
                else
                        (void) snprintf(source, sizeof source, "%s/%s", folder, name_of(value));
                if (here) /* the value may also be a URL or JSON */
                        (void) read_whole(source, &content);
                else
                        r = take_file(source, value, files[i].service, to_fd, &content, m);
                if (strcmp(key, "auth") == 0 && !has_join_as && r >= 0)
                        r = add_join_as(&content, m);
        }
        return r;
}

/* Takes the drop-ins that open the sandbox of this machine's services, as for backups in a folder. */
static rq_err take_drop_ins(int to_fd, member_settings *m) {
        glob_t found = {0};
        rq_err r = RQ_OK;
        if (glob("/etc/systemd/system/rq-*.service.d/*.conf", 0, NULL, &found) != 0)
                return RQ_OK;
        for (size_t i = 0; r >= 0 && i < found.gl_pathc; i++) {
                RQ_CLEANUP(rq_buf_done) rq_buf content = {0};
                r = take_file(found.gl_pathv[i], found.gl_pathv[i], "root", to_fd, &content, m);
        }
        globfree(&found);
        return r;
}

rq_err member_settings_read(const char *folder, int to_fd, bool here, bool is_replica, member_settings *ret) {
        RQ_CLEANUP(file_closep) FILE *file = open_configuration(folder);
        char line[SETTING_BYTES], whole[SETTING_BYTES], join_as[SETTING_BYTES];
        const char *key, *value;
        if (file == NULL)
                return RQ_ENOENT;
        const bool has_join_as = member_setting(folder, "join-as", join_as)[0] != '\0';
        rq_err r = RQ_OK;
        while (r >= 0 && fgets(line, sizeof line, file) != NULL) {
                (void) snprintf(whole, sizeof whole, "%s", line);
                if (!split(line, &key, &value) || !is_inherited(key, here, is_replica))
                        continue;
                r = rq_buf_printf(&ret->lines, "%.*s\n", (int) strcspn(whole, "\r\n"), whole);
                if (r >= 0)
                        r = take_setting(folder, key, value, to_fd, here, has_join_as, ret);
        }
        return r >= 0 && !here && strcmp(folder, "/etc/rq") == 0 ? take_drop_ins(to_fd, ret) : r;
}
