#include "io/own_program.h"

#include <fcntl.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/types.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/sibling.h"

enum { WORDS_MAX = 256 };

bool own_program_run(const char *program, const char *word, char *const *argv, char said[static OWN_PROGRAM_SAID_BYTES],
                     int *ret_status) {
        char *words[WORDS_MAX] = { (char *) (uintptr_t) program, (char *) (uintptr_t) word };
        int pipes[2];
        size_t count = 2, size = 0;
        for (size_t i = 1; argv[i] != NULL && count + 1 < WORDS_MAX; i++)
                words[count++] = argv[i];
        if (pipe2(pipes, O_CLOEXEC) != 0)
                return false;
        const pid_t pid = fork();
        if (pid == 0) {
                (void) dup2(pipes[1], STDOUT_FILENO);
                (void) dup2(pipes[1], STDERR_FILENO);
                (void) unsetenv("JOURNAL_STREAM"); /* its words are for us */
                rq_sibling_exec(program, words);
                _exit(127);
        }
        (void) close(pipes[1]);
        for (ssize_t got; pid > 0 && size + 1 < OWN_PROGRAM_SAID_BYTES &&
                          (got = read(pipes[0], said + size, OWN_PROGRAM_SAID_BYTES - 1 - size)) > 0;)
                size += (size_t) got;
        said[size] = '\0';
        (void) close(pipes[0]);
        return pid > 0 && waitpid(pid, ret_status, 0) == pid && WIFEXITED(*ret_status) &&
               WEXITSTATUS(*ret_status) != 127;
}
