#include "access/token_file.h"

#include <errno.h>
#include <fcntl.h>

#include "base/cleanup.h"
#include "task/documents.h"

bool token_file_create(control *c, token_file *ret_file) {
        const char *path = c->access.token_file;
        if (path == NULL)
                return true;
        const int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
        if (fd >= 0)
                *ret_file = (token_file) { .path = path, .fd = fd };
        else if (errno == EEXIST)
                session_error(&c->s, "%s exists, and may hold a token that is in use, so nothing was created. Delete "
                              "it, or pass another file to --save-token", path);
        else
                session_error(&c->s, "cannot create %s: %s. Nothing was created", path, strerror(errno));
        return fd >= 0;
}

void token_file_deliver(control *c, token_file *file, rq_bytes token) {
        if (file->path == NULL) {
                control_done(c, "%.*s", TEXT_OF(token));
        } else if (dprintf(file->fd, "%.*s\n", TEXT_OF(token)) < 0 || fsync(file->fd) < 0) {
                session_error(&c->s, "the token was created, but cannot be written to %s: %s. Revoke it (see rqctl "
                              "token list), and get another with rqctl token create", file->path, strerror(errno));
        } else {
                control_done(c, "Saved the token in %s.", file->path);
                rq_closep(&file->fd);
                file->path = NULL;
        }
}

void token_file_done(token_file *file) {
        if (file->path == NULL)
                return;
        (void) unlink(file->path);
        rq_closep(&file->fd);
        file->path = NULL;
}
