#include "base/sibling.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/assert.h"

bool rq_is_one_file(void) {
#ifdef RQ_ONE_FILE
        return true;
#else
        return false;
#endif
}

/* Sets errno if not. */
static bool is_program(const char *directory, const char *between, const char *program, char *path, size_t size) {
        if ((size_t) snprintf(path, size, "%s%s/%s", directory, between, program) < size)
                return access(path, X_OK) == 0;
        errno = ENAMETOOLONG;
        return false;
}

/* Sets errno on failure. The packages divide the programs between bin and sbin. */
static bool find(const char *program, char *path, size_t size) {
        char directory[PATH_MAX];
        if (rq_is_one_file())
                return is_program("/proc/self", "", "exe", path, size);
        path[0] = '\0';
        const ssize_t got = readlink("/proc/self/exe", directory, sizeof directory - 1);
        if (got < 0)
                return false;
        directory[got] = '\0';
        *strrchr(directory, '/') = '\0';
        const char *name = strrchr(directory, '/') ?: "";
        const char *other = strcmp(name, "/bin") == 0 ? "/../sbin" : strcmp(name, "/sbin") == 0 ? "/../bin" : "";
        return is_program(directory, "", program, path, size) || is_program(directory, other, program, path, size) ||
               is_program(directory, "", program, path, size); /* again, for the path and errno of the usual place */
}

rq_err rq_sibling_path(const char *program, char *path, size_t size) {
        return find(program, path, size) ? RQ_OK : rq_err_from_errno(errno);
}

void rq_sibling_exec(const char *program, char *const *argv) {
        char path[PATH_MAX];
        size_t count = 1;
        rq_assert(argv[0] != NULL);
        while (argv[count] != NULL)
                count++;
        char *words[count + 1];
        memcpy(words, argv, sizeof words);
        words[0] = (char *) (uintptr_t) program;
        if (find(program, path, sizeof path))
                (void) execv(path, words);
}

rq_sibling rq_sibling_start(const char *const *words) {
        int fds[2];
        if (pipe2(fds, O_CLOEXEC) != 0)
                return RQ_SIBLING_NONE;
        const pid_t pid = fork();
        if (pid == 0) {
                if (dup2(fds[1], STDOUT_FILENO) >= 0)
                        rq_sibling_exec(words[0], (char *const *) (uintptr_t) words);
                (void) fprintf(stderr, "Cannot execute %s: %s\n", words[0], strerror(errno));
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
