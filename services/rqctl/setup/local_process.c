#include "setup/local_process.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <sys/file.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <sys/wait.h>

#include "base/assert.h"
#include "base/cleanup.h"
#include "base/clock.h"
#include "base/sibling.h"

enum { POLL_MS = 20, LOG_TAIL_BYTES = 4096, LOG_ROTATE_BYTES = 16 * 1024 * 1024 };

static bool is_proxy(const local_process *p) { return p->data[0] == '\0'; }

void local_process_of_node(const cluster_member *node, local_process *ret_process) {
        rq_assert(!node->is_packaged);
        local_process *p = ret_process;
        char data[SETTING_BYTES];
        *p = (local_process) { .name = node->id };
        (void) snprintf(p->config, sizeof p->config, "%s/rq.conf", node->directory);
        (void) snprintf(p->log, sizeof p->log, "%s/rqd.log", node->directory);
        if (member_setting(node->directory, "data-dir", data)[0] != '\0')
                (void) snprintf(p->data, sizeof p->data, "%s", data);
        else
                (void) snprintf(p->data, sizeof p->data, "%s/data", node->directory);
        (void) snprintf(p->lock, sizeof p->lock, "%.*s/rqd.lock", PATH_MAX + 8, p->data);
}

/* Its log and lock are outside of its directory, whose files are copied to other machines. */
bool local_process_of_proxy(const char *directory, local_process *ret_process) {
        local_process *p = ret_process;
        *p = (local_process) { .name = "the proxy" };
        (void) snprintf(p->config, sizeof p->config, "%s/" PROXY_CONFIG, directory);
        (void) snprintf(p->log, sizeof p->log, "%s/proxy.log", directory);
        (void) snprintf(p->lock, sizeof p->lock, "%s/proxy.lock", directory);
        return access(p->config, F_OK) == 0;
}

static bool is_locked(const char *path) {
        RQ_CLEANUP(rq_closep) int fd = open(path, O_RDONLY | O_CLOEXEC);
        return fd < 0 ? errno == EACCES : flock(fd, LOCK_SH | LOCK_NB) < 0;
}

bool local_process_runs(const local_process *p) { return is_locked(p->lock); }

/* --- start ----------------------------------------------------------------------------- */

/* A socket for systemd's notification protocol, which rqd and rq-proxy speak. The kernel chooses its abstract name. */
static int open_notify_socket(char name[static sizeof(struct sockaddr_un)]) {
        RQ_CLEANUP(rq_closep) int fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
        struct sockaddr_un address = { .sun_family = AF_UNIX };
        socklen_t size = sizeof address;
        if (fd < 0 || bind(fd, (struct sockaddr *) &address, sizeof address.sun_family) < 0 ||
            getsockname(fd, (struct sockaddr *) &address, &size) < 0)
                return -1;
        (void) snprintf(name, sizeof address, "@%s", address.sun_path + 1);
        return RQ_TAKE(fd, -1);
}

