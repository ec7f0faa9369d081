#include "demo/sandbox.h"

#include <arpa/inet.h>
#include <fcntl.h>
#include <ftw.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/cleanup.h"
#include "base/clock.h"
#include "base/sibling.h"
#include "base/temporary.h"

enum { LOG_TAIL_BYTES = 2048, OPEN_DIRECTORIES_MAX = 16, EXIT_CANNOT_EXECUTE = 127, EXIT_WAIT_US = 5 * 1000 * 1000 };

static bool has_program(session *s, const char *name, const char *package) {
        char path[PATH_MAX];
        if (rq_sibling_path(name, path, sizeof path) >= 0)
                return true;
        session_error(s, "the demo needs %s, which is not installed next to rqctl. Install the package %s", name,
                      package);
        return false;
}

/* The kernel gives a bound port to nobody else, but SO_REUSEADDR lets a server that names it listen there. */
static bool reserve_port(session *s, sandbox_port *port) {
        struct sockaddr_in address = { .sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK) };
        socklen_t size = sizeof address;
        port->fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
        if (port->fd < 0 || bind(port->fd, (struct sockaddr *) &address, size) < 0 ||
            setsockopt(port->fd, SOL_SOCKET, SO_REUSEADDR, &(int) { 1 }, sizeof(int)) < 0 ||
            getsockname(port->fd, (struct sockaddr *) &address, &size) < 0) {
                session_error(s, "cannot get a free port on 127.0.0.1: %s", strerror(errno));
                return false;
        }
        (void) snprintf(port->address, sizeof port->address, "127.0.0.1:%u", ntohs(address.sin_port));
        return true;
}

static bool create_directory(sandbox *box) {
        char path[PATH_MAX];
        (void) snprintf(path, sizeof path, "%s/rq-demo-XXXXXX", rq_temporary_directory());
        if (mkdtemp(path) == NULL) {
                session_error(box->s, "cannot create a directory in %s: %s. Set TMPDIR to a writable directory",
                              rq_temporary_directory(), strerror(errno));
                return false;
        }
        memcpy(box->directory, path, sizeof path);
        return true;
}

bool sandbox_create(sandbox *box, session *s) {
        static const char *const names[SANDBOX_PROCESSES] = { "n1", "n2", "n3", "proxy" };
        *box = (sandbox) { .s = s };
        for (size_t i = 0; i < SANDBOX_PROCESSES; i++)
                box->processes[i] = (sandbox_process) { .name = names[i], .http.fd = -1, .raft.fd = -1 };
        /* The services of a killed rqd become our children, so sandbox_remove() can wait for them. */
        (void) prctl(PR_SET_CHILD_SUBREAPER, 1);
        (void) signal(SIGCHLD, SIG_DFL);
        bool ok = has_program(s, "rqd", "rq-server") && has_program(s, "rq-proxy", "rq-proxy") && create_directory(box);
        for (size_t i = 0; ok && i < SANDBOX_PROCESSES; i++)
                ok = reserve_port(s, &box->processes[i].http) &&
                     (i == SANDBOX_PROXY || reserve_port(s, &box->processes[i].raft));
        for (size_t i = 0; ok && i < SANDBOX_PROCESSES; i++)
                ok = sandbox_start(box, &box->processes[i]);
        return ok;
}

static int open_log(const sandbox *box, const sandbox_process *p, int flags) {
        char path[PATH_MAX + 16];
        (void) snprintf(path, sizeof path, "%s/%s.log", box->directory, p->name);
        return open(path, flags | O_CLOEXEC, 0600);
}

/* The user's RQ_* settings could name a real node's data, cluster or backups. */
static void drop_settings(void) {
        char **kept = environ;
        for (char **entry = environ; *entry != NULL; entry++)
                if (strncmp(*entry, "RQ_", 3) != 0)
                        *kept++ = *entry;
        *kept = NULL;
}

static void execute(const char *const *words) { rq_sibling_exec(words[0], (char *const *) (uintptr_t) words); }

