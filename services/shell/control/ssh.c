#include "control/ssh.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <spawn.h>
#include <sys/mman.h>
#include <sys/wait.h>

#include "base/base64.h"
#include "base/cleanup.h"
#include "base/whole_io.h"
#include "control/cluster_directory.h"

const char *shell_word(const char *path, char word[static SHELL_WORD_BYTES]) {
        static const char plain[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789/._-";
        const char *quote = path[0] != '\0' && path[strspn(path, plain)] == '\0' ? "" : "'";
        char *end = stpcpy(word, quote);
        for (size_t i = 0; i < PATH_MAX && path[i] != '\0'; i++)
                end = stpcpy(end, path[i] == '\'' ? "'\\''" : (const char[]) { path[i], '\0' });
        (void) stpcpy(end, quote);
        return word;
}

static bool is_built(session *s, rq_err r) {
        if (r < 0)
                session_error(s, "cannot prepare the files for ssh: %s", rq_err_text(r));
        return r >= 0;
}

static bool put_file(session *s, const char *directory, const char *name, rq_buf *script) {
        RQ_CLEANUP(rq_buf_done) rq_buf content = {0};
        char path[PATH_MAX], word[SHELL_WORD_BYTES];
        (void) snprintf(path, sizeof path, "%s/%s", directory, name);
        if (!cluster_file_read(s, AT_FDCWD, path, &content) ||
            !is_built(s, rq_buf_printf(script, "base64 -d >./%s <<.\n", shell_word(name, word))) ||
            !is_built(s, rq_buf_reserve(script, BASE64_SIZE(content.size))))
                return false;
        script->size += base64_encode(rq_buf_bytes(&content), script->data + script->size);
        return is_built(s, rq_buf_append_text(script, "\n.\n"));
}

/* The braces make the shell read everything first, so a truncated script does nothing. */
static bool build_script(session *s, const ssh_job *job, rq_buf *script) {
        static const char begin[] = "{\nset -eu\numask 077\nPATH=$PATH:/usr/sbin:/sbin\ncopy=$(mktemp -d -p /run)\n"
                                    "trap 'rm -rf \"$copy\"' EXIT\ntrap 'exit 1' HUP INT TERM PIPE\ncd \"$copy\"\n";
        DIR *directory = opendir(job->directory);
        if (directory == NULL) {
                session_error(s, "%s: %s", job->directory, strerror(errno));
                return false;
        }
        bool ok = is_built(s, rq_buf_append_text(script, begin));
        for (const struct dirent *entry; ok && (entry = readdir(directory)) != NULL;)
                if (entry->d_name[0] != '.' && job->sends(entry->d_name))
                        ok = put_file(s, job->directory, entry->d_name, script);
        (void) closedir(directory);
        return ok && is_built(s, rq_buf_printf(script, "%s </dev/null\n}\n", job->command));
}

/* ssh takes the first value of an option, so the user's command can override these timeouts. */
static int spawn(const ssh_job *job, int input_fd, pid_t *ret_pid) {
        RQ_CLEANUP(rq_buf_done) rq_buf line = {0};
        posix_spawn_file_actions_t actions;
        if (rq_buf_printf(&line, "%s -T -o ConnectTimeout=20 -o ServerAliveInterval=20 -- \"$@\"", job->ssh) < 0)
                return ENOMEM;
        const char *const words[] = { "sh", "-c", (const char *) line.data, "rqctl", job->host,
                                      "sh -c '[ \"$(id -u)\" = 0 ] || exec sudo -n sh; exec sh'", NULL };
        int error = posix_spawn_file_actions_init(&actions);
        if (error != 0)
                return error;
        error = posix_spawn_file_actions_adddup2(&actions, input_fd, STDIN_FILENO);
        if (error == 0)
                error = posix_spawn(ret_pid, "/bin/sh", &actions, NULL, (char *const *) (uintptr_t) words, environ);
        (void) posix_spawn_file_actions_destroy(&actions);
        return error;
}

int ssh_run(session *s, const ssh_job *job) {
        RQ_CLEANUP(rq_buf_done) rq_buf script = {0};
        pid_t pid = 0;
        int status = 0;
        if (!build_script(s, job, &script))
                return -1;
        RQ_CLEANUP(rq_closep) int input = memfd_create("rqctl", MFD_CLOEXEC);
        if (!is_built(s, input < 0 ? rq_err_from_errno(errno) : rq_write_whole_at(input, rq_buf_bytes(&script), 0)))
                return -1;
        (void) fflush(s->out);
        int error = spawn(job, input, &pid);
        while (error == 0 && waitpid(pid, &status, 0) < 0)
                error = errno == EINTR ? 0 : errno;
        if (error != 0) {
                session_error(s, "cannot run ssh: %s", strerror(error));
                return -1;
        }
        return WIFEXITED(status) ? WEXITSTATUS(status) : SSH_FAILED;
}
