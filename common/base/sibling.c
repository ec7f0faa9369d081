#include "base/sibling.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

rq_err rq_sibling_path(const char *program, char *path, size_t size) {
        const ssize_t got = readlink("/proc/self/exe", path, size - 1);
        if (got < 0)
                return rq_err_from_errno(errno);
        path[got] = '\0';
        char *name = strrchr(path, '/') + 1;
        const size_t space = size - (size_t) (name - path);
        return (size_t) snprintf(name, space, "%s", program) < space ? RQ_OK : RQ_ETOOBIG;
}

rq_sibling rq_sibling_start(const char *const *words) {
        char path[PATH_MAX];
        int fds[2];
        if (rq_sibling_path(words[0], path, sizeof path) < 0 || pipe2(fds, O_CLOEXEC) != 0)
                return RQ_SIBLING_NONE;
        const pid_t pid = fork();
        if (pid == 0) {
                if (dup2(fds[1], STDOUT_FILENO) >= 0)
                        (void) execv(path, (char *const *) (uintptr_t) words);
                (void) fprintf(stderr, "Cannot execute %s: %s\n", path, strerror(errno));
                _exit(1);
        }
        (void) close(fds[1]);
        if (pid > 0)
                return (rq_sibling) { .pid = pid, .output_fd = fds[0] };
        (void) close(fds[0]);
        return RQ_SIBLING_NONE;
}

void rq_sibling_done(rq_sibling *child) {
        if (child->output_fd >= 0)
                (void) close(child->output_fd);
        while (child->pid > 0 && waitpid(child->pid, NULL, 0) < 0 && errno == EINTR)
                ;
        *child = RQ_SIBLING_NONE;
}
