#include "setup/renewal_files.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <time.h>

#include "base/base64.h"
#include "base/cleanup.h"
#include "client/io/new_file.h"
#include "config/admin_files.h"
#include "setup/ssh.h"

const renewal_file_row renewal_file_table[RENEWAL_FILE_COUNT] = {
        [RENEWAL_NODE_CA] = { "node-ca-cert", "nodes-ca.pem", .is_for_peers = true },
        [RENEWAL_HTTP_CA] = { .setting = "http-ca-cert" },
        [RENEWAL_ADMIN_CA] = {0},
        [RENEWAL_NODE_CERT] = { "node-cert", "node.pem", .is_for_peers = true, .is_served = true },
        [RENEWAL_HTTP_CERT] = { "http-cert", "http-cert.pem", .is_served = true },
};

void renewal_file_done(renewal_file *file) {
        rq_buf_done(&file->content);
        rq_buf_done(&file->renewed);
}

void renewal_files_done(renewal_files *files) {
        for (size_t i = 0; i < RENEWAL_FILE_COUNT; i++)
                renewal_file_done(&files->of[i]);
}

static bool has_changed(const renewal_file *file) {
        return file->renewed.size > 0 && !rq_bytes_equal(rq_buf_bytes(&file->content), rq_buf_bytes(&file->renewed));
}

bool renewal_file_write(session *s, const char *path, const renewal_file *file) {
        struct stat old;
        new_file f;
        if (!has_changed(file))
                return true;
        const bool exists = stat(path, &old) == 0;
        const mode_t mask = umask(exists ? ~old.st_mode & 0777 : 022);
        bool ok = new_file_open(&f, path);
        if (ok) {
                const bool has_owner = !exists || geteuid() != 0 || fchown(fileno(f.file), old.st_uid, old.st_gid) == 0;
                (void) fwrite(file->renewed.data, 1, file->renewed.size, f.file);
                ok = new_file_close(&f, has_owner) && has_owner;
        }
        (void) umask(mask);
        if (!ok)
                session_error(s, "cannot replace %s: %s", path, errno != 0 ? strerror(errno) : "cannot keep its owner");
        return ok;
}

/* --- a machine with the package -------------------------------------------------------- */

/* It needs nothing of rq but --print-config, so the machine may have an older version. A login script may print lines
 * too, hence the mark. */
#define MARK "\nrq-renew "
static const char functions[] =
        "config=$(rqd --print-config -config /etc/rq/rq.conf /var/lib/rq)\n"
        "setting() { printf '%s\\n' \"$config\" | sed -n \"s/^$1 = \\(.*\\)  # .*/\\1/p\"; }\n"
        "admin_ca=$(ls " ADMIN_NODE_DIR "/clients-ca.pem 2>/dev/null || true)\n"
        "say() { printf '\\nrq-renew %s %s\\n' \"$1\" \"$2\"; }\n"
        "show() { [ -z \"$2\" ] || { content=$(base64 -w0 <\"$2\"); say \"$1\" \"$content\"; }; }\n"
        "put() {\n"
        "  new=$(dirname \"$1\")/.rq-renew\n"
        "  cp -fpL \"$1\" \"$new\"\n"
        "  base64 -d >\"$new\"\n"
        "  sync \"$new\"\n"
        "  mv -f \"$new\" \"$1\"\n"
        "  sync \"$(dirname \"$1\")\"\n"
        "}\n"
        "exec 9</etc/rq\n"
        "flock 9\n";

static rq_err append_path(rq_buf *script, size_t id) {
        const char *setting = renewal_file_table[id].setting;
        return setting != NULL ? rq_buf_printf(script, " \"$(setting %s)\"", setting)
                               : rq_buf_printf(script, " \"$admin_ca\"");
}

/* built: the result of building the script. */
static bool run(session *s, const renewal_files *files, rq_err built, const rq_buf *script, rq_buf *output) {
        const cluster_member *node = files->node;
        const ssh_job job = { .ssh = files->ssh ?: "", .host = files->ssh != NULL ? node->host : NULL,
                              .command = (const char *) script->data, .output = output };
        const int code = built >= 0 ? ssh_run(s, &job) : -1;
        if (built < 0)
                session_error(s, "%s", rq_err_text(built));
        else if (code > 0 && !http_cancelled)
                session_error(s, "%s (%s): %s", node->id, node->host,
                              code == SSH_FAILED ? SSH_FAILED_TEXT
                              : output == NULL   ? "cannot replace its certificate files"
                                                 : "cannot read its certificate files. That needs an installed node, "
                                                   "and root or passwordless sudo");
        return code == 0;
}