_Noreturn static void become_process(const sandbox *box, const sandbox_process *p, int log_fd, pid_t parent) {
        const sandbox_process *n = box->processes;
        const int null_fd = open("/dev/null", O_RDONLY | O_CLOEXEC);
        char list[128];
        _Static_assert(SANDBOX_NODES == 3, "the arguments list three nodes");
        /* Its own session keeps the terminal's Ctrl-C away, so the demo can still count its writes. */
        if (prctl(PR_SET_PDEATHSIG, SIGKILL) < 0 || getppid() != parent || setsid() < 0 || null_fd < 0 ||
            dup2(null_fd, STDIN_FILENO) < 0 || dup2(log_fd, STDOUT_FILENO) < 0 || dup2(log_fd, STDERR_FILENO) < 0 ||
            chdir(box->directory) < 0)
                _exit(EXIT_CANNOT_EXECUTE);
        drop_settings();
        (void) setenv("TMPDIR", ".", 1);
        if (p == &box->processes[SANDBOX_PROXY]) {
                (void) snprintf(list, sizeof list, "http://%s,http://%s,http://%s", n[0].http.address,
                                n[1].http.address, n[2].http.address);
                execute((const char *const[]) { "rq-proxy", "-listen", p->http.address, "-nodes", list, NULL });
        } else {
                (void) snprintf(list, sizeof list, "%s,%s,%s", n[0].raft.address, n[1].raft.address, n[2].raft.address);
                execute((const char *const[]) { "rqd", "-node-id", p->name, "-http-addr", p->http.address, "-raft-addr",
                                                p->raft.address, "-bootstrap-expect", "3", "-join", list, p->name,
                                                NULL });
        }
        perror("cannot execute the program");
        _exit(EXIT_CANNOT_EXECUTE);
}

bool sandbox_start(sandbox *box, sandbox_process *p) {
        rq_assert(p->pid == 0);
        RQ_CLEANUP(rq_closep) int log_fd = open_log(box, p, O_WRONLY | O_CREAT | O_APPEND);
        const pid_t parent = getpid(), pid = log_fd >= 0 ? fork() : -1;
        if (pid == 0)
                become_process(box, p, log_fd, parent);
        if (pid < 0) {
                session_error(box->s, "cannot start %s in %s: %s", p->name, box->directory, strerror(errno));
                return false;
        }
        p->pid = pid;
        return true;
}

void sandbox_kill(sandbox_process *p) {
        rq_assert(p->pid > 0);
        (void) kill(p->pid, SIGKILL);
        (void) TEMP_FAILURE_RETRY(waitpid(p->pid, NULL, 0));
        p->pid = 0;
}

sandbox_process *sandbox_reap(sandbox *box) {
        for (pid_t pid; (pid = waitpid(-1, NULL, WNOHANG)) > 0;)
                for (size_t i = 0; i < SANDBOX_PROCESSES; i++)
                        if (box->processes[i].pid == pid) {
                                box->processes[i].pid = 0;
                                return &box->processes[i];
                        }
        return NULL;
}

void sandbox_print_log(const sandbox *box, const sandbox_process *p) {
        char text[LOG_TAIL_BYTES + 1] = "";
        RQ_CLEANUP(rq_closep) int fd = open_log(box, p, O_RDONLY);
        if (fd < 0)
                return;
        const bool is_cut = lseek(fd, -LOG_TAIL_BYTES, SEEK_END) > 0;
        if (read(fd, text, LOG_TAIL_BYTES) > 0)
                (void) fprintf(stderr, "The log of %s ends with:%s%s", p->name, is_cut ? "" : "\n",
                               is_cut ? strchrnul(text, '\n') : text);
}

/* The wait is bounded, because rqctl may have inherited other children from a shell that executed it. */
static void await_services(void) {
        const uint64_t deadline_us = rq_clock_mono_us() + EXIT_WAIT_US;
        while (waitpid(-1, NULL, WNOHANG) >= 0 && rq_clock_mono_us() < deadline_us)
                (void) usleep(1000);
}

static int on_entry(const char *path, const struct stat *status, int kind, struct FTW *position) {
        (void) status, (void) kind, (void) position;
        return remove(path);
}

bool sandbox_remove(sandbox *box) {
        for (size_t i = 0; i < SANDBOX_PROCESSES; i++) {
                if (box->processes[i].pid != 0)
                        sandbox_kill(&box->processes[i]);
                rq_closep(&box->processes[i].http.fd);
                rq_closep(&box->processes[i].raft.fd);
        }
        await_services();
        if (box->directory[0] == '\0' ||
            nftw(box->directory, on_entry, OPEN_DIRECTORIES_MAX, FTW_DEPTH | FTW_PHYS) == 0)
                return true;
        session_error(box->s, "cannot delete %s: %s. Delete it by hand", box->directory, strerror(errno));
        return false;
}