static int open_log(const local_process *p) {
        char older[LOCAL_PATH_BYTES + 2];
        struct stat st;
        (void) snprintf(older, sizeof older, "%s.1", p->log);
        if (stat(p->log, &st) == 0 && S_ISREG(st.st_mode) && st.st_size > LOG_ROTATE_BYTES)
                (void) rename(p->log, older);
        return open(p->log, O_RDWR | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
}

/* The proxy has no lock of its own, so it inherits one. */
static bool take_lock(const char *path) {
        const int fd = open(path, O_RDWR | O_CREAT, 0600);
        return fd >= 0 && flock(fd, LOCK_EX | LOCK_NB) == 0 && ftruncate(fd, 0) == 0 &&
               dprintf(fd, "%ld\n", (long) getpid()) > 0;
}

/* In the child. It keeps no descriptor of ours, so that a pipe or an ssh session ends with rqctl. */
static _Noreturn void become(local_process *p, int log_fd, const char *notify_name) {
        static char rqd[] = "rqd", proxy[] = "rq-proxy", flag[] = "-config";
        char *const words[] = { is_proxy(p) ? proxy : rqd, flag, p->config, is_proxy(p) ? NULL : p->data, NULL };
        const int nothing = open("/dev/null", O_RDONLY);
        if (setsid() < 0 || dup2(nothing, STDIN_FILENO) < 0 || dup2(log_fd, STDOUT_FILENO) < 0 ||
            dup2(log_fd, STDERR_FILENO) < 0)
                _exit(EXIT_FAILURE);
        closefrom(STDERR_FILENO + 1);
        (void) signal(SIGPIPE, SIG_DFL);
        (void) signal(SIGHUP, SIG_DFL); /* rqd reloads on it, unless nohup has disabled that */
        (void) unsetenv("WATCHDOG_USEC");
        if (setenv("NOTIFY_SOCKET", notify_name, 1) == 0 && (!is_proxy(p) || take_lock(p->lock)))
                rq_sibling_exec(words[0], words);
        (void) dprintf(STDERR_FILENO, "Cannot run %s: %s.%s\n", words[0], strerror(errno),
                       errno == ENOENT && is_proxy(p) ? " Install the package rq-proxy." : "");
        _exit(EXIT_FAILURE);
}

static void print_log(int log_fd, off_t from) {
        char text[LOG_TAIL_BYTES];
        const off_t tail = lseek(log_fd, 0, SEEK_END) - LOG_TAIL_BYTES;
        const ssize_t size = pread(log_fd, text, sizeof text, tail > from ? tail : from);
        if (size > 0)
                (void) fwrite(text, 1, (size_t) size, stderr);
}

/* Returns whether a message has said READY=1. */
static bool receive(int notify_fd, local_process *p) {
        char text[LOCAL_STATUS_BYTES];
        bool is_ready = false;
        (void) poll(&(struct pollfd) { .fd = notify_fd, .events = POLLIN }, 1, POLL_MS);
        for (ssize_t size; (size = recv(notify_fd, text, sizeof text - 1, 0)) > 0;) {
                text[size] = '\0';
                for (char *rest = text, *line; (line = strsep(&rest, "\n")) != NULL;) {
                        is_ready |= strcmp(line, "READY=1") == 0;
                        if (strncmp(line, "STATUS=", strlen("STATUS=")) == 0)
                                (void) snprintf(p->status, sizeof p->status, "%s", line + strlen("STATUS="));
                }
        }
        return is_ready;
}

bool local_process_start(session *s, local_process *p, uint64_t deadline_us) {
        char notify_name[sizeof(struct sockaddr_un)];
        RQ_CLEANUP(rq_closep) int notify_fd = open_notify_socket(notify_name);
        RQ_CLEANUP(rq_closep) int log_fd = notify_fd >= 0 ? open_log(p) : -1;
        const off_t log_start = log_fd >= 0 ? lseek(log_fd, 0, SEEK_END) : 0;
        const pid_t pid = log_fd >= 0 ? fork() : -1;
        if (pid == 0)
                become(p, log_fd, notify_name);
        if (pid < 0) {
                session_error(s, "cannot start %s with the log %s: %s", p->name, p->log, strerror(errno));
                return false;
        }
        (void) fflush(s->out);
        while (!receive(notify_fd, p)) {
                if (waitpid(pid, NULL, WNOHANG) != 0) {
                        print_log(log_fd, log_start);
                        session_error(s, "%s did not start, for the reason above. Its settings are in %s, and its log "
                                      "is %s", p->name, p->config, p->log);
                        return false;
                }
                if (http_cancelled || rq_clock_mono_us() >= deadline_us) {
                        session_error(s, "%s is still starting, and keeps running. See %s", p->name, p->log);
                        return false;
                }
        }
        return true;
}

/* --- stop ------------------------------------------------------------------------------ */

/* The pid in the file could be that of an earlier holder, or of another pid namespace. */
static bool has_open(long pid, const struct stat *file) {
        char path[32];
        struct stat st;
        bool is_found = false;
        (void) snprintf(path, sizeof path, "/proc/%ld/fd", pid);
        DIR *fds = opendir(path);
        for (const struct dirent *e; fds != NULL && !is_found && (e = readdir(fds)) != NULL;)
                is_found = fstatat(dirfd(fds), e->d_name, &st, 0) == 0 && st.st_dev == file->st_dev &&
                           st.st_ino == file->st_ino;
        if (fds != NULL)
                (void) closedir(fds);
        return is_found;
}

/* 0: unknown. */
static pid_t holder_of(const char *lock) {
        RQ_CLEANUP(rq_closep) int fd = open(lock, O_RDONLY | O_CLOEXEC);
        char text[16] = "";
        struct stat st;
        if (fd < 0 || fstat(fd, &st) < 0 || read(fd, text, sizeof text - 1) <= 0)
                return 0;
        const long pid = strtol(text, NULL, 10);
        return pid > 0 && pid != getpid() && has_open(pid, &st) ? (pid_t) pid : 0;
}

bool local_process_signal(session *s, const local_process *p, int signal_number) {
        const pid_t pid = holder_of(p->lock);
        if ((pid > 0 && kill(pid, signal_number) == 0) || !local_process_runs(p))
                return true;
        session_error(s, "%s is running as another user, or in another container: it holds %s. Run this command there",
                      p->name, p->lock);
        return false;
}

/* The services of a killed rqd outlive it briefly, and still have its ports. */
static bool has_services(const local_process *p) {
        char consensus[LOCAL_PATH_BYTES + 16], store[LOCAL_PATH_BYTES + 16];
        (void) snprintf(consensus, sizeof consensus, "%s/consensus/lock", p->data);
        (void) snprintf(store, sizeof store, "%s/store/lock", p->data);
        return !is_proxy(p) && (is_locked(consensus) || is_locked(store));
}

bool local_process_stop(session *s, const local_process *p, int signal_number, uint64_t deadline_us) {
        if (!local_process_signal(s, p, signal_number))
                return false;
        while (local_process_runs(p) || has_services(p)) {
                if (http_cancelled || rq_clock_mono_us() >= deadline_us) {
                        session_error(s, "%s is still stopping. See %s, or run rqctl stop --kill %s", p->name, p->log,
                                      is_proxy(p) ? "proxy" : p->name);
                        return false;
                }
                (void) poll(NULL, 0, POLL_MS);
        }
        return true;
}
