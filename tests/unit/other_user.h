/* For tests that act as a second user. */
#ifndef RQ_TEST_OTHER_USER_H
#define RQ_TEST_OTHER_USER_H

#include <grp.h>
#include <stdbool.h>
#include <sys/wait.h>
#include <unistd.h>

/* Even root cannot in some containers. */
static inline bool test_can_become_nobody(void) {
        int status = -1;
        const pid_t pid = fork();
        if (pid == 0)
                _exit(setgroups(0, NULL) == 0 && setgid(65534) == 0 && setuid(65534) == 0 ? 0 : 1);
        return pid > 0 && waitpid(pid, &status, 0) == pid && status == 0;
}

#endif
