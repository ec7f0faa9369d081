#include "io/pager.h"

#include <fcntl.h>
#include <signal.h>
#include <stdbool.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <unistd.h>
#include <wchar.h>

#include "base/temporary.h"

FILE *pager_file(void) {
        const int fd = open(rq_temporary_directory(), O_TMPFILE | O_RDWR | O_CLOEXEC, 0600);
        return fd >= 0 ? fdopen(fd, "w+") : tmpfile();
}

/* The first line is as wide as the others in a frame. */
static bool fits(FILE *file, const struct winsize *window) {
        char *line = NULL;
        size_t size = 0, lines = 0, columns = 0;
        mbstate_t state = {0};
        while (lines < window->ws_row && getline(&line, &size, file) > 0) {
                for (size_t i = 0, bytes; lines == 0 && line[i] != '\n' && line[i] != '\0'; i += bytes) {
                        wchar_t c;
                        bytes = mbrtowc(&c, line + i, size - i, &state);
                        if (bytes == 0 || bytes > size)
                                break;
                        columns += wcwidth(c) > 0 ? (size_t) wcwidth(c) : 0;
                }
                lines++;
        }
        free(line);
        rewind(file);
        return lines < window->ws_row && columns <= window->ws_col;
}

static void copy(FILE *from, FILE *to) {
        char bytes[16 * 1024];
        for (size_t size; (size = fread(bytes, 1, sizeof bytes, from)) > 0 && !ferror(to);)
                (void) fwrite(bytes, 1, size, to);
}

void pager_show(FILE *file) {
        struct winsize window;
        const char *pager = getenv("PAGER");
        if (pager == NULL && access("/usr/bin/less", X_OK) == 0)
                pager = "less";
        rewind(file);
        const bool plain = pager == NULL || pager[0] == '\0' || ioctl(STDOUT_FILENO, TIOCGWINSZ, &window) < 0 ||
                           window.ws_row == 0 || fits(file, &window);
        (void) fflush(stdout);
        (void) setenv("LESS", "FRSX", 0); /* leave if it fits, keep colours, cut long lines, and what was seen stays */
        FILE *out = plain ? NULL : popen(pager, "we");
        if (out == NULL) {
                copy(file, stdout);
                return;
        }
        struct sigaction before;
        (void) sigaction(SIGINT, &(struct sigaction) { .sa_handler = SIG_IGN }, &before); /* Ctrl-C is the pager's */
        copy(file, out);
        (void) pclose(out);
        (void) sigaction(SIGINT, &before, NULL);
}
