#include "restore/leftovers.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "node/folder_maker.h"

enum { TRIES_MAX = 50, PAUSE_MS = 100 };

/* Those of the process pid. False: there were none. */
static bool remove_all(const char *beginning, pid_t pid) {
        char folder[PATH_MAX], name[NAME_MAX], path[PATH_MAX + NAME_MAX];
        const char *slash = strrchr(beginning, '/');
        const int folder_size = slash != NULL ? (int) (slash - beginning) + 1 : 0;
        bool any = false;
        (void) snprintf(folder, sizeof folder, "%.*s", folder_size, beginning);
        const int size = snprintf(name, sizeof name, "%s%ld-", beginning + folder_size, (long) pid);
        DIR *dir = opendir(folder[0] != '\0' ? folder : ".");
        for (struct dirent *entry; dir != NULL && (entry = readdir(dir)) != NULL;) {
                if (size >= (int) sizeof name || strncmp(entry->d_name, name, (size_t) size) != 0)
                        continue;
                (void) snprintf(path, sizeof path, "%s%s", folder, entry->d_name);
                folder_maker_remove(path);
                any = true;
        }
        if (dir != NULL)
                (void) closedir(dir);
        return any;
}

/* Programs that the command had started may write on for a moment. */
static void clean_up(const char *const *beginnings, size_t count, pid_t pid) {
        const struct timespec pause = { .tv_nsec = PAUSE_MS * 1000000L };
        for (int i = 0; i < TRIES_MAX; i++) {
                bool any = false;
                for (size_t k = 0; k < count; k++)
                        any |= remove_all(beginnings[k], pid);
                if (!any)
                        return;
                (void) nanosleep(&pause, NULL);
        }
}

void leftovers_watch(const char *const *beginnings, size_t count) {
        const pid_t command = getpid();
        int alive[2];
        char none;
        if (pipe2(alive, O_CLOEXEC) < 0)
                return;
        const pid_t pid = fork();
        if (pid != 0) {
                (void) close(alive[0]); /* the other end closes with the command */
                return;
        }
        (void) setsid(); /* Ctrl-C isn't meant for it */
        const int null_fd = open("/dev/null", O_RDWR | O_CLOEXEC);
        for (int fd = STDIN_FILENO; null_fd >= 0 && fd <= STDERR_FILENO; fd++)
                (void) dup2(null_fd, fd);
        (void) close(alive[1]);
        while (read(alive[0], &none, 1) < 0 && errno == EINTR)
                ;
        clean_up(beginnings, count, command);
        _exit(0);
}
