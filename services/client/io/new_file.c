#include "io/new_file.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

bool new_file_open(new_file *f, const char *name) {
        struct stat st;
        *f = (new_file) { .name = name };
        if (stat(name, &st) == 0 && !S_ISREG(st.st_mode)) {
                f->file = fopen(name, "we");
                return f->file != NULL;
        }
        if (asprintf(&f->part, "%s.XXXXXX", name) < 0) {
                f->part = NULL;
                errno = ENOMEM;
                return false;
        }
        const int fd = mkstemp(f->part);
        f->file = fd >= 0 ? fdopen(fd, "w") : NULL;
        if (f->file == NULL) {
                free(f->part);
                f->part = NULL;
        }
        return f->file != NULL;
}

void new_file_spare_old(new_file *f, char space[static PATH_MAX]) {
        if (f->part == NULL || access(f->name, F_OK) < 0)
                return;
        (void) snprintf(space, PATH_MAX, "%s.partial", f->name);
        f->name = space;
}

bool new_file_close(new_file *f, bool complete) {
        const mode_t mask = umask(0);
        (void) umask(mask);
        const int fd = fileno(f->file);
        const mode_t mode = (f->is_private ? 0600 : 0666) & ~mask;
        int error = 0;
        if (complete && f->part != NULL && (fchmod(fd, mode) < 0 || fflush(f->file) != 0 || fsync(fd) < 0 ||
                                            ferror(f->file)))
                error = errno ?: EIO;
        if (fclose(f->file) != 0 && error == 0)
                error = errno;
        if (complete && error == 0 && f->part != NULL && rename(f->part, f->name) < 0)
                error = errno;
        if (f->part != NULL && (!complete || error != 0))
                (void) unlink(f->part);
        free(f->part);
        errno = error;
        return !complete || error == 0;
}
