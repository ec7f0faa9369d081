#include "setup/ssh.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <spawn.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/wait.h>

#include "base/assert.h"
#include "base/base64.h"
#include "base/cleanup.h"
#include "base/whole_io.h"
#include "setup/cluster_directory.h"

const char *shell_word(const char *path, char word[static SHELL_WORD_BYTES]) {
        static const char plain[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789/._-";
        const char *quote = path[0] != '\0' && path[strspn(path, plain)] == '\0' ? "" : "'";
        char *end = stpcpy(word, quote);
        for (size_t i = 0; i < PATH_MAX && path[i] != '\0'; i++)
                end = stpcpy(end, path[i] == '\'' ? "'\\''" : (const char[]) { path[i], '\0' });
        (void) stpcpy(end, quote);
        return word;
}

rq_err shell_put_file(rq_buf *script, const char *name, rq_bytes content) {
        char word[SHELL_WORD_BYTES];
        const rq_err r = rq_buf_printf(script, "base64 -d >./%s <<.\n", shell_word(name, word))
                         ?: rq_buf_reserve(script, BASE64_SIZE(content.size));
        if (r < 0)
                return r;
        script->size += base64_encode(content, script->data + script->size);
        return rq_buf_append_text(script, "\n.\n");
}

static bool is_built(session *s, rq_err r) {
        if (r < 0)
                session_error(s, "cannot prepare the files for ssh: %s", rq_err_text(r));
        return r >= 0;
}

static bool put_file(session *s, const char *directory, const char *name, rq_buf *script) {
        RQ_CLEANUP(rq_buf_done) rq_buf content = {0};
        char path[PATH_MAX];
        (void) snprintf(path, sizeof path, "%s/%s", directory, name);
        return cluster_file_read(s, AT_FDCWD, path, &content) &&
               is_built(s, shell_put_file(script, name, rq_buf_bytes(&content)));
}

static bool put_directory(session *s, const ssh_job *job, rq_buf *script) {
        static const char begin[] = "copy=$(mktemp -d -p /run)\ntrap 'rm -rf \"$copy\"' EXIT\n"
                                    "trap 'exit 1' HUP INT TERM PIPE\ncd \"$copy\"\n";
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
        return ok;
}

/* The braces make the shell read everything first, so a truncated script does nothing. */
static bool build_script(session *s, const ssh_job *job, rq_buf *script) {
        return is_built(s, rq_buf_append_text(script, "{\nset -eu\numask 077\n"
                                                      "PATH=$PATH:/usr/sbin:/sbin:/usr/local/bin\n")) &&
               (job->directory == NULL || put_directory(s, job, script)) &&
               is_built(s, rq_buf_printf(script, "%s\n} </dev/null\n", job->command));
}

#define AS_ROOT "[ \"$(id -u)\" = 0 ] || exec sudo -n sh; exec sh"
/* ssh takes the first value of an option, so the user's command can override these timeouts. */
#define SSH_LINE "%s -T -o ConnectTimeout=20 -o ServerAliveInterval=20 "

/* Runs a shell command with two arguments. fds: its standard streams; -1 keeps ours. Returns an errno. */
static int spawn(const char *line, const char *first, const char *second, const int fds[static 3], pid_t *ret_pid) {
        posix_spawn_file_actions_t actions;
        const char *const words[] = { "sh", "-c", line, "rqctl", first, second, NULL };
        int error = posix_spawn_file_actions_init(&actions);
        if (error != 0)
                return error;
        for (int i = 0; i < 3 && error == 0; i++)
                error = fds[i] >= 0 ? posix_spawn_file_actions_adddup2(&actions, fds[i], i) : 0;
        if (error == 0)
                error = posix_spawn(ret_pid, "/bin/sh", &actions, NULL, (char *const *) (uintptr_t) words, environ);
        (void) posix_spawn_file_actions_destroy(&actions);
        return error;
}

static int wait_for(pid_t pid, int *ret_status) {
        while (waitpid(pid, ret_status, 0) < 0)
                if (errno != EINTR)
                        return errno;
        return 0;
}

static rq_err read_output(int fd, rq_buf *output) {
        const off_t size = lseek(fd, 0, SEEK_END);
        if (size < 0 || lseek(fd, 0, SEEK_SET) < 0)
                return rq_err_from_errno(errno);
        rq_err r = rq_buf_reserve(output, (size_t) size + 1);
        if (r >= 0)
                r = rq_read_whole(fd, output->data, (size_t) size);
        if (r >= 0)
                output->data[output->size = (size_t) size] = '\0';
        return r;
}

/* remote: the command line for the login shell. Without a host, the input is a script for this machine. */
static int run(session *s, const ssh_job *job, const char *remote, rq_bytes content) {
        RQ_CLEANUP(rq_buf_done) rq_buf line = {0};
        pid_t pid = 0;
        int status = 0;
        if (!is_built(s, rq_buf_printf(&line, SSH_LINE "-- \"$@\"", job->ssh)))
                return -1;
        RQ_CLEANUP(rq_closep) int input = memfd_create("rqctl", MFD_CLOEXEC);
        RQ_CLEANUP(rq_closep) int output = job->output != NULL ? memfd_create("rqctl", MFD_CLOEXEC) : -1;
        if (!is_built(s, input < 0 || (job->output != NULL && output < 0) ? rq_err_from_errno(errno)
                                                                          : rq_write_whole_at(input, content, 0)))
                return -1;
        (void) fflush(s->out);
        int error = spawn(job->host != NULL ? (const char *) line.data : AS_ROOT, job->host, remote,
                          (int[]) { input, output, -1 }, &pid);
        if (error == 0)
                error = wait_for(pid, &status);
        if (error != 0) {
                session_error(s, "cannot run ssh: %s", strerror(error));
                return -1;
        }
        if (job->output != NULL && !is_built(s, read_output(output, job->output)))
                return -1;
        return WIFEXITED(status) ? WEXITSTATUS(status) : SSH_FAILED;
}

int ssh_run(session *s, const ssh_job *job) {
        RQ_CLEANUP(rq_buf_done) rq_buf script = {0};
        return build_script(s, job, &script) ? run(s, job, "sh -c '" AS_ROOT "'", rq_buf_bytes(&script)) : -1;
}

int ssh_pipe(session *s, const ssh_job *job, rq_bytes input) {
        RQ_CLEANUP(rq_buf_done) rq_buf remote = {0};
        char word[SHELL_WORD_BYTES];
        rq_assert(job->host != NULL && job->directory == NULL && strlen(job->command) < PATH_MAX);
        if (!is_built(s, rq_buf_printf(&remote, "sh -c '[ \"$(id -u)\" = 0 ] || exec sudo -n sh -c \"$0\"; "
                                                "exec sh -c \"$0\"' %s", shell_word(job->command, word))))
                return -1;
        return run(s, job, (const char *) remote.data, input);
}

bool ssh_tunnel_open(const char *ssh, const char *host, const char *address, ssh_tunnel *ret_tunnel) {
        RQ_CLEANUP(rq_buf_done) rq_buf line = {0};
        int pair[2];
        pid_t pid = 0;
        if (rq_buf_printf(&line, SSH_LINE "-W \"$2\" -- \"$1\"", ssh) < 0 ||
            socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pair) < 0)
                return false;
        const int error = spawn((const char *) line.data, host, address, (int[]) { pair[1], pair[1], -1 }, &pid);
        rq_closep(&pair[1]);
        if (error != 0)
                rq_closep(&pair[0]);
        else
                *ret_tunnel = (ssh_tunnel) { .fd = pair[0], .pid = pid };
        return error == 0;
}

/* ssh ends by itself at the end of its input, unless the other side hangs. */
void ssh_tunnel_close(ssh_tunnel *tunnel) {
        rq_closep(&tunnel->fd);
        (void) kill(tunnel->pid, SIGTERM);
        (void) wait_for(tunnel->pid, &(int) {0});
}