static rq_bytes said(const rq_buf *output, const char *name) {
        char mark[32];
        (void) snprintf(mark, sizeof mark, MARK "%s ", name);
        const char *line = strstr((const char *) output->data, mark), *value = line != NULL ? line + strlen(mark) : "";
        return rq_bytes_of(value, strcspn(value, "\r\n"));
}

static bool read_machine(session *s, renewal_files *files) {
        RQ_CLEANUP(rq_buf_done) rq_buf script = {0}, output = {0};
        rq_err r = rq_buf_printf(&script, "%ssay time \"$(date +%%s)\"\nsay witness \"$(setting witness)\"\n"
                                          "say id \"$(setting node-id)\"", functions);
        for (size_t i = 0; i < RENEWAL_FILE_COUNT && r >= 0; i++) {
                r = rq_buf_printf(&script, "\nshow %zu", i);
                r = r < 0 ? r : append_path(&script, i);
        }
        if (!run(s, files, r, &script, &output))
                return false;
        if (files->node->is_replica && !rq_bytes_equal(said(&output, "id"), rq_bytes_text(files->node->id))) {
                session_error(s, "%s (%s): that machine runs another node. Renew this replica alone, with an --ssh "
                                 "command that reaches its site", files->node->id, files->node->host);
                return false;
        }
        files->is_witness = rq_bytes_equal(said(&output, "witness"), rq_bytes_text("true"));
        files->now_s = strtoll((const char *) said(&output, "time").data, NULL, 10);
        for (size_t i = 0; i < RENEWAL_FILE_COUNT; i++) {
                const rq_bytes text = said(&output, (const char[]) { (char) ('0' + i), '\0' });
                rq_buf *content = &files->of[i].content;
                if (rq_buf_reserve(content, text.size + 1) < 0 ||
                    !base64_decode(text, content->data, text.size, &content->size)) {
                        session_error(s, "%s (%s): cannot decode its certificate files", files->node->id,
                                      files->node->host);
                        return false;
                }
        }
        return true;
}

static rq_err append_put(rq_buf *script, size_t id, rq_bytes content) {
        rq_err r = rq_buf_printf(script, "put");
        r = r < 0 ? r : append_path(script, id);
        r = r < 0 ? r : rq_buf_printf(script, " <<.\n");
        r = r < 0 ? r : rq_buf_reserve(script, BASE64_SIZE(content.size));
        if (r < 0)
                return r;
        script->size += base64_encode(content, script->data + script->size);
        return rq_buf_printf(script, "\n.\n");
}

/* The machine's path units pass the new files to the services. */
static bool write_machine(session *s, const renewal_files *files) {
        RQ_CLEANUP(rq_buf_done) rq_buf script = {0};
        rq_err r = rq_buf_printf(&script, "%strap '' HUP INT PIPE\n", functions);
        for (size_t i = 0; i < RENEWAL_FILE_COUNT && r >= 0; i++)
                if (has_changed(&files->of[i]))
                        r = append_put(&script, i, rq_buf_bytes(&files->of[i].renewed));
        return run(s, files, r, &script, NULL);
}

/* --- a node that runs from its directory ----------------------------------------------- */

/* "": the node does not use that file. */
static const char *path_of(const cluster_member *node, size_t id, char path[static SETTING_BYTES]) {
        const char *setting = renewal_file_table[id].setting;
        return setting != NULL ? member_setting(node->directory, setting, path) : "";
}

bool renewal_files_read(session *s, renewal_files *files) {
        char space[SETTING_BYTES];
        if (files->node->is_packaged)
                return read_machine(s, files);
        files->is_witness = files->node->is_witness;
        files->now_s = time(NULL);
        for (size_t i = 0; i < RENEWAL_FILE_COUNT; i++) {
                const char *path = path_of(files->node, i, space);
                if (path[0] != '\0' && !cluster_file_read(s, AT_FDCWD, path, &files->of[i].content))
                        return false;
        }
        return true;
}

bool renewal_files_write(session *s, const renewal_files *files) {
        char space[SETTING_BYTES];
        if (files->node->is_packaged)
                return write_machine(s, files);
        for (size_t i = 0; i < RENEWAL_FILE_COUNT; i++)
                if (!renewal_file_write(s, path_of(files->node, i, space), &files->of[i]))
                        return false;
        return true;
}
