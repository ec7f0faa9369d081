#include "io/password.h"

#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <termios.h>

#include "base/cleanup.h"

char *password_ask(const char *question) {
        RQ_CLEANUP(rq_freep) char *line = NULL;
        struct termios shown, hidden;
        size_t capacity = 0;
        FILE *terminal_file = fopen("/dev/tty", "r+e");
        if (terminal_file == NULL)
                return NULL;
        const int fd = fileno(terminal_file);
        const bool known = tcgetattr(fd, &shown) == 0;
        if (known) {
                hidden = shown;
                hidden.c_lflag &= ~(tcflag_t) ECHO;
                (void) tcsetattr(fd, TCSAFLUSH, &hidden);
        }
        (void) fputs(question, terminal_file);
        (void) fflush(terminal_file);
        ssize_t size = getline(&line, &capacity, terminal_file);
        if (known)
                (void) tcsetattr(fd, TCSAFLUSH, &shown);
        (void) fputc('\n', terminal_file);
        (void) fclose(terminal_file);
        if (size <= 0)
                return NULL; /* NOLINT(clang-analyzer-unix.Malloc): RQ_CLEANUP frees the line */
        line[strcspn(line, "\r\n")] = '\0';
        return RQ_TAKE(line, NULL);
}
